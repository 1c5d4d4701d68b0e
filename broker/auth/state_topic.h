// $SYS/broker/connection/ID/state, where a bridge reports whether it is connected (Mosquitto's
// convention). It is the only reserved topic that a client may publish to.
#pragma once

#include <string_view>

namespace tern::auth {

[[nodiscard]] constexpr bool IsOwnStateTopic(std::string_view topic,
                                             std::string_view client_id) noexcept {
  constexpr std::string_view kPrefix = "$SYS/broker/connection/";
  constexpr std::string_view kSuffix = "/state";
  return !client_id.empty() && topic.size() == kPrefix.size() + client_id.size() + kSuffix.size() &&
         topic.starts_with(kPrefix) && topic.ends_with(kSuffix) &&
         topic.substr(kPrefix.size(), client_id.size()) == client_id;
}

}  // namespace tern::auth
