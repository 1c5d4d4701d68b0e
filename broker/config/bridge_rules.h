// What follows from a bridge's topic rules. Used by validation and by running bridges.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "broker/config/bridge_settings.h"

namespace tern::config {

[[nodiscard]] inline std::string LocalFilterOf(const BridgeTopic& rule) {
  return rule.local_prefix + rule.filter;
}
[[nodiscard]] inline std::string RemoteFilterOf(const BridgeTopic& rule) {
  return rule.remote_prefix + rule.filter;
}

// Removes a leading $share/NAME/ from a filter or a prefix.
[[nodiscard]] std::string_view StripShareName(std::string_view text);

// A rule in one direction. $share/NAME/ is part of the subscription only, and of no topic.
struct BridgeMapping {
  std::string subscription;
  std::string source_filter;
  std::string source_prefix;
  std::string target_filter;
  std::string target_prefix;

  [[nodiscard]] bool shared() const { return subscription != source_filter; }
};
[[nodiscard]] BridgeMapping MakeOutgoingMapping(const BridgeTopic& rule);
[[nodiscard]] BridgeMapping MakeIncomingMapping(const BridgeTopic& rule);
// For an incoming rule with $queue/NAME or $stream/NAME, whose deliveries keep their own topics.
// The mapping above applies too, because other brokers take these for ordinary topics.
[[nodiscard]] std::optional<BridgeMapping> MakeStreamMapping(const BridgeTopic& rule);

// Finds a sending rule (first) and a receiving rule (second) whose remote filters overlap, as
// indexes into bridge.topics; a rule with direction `both` pairs with itself. A remote broker that
// offers neither No Local nor the bridge bit would send such messages back. The bridge's protocol
// version is not considered. Shared subscriptions are left out, since they echo in any case.
[[nodiscard]] std::optional<std::pair<std::size_t, std::size_t>> FindEchoingRules(
    const Bridge& bridge);
// The same among rules that subscribe with $share. Neither side has No Local then, so a message
// would circle forever.
[[nodiscard]] std::optional<std::pair<std::size_t, std::size_t>> FindLoopingRules(
    const Bridge& bridge);

}  // namespace tern::config
