// $SYS/broker/connection/ID/state, where a bridge reports whether it is connected (Mosquitto's
// convention). It is the only reserved topic that a client may publish to, unless a bridge of this
// broker reports its own state there.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "broker/tenancy/names.h"

namespace tern::auth {

[[nodiscard]] constexpr bool IsOwnStateTopic(std::string_view topic,
                                             std::string_view client_id) noexcept {
  constexpr std::string_view kPrefix = "$SYS/broker/connection/";
  constexpr std::string_view kSuffix = "/state";
  return !client_id.empty() && topic.size() == kPrefix.size() + client_id.size() + kSuffix.size() &&
         topic.starts_with(kPrefix) && topic.ends_with(kSuffix) &&
         topic.substr(kPrefix.size(), client_id.size()) == client_id;
}

// The state topics of this broker's bridges. They can be any topics, and only the bridges write
// them.
class BridgeStateTopics {
 public:
  BridgeStateTopics() = default;
  explicit BridgeStateTopics(std::vector<std::string> topics) : topics_(std::move(topics)) {
    std::sort(topics_.begin(), topics_.end());
    for (const std::string& topic : topics_) {
      has_ordinary_ |= !tenancy::SplitTopic(topic).local.starts_with('$');
    }
  }

  [[nodiscard]] bool has_ordinary() const noexcept { return has_ordinary_; }
  [[nodiscard]] bool Contains(std::string_view topic) const noexcept {
    return (has_ordinary_ || topic.starts_with('$')) &&
           std::binary_search(topics_.begin(), topics_.end(), topic);
  }

 private:
  std::vector<std::string> topics_;
  bool has_ordinary_ = false;  // with the default topics, ordinary publishes need no search
};

}  // namespace tern::auth
