// Frames as they came off a lane, together with the sender's credit for them.
//
// Made on the peer thread, handed over with Owner::OnFrames(), and free to go to any thread from
// there. While a batch lives, the sender's credit for its frames is in use; dropping the batch
// gives it back. So an owner that is slow keeps its batches, and the sender stops by itself.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "cluster/peer/types.h"
#include "storage/base/shared_bytes.h"

namespace tern::peer {

struct Frame {
  FrameKind kind;
  // Shares one buffer with the other frames of its batch: copy what is kept for long.
  SharedBytes bytes;
};

// Where credit goes back to. Called from any thread.
class CreditHome {
 public:
  virtual ~CreditHome() = default;
  virtual void Return(std::size_t frames, std::size_t bytes) = 0;
};

class Batch {
 public:
  Batch() = default;
  Batch(std::shared_ptr<const Identity> from, Lane lane, std::vector<Frame> frames,
        std::shared_ptr<CreditHome> home);
  Batch(Batch&&) noexcept = default;
  Batch& operator=(Batch&& other) noexcept;
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;
  ~Batch() { Release(); }

  [[nodiscard]] const Identity& from() const { return *from_; }
  [[nodiscard]] Lane lane() const { return lane_; }
  [[nodiscard]] const std::vector<Frame>& frames() const { return frames_; }
  [[nodiscard]] std::size_t Bytes() const;

  // Moves the matching frames, with their credit, to a new batch. Both keep their order.
  [[nodiscard]] Batch Extract(const std::function<bool(const Frame&)>& matches);
  // Gives the credit back now; the frames are gone.
  void Release();

 private:
  std::shared_ptr<const Identity> from_;
  Lane lane_;
  std::vector<Frame> frames_;
  std::shared_ptr<CreditHome> home_;
};

}  // namespace tern::peer
