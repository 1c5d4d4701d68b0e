#include "broker/session/message.h"

#include <cstring>
#include <memory>
#include <new>

#include "broker/mqtt/frame_builder.h"

namespace tern::session {

StoredMessage* StoredMessage::Make(const mqtt::MessageView& view,
                                   const SharedBytes& shared_payload) {
  const bool inline_payload = view.payload.size() <= mqtt::kInlinePayloadMax;
  const std::size_t size = sizeof(StoredMessage) + view.topic.size() + view.properties.size() +
                           view.publisher.size() + (inline_payload ? view.payload.size() : 0);
  void* const memory = std::allocator<std::byte>().allocate(size);
  auto* message = new (memory) StoredMessage(view, static_cast<std::uint32_t>(size));

  auto* to = reinterpret_cast<std::uint8_t*>(message + 1);
  const auto place = [&to](const void* bytes, std::size_t n) {
    auto* placed = to;
    if (n > 0) std::memcpy(to, bytes, n);
    to += n;
    return placed;
  };
  const auto place_text = [&place](std::string_view text) {
    return std::string_view(reinterpret_cast<const char*>(place(text.data(), text.size())),
                            text.size());
  };
  message->view_.topic = place_text(view.topic);
  message->view_.publisher = place_text(view.publisher);
  message->view_.properties = {place(view.properties.data(), view.properties.size()),
                               view.properties.size()};
  if (inline_payload) {
    message->view_.payload = {place(view.payload.data(), view.payload.size()), view.payload.size()};
  } else {
    message->shared_payload_ = shared_payload ? shared_payload : SharedBytes::Copy(view.payload);
    message->view_.payload = message->shared_payload_.bytes();
  }
  return message;
}

void StoredMessage::Destroy() noexcept {
  const std::size_t size = size_;
  this->~StoredMessage();
  std::allocator<std::byte>().deallocate(reinterpret_cast<std::byte*>(this), size);
}

}  // namespace tern::session
