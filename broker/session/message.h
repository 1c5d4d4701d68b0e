// One application message that has to outlive the packet it came in: queued, deferred, stored.
//
// The bytes lie in one block (topic, forwarded properties, publisher, payload) unless the payload
// is larger than the inline limit; then it is a counted reference that all threads share. The
// holder count of a StoredMessage itself is plain: it belongs to one loop. It may move to another
// loop only with its single reference.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/mqtt/message.h"
#include "storage/base/prefetch.h"
#include "storage/base/shared_bytes.h"

namespace tern::session {

class StoredMessage {
 public:
  // `shared_payload`, when set, holds the same bytes as `view.payload` and is shared, not copied.
  static StoredMessage* Make(const mqtt::MessageView& view, const SharedBytes& shared_payload);

  [[nodiscard]] const mqtt::MessageView& view() const noexcept { return view_; }
  // Empty when the payload is inline.
  [[nodiscard]] const SharedBytes& shared_payload() const noexcept { return shared_payload_; }
  // What the message costs a queue, in bytes.
  [[nodiscard]] std::size_t cost() const noexcept {
    return sizeof(StoredMessage) + view_.topic.size() + view_.properties.size() +
           view_.publisher.size() + view_.payload.size();
  }

  StoredMessage(const StoredMessage&) = delete;
  StoredMessage& operator=(const StoredMessage&) = delete;

  // These are for MessageRef.
  void Retain() noexcept { ++holders_; }
  void Release() noexcept {
    if (--holders_ == 0) Destroy();
  }
  [[nodiscard]] const std::uint32_t& holders() const noexcept { return holders_; }
  [[nodiscard]] std::uint32_t allocated_bytes() const noexcept { return size_; }

 private:
  StoredMessage(const mqtt::MessageView& view, std::uint32_t size)
      : view_{{}, {}, {}, {}, view.expiry_s, view.qos, view.retain}, size_(size) {}
  ~StoredMessage() = default;
  void Destroy() noexcept;

  mqtt::MessageView view_;
  SharedBytes shared_payload_;
  std::uint32_t holders_ = 1;
  std::uint32_t size_ = 0;  // of the allocation, which saves the allocator a lookup
};

// A holder of a StoredMessage.
class MessageRef {
 public:
  MessageRef() noexcept = default;
  explicit MessageRef(const mqtt::MessageView& view, const SharedBytes& shared_payload = {})
      : message_(StoredMessage::Make(view, shared_payload)) {}
  MessageRef(const MessageRef& other) noexcept : message_(other.message_) {
    if (message_ != nullptr) message_->Retain();
  }
  MessageRef(MessageRef&& other) noexcept : message_(std::exchange(other.message_, nullptr)) {}
  MessageRef& operator=(MessageRef other) noexcept {
    std::swap(message_, other.message_);
    return *this;
  }
  ~MessageRef() {
    if (message_ != nullptr) message_->Release();
  }

  // A message of its own with the same content, fit to move to another loop.
  [[nodiscard]] MessageRef Clone() const {
    return MessageRef(message_->view(), message_->shared_payload());
  }

  // Covers the content of a small message too.
  void Prefetch() const noexcept { tern::Prefetch(message_, sizeof(StoredMessage) + 128); }
  // Covers only what the destructor reads.
  void PrefetchRelease() const noexcept {
    if (message_ != nullptr) tern::Prefetch(&message_->holders(), sizeof(std::uint32_t));
  }

  // This holder's part of the message's cost().
  [[nodiscard]] std::size_t EstimateMemory() const noexcept {
    const SharedBytes& shared = message_->shared_payload();
    return (message_->allocated_bytes() + shared.EstimateMemory()) / message_->holders();
  }
  [[nodiscard]] bool is_unique() const noexcept { return message_->holders() == 1; }
  [[nodiscard]] const StoredMessage* operator->() const noexcept { return message_; }
  [[nodiscard]] const StoredMessage* get() const noexcept { return message_; }
  [[nodiscard]] explicit operator bool() const noexcept { return message_ != nullptr; }

 private:
  StoredMessage* message_ = nullptr;
};

}  // namespace tern::session
