// Encodes and decodes a message whose payload may travel as a body (FORMAT.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "broker/store/body/bodies.h"
#include "broker/store/body/body_receiver.h"
#include "broker/store/state/message_fields.h"

namespace tern::replica {

// Precedes a message whose payload is the next attached body. No message begins with this byte.
inline constexpr std::uint8_t kDetachedPayload = 0xFF;

class OperationWriter : public FieldWriter {
 public:
  // Larger payloads become bodies. By default none does.
  void DetachAbove(std::size_t bytes) { inline_bytes_max_ = bytes; }

  // `shared_payload` holds the payload, or is empty; a body is then a copy.
  void PutMessage(const mqtt::MessageView& message, const SharedBytes& shared_payload) {
    if (message.payload.size() <= inline_bytes_max_) return Write(*this, message);
    bodies_.push_back(shared_payload ? shared_payload : SharedBytes::Copy(message.payload));
    mqtt::MessageView rest = message;
    rest.payload = {};
    Put(kDetachedPayload);
    Write(*this, rest);
  }

  [[nodiscard]] bool has_bodies() const { return !bodies_.empty(); }
  // TakeOperation() without an allocation, if there are no bodies.
  void MoveTo(FieldWriter& out) {
    if (text().size() > kKeptBufferBytes) return out.Append(Take());
    out.Append(AsBytes(text()));
    Clear();
  }
  [[nodiscard]] Operation TakeOperation() {
    if (text().size() > kKeptBufferBytes) return {Take(), std::exchange(bodies_, {})};
    const std::span<const std::uint8_t> bytes = AsBytes(text());
    Operation operation{{bytes.begin(), bytes.end()}, std::exchange(bodies_, {})};
    Clear();
    return operation;
  }

 private:
  // A copy of this much costs less than growing a new buffer field by field.
  static constexpr std::size_t kKeptBufferBytes = 1024;

  std::size_t inline_bytes_max_ = SIZE_MAX;
  std::vector<SharedBytes> bodies_;
};

// Large payloads are shared by all who get them.
[[nodiscard]] inline SharedBytes SharedPayloadOf(const mqtt::MessageView& message) {
  const bool large = message.payload.size() > mqtt::kInlinePayloadMax;
  return large ? SharedBytes::Copy(message.payload) : SharedBytes();
}

// Returns the message's shared payload, which must outlive `message`. `bodies` may be null.
[[nodiscard]] inline SharedBytes DecodeMessage(FieldReader& in, BodyReceiver* bodies,
                                               mqtt::MessageView& message) {
  FieldReader ahead = in;
  if (ahead.Get<std::uint8_t>() != kDetachedPayload) {
    Read(in, message);
    return in.ok() ? SharedPayloadOf(message) : SharedBytes();
  }
  in = ahead;
  Read(in, message);
  SharedBytes body = bodies == nullptr ? SharedBytes() : bodies->TakeAttached();
  in.Demand(body && message.payload.empty());
  message.payload = body.bytes();
  return body;
}

}  // namespace tern::replica
