#include "broker/store/protocol/request.h"

#include <ranges>
#include <utility>

namespace tern::replica {

std::shared_ptr<const Recipients> SkipGroups(std::span<const std::string> skipped) {
  return std::make_shared<const Recipients>(Recipients{.skipped = {std::from_range, skipped}});
}

const session::MessageRef* FindMessage(const Request& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) return &publish->message;
  if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request)) return &qos2->message;
  if (const auto* const append = std::get_if<request::Append>(&request)) return &append->message;
  const auto* const write = std::get_if<request::SetRetained>(&request);
  return write == nullptr ? nullptr : &write->message;
}

session::MessageRef* FindMessage(Request& request) {
  return const_cast<session::MessageRef*>(FindMessage(std::as_const(request)));
}

}  // namespace tern::replica
