// Makes the next segment ahead of its use, on a thread of its own, and takes old ones back.
//
// One segment is ready at any time, unless there is no room for it: then it is tried again, every
// kRetry and whenever a segment comes back. Take() and Recycle() are called by one thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

#include "storage/journal/segment_supply.h"

namespace tern::journal {

class BackgroundSupply : public SegmentSupply {
 public:
  static constexpr std::chrono::milliseconds kRetry{500};

  // The first segment asked for is `first`.
  BackgroundSupply(SegmentMaker maker, SegmentNumber first);
  ~BackgroundSupply() override;
  BackgroundSupply(const BackgroundSupply&) = delete;
  BackgroundSupply& operator=(const BackgroundSupply&) = delete;

  // Waits while one is being made; does not wait for room.
  Status Take(SegmentNumber number, std::uint64_t min_bytes, Segment& segment) override;
  // An error here is told by the next Take().
  void Recycle(SegmentNumber number) override;

 private:
  void Run();
  [[nodiscard]] bool WantsToMake() const;
  void RecycleOne(std::unique_lock<std::mutex>& lock);
  void MakeOne(std::unique_lock<std::mutex>& lock);

  SegmentMaker maker_;  // the thread's alone
  std::mutex mutex_;
  std::condition_variable changed_;
  bool stop_ = false;
  SegmentNumber next_;
  std::uint64_t min_bytes_ = 0;  // of segment next_
  std::optional<Segment> ready_;
  Status last_;  // of the last attempt; ok while the first is under way
  std::deque<SegmentNumber> recycled_;
  std::thread thread_;
};

}  // namespace tern::journal
