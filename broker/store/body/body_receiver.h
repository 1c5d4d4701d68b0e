// Reassembles the bodies of one stream and keeps each until the sender releases it, so the sender's
// limits bound this side too. Every message that refers to a body shares its buffer, and so do
// other streams that carry it under the same tag (BodyPool).
//
// Not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>

#include "broker/mqtt/protocol.h"
#include "broker/store/body/bodies.h"
#include "storage/base/fields.h"

namespace tern::replica {

class BodyReceiver {
 public:
  explicit BodyReceiver(BodyEnvironment& environment,
                        std::size_t body_bytes_max = mqtt::kMaxPacketSize)
      : environment_(environment), body_bytes_max_(body_bytes_max) {}
  ~BodyReceiver() { Clear(); }
  BodyReceiver(const BodyReceiver&) = delete;
  BodyReceiver& operator=(const BodyReceiver&) = delete;

  // Call before each record. Record 1 comes from a new sender, which knows none of the bodies.
  void BeginRecord(std::uint64_t number);
  // Reads the operation that begins with `kind`, and fails `in` if it is invalid. Returns false,
  // having read nothing, if `kind` is no BodyKind.
  [[nodiscard]] bool ReadOperation(std::uint8_t kind, FieldReader& in);

  // Empty if nothing is attached.
  [[nodiscard]] SharedBytes TakeAttached();

  void Clear();

 private:
  struct Body {
    BodyPool::Handle buffer;
    std::size_t received = 0;

    [[nodiscard]] std::size_t size() const { return buffer->bytes().size(); }
  };

  void ReadBegin(std::uint64_t id, bool is_tagged, FieldReader& in);
  static void ReadChunk(Body& body, FieldReader& in);

  BodyEnvironment& environment_;
  const std::size_t body_bytes_max_;
  std::unordered_map<std::uint64_t, Body> bodies_;
  std::deque<SharedBytes> attached_;
};

}  // namespace tern::replica
