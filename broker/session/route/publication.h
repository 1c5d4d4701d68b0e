// One message on its way to the subscribers of one loop, and what is made of it at most once: its
// frames, its counted payload, its stored form.
//
// Lives on the stack while the message is handed out; borrows the bytes of the view. The frame
// builder is the loop's and serves one publication at a time.
#pragma once

#include <cstdint>

#include "broker/mqtt/frame_builder.h"
#include "broker/mqtt/message.h"
#include "broker/session/message.h"
#include "broker/session/store.h"
#include "storage/base/shared_bytes.h"

namespace tern::session {

class Publication {
 public:
  // `shared_payload` may be empty; if not, it holds the same bytes as `message.payload`.
  Publication(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              const Origin& origin, mqtt::FrameBuilder& frames)
      : message_(message), shared_payload_(shared_payload), origin_(origin), frames_(frames) {}

  [[nodiscard]] const mqtt::MessageView& message() const noexcept { return message_; }
  [[nodiscard]] const Origin& origin() const noexcept { return origin_; }

  // The loop's frame builder, started with this message without the first bytes of its topic.
  [[nodiscard]] mqtt::FrameBuilder& frames(std::size_t prefix_size) {
    if (started_prefix_size_ != prefix_size) {
      frames_.Start(message_);
      frames_.RemoveTopicPrefix(prefix_size);
      started_prefix_size_ = prefix_size;
    }
    return frames_;
  }

  // The payload as counted bytes, for payloads above the inline limit.
  [[nodiscard]] const SharedBytes& shared_payload() {
    if (!shared_payload_) shared_payload_ = SharedBytes::Copy(message_.payload);
    return shared_payload_;
  }

  // `message` equals this one, so stored() need not copy it.
  void UseStored(const MessageRef& message) { stored_ = message; }

  // The message in a form that may be kept on this loop.
  [[nodiscard]] const MessageRef& stored() {
    if (!stored_) {
      const bool large = message_.payload.size() > mqtt::kInlinePayloadMax;
      stored_ = MessageRef(message_, large ? shared_payload() : SharedBytes());
    }
    return stored_;
  }

 private:
  const mqtt::MessageView& message_;
  SharedBytes shared_payload_;
  MessageRef stored_;
  Origin origin_;
  mqtt::FrameBuilder& frames_;
  std::size_t started_prefix_size_ = SIZE_MAX;
};

}  // namespace tern::session
