#include "broker/config/bridge_rules.h"

#include <algorithm>
#include <vector>

#include "broker/mqtt/filter_overlap.h"
#include "broker/mqtt/topic.h"
#include "broker/streams/subscription.h"

namespace tern::config {
namespace {

BridgeMapping MakeMapping(const std::string& filter, const std::string& source_prefix,
                          std::string_view target_prefix) {
  BridgeMapping mapping;
  mapping.subscription = source_prefix + filter;
  mapping.source_filter = StripShareName(mapping.subscription);
  const std::size_t share_bytes = mapping.subscription.size() - mapping.source_filter.size();
  mapping.source_prefix = source_prefix.substr(std::min(share_bytes, source_prefix.size()));
  mapping.target_prefix = StripShareName(target_prefix);
  mapping.target_filter =
      mapping.target_prefix + mapping.source_filter.substr(mapping.source_prefix.size());
  return mapping;
}

std::optional<std::pair<std::size_t, std::size_t>> FindOverlappingRules(const Bridge& bridge,
                                                                        bool shared) {
  const std::vector<BridgeTopic>& rules = bridge.topics;
  std::vector<std::pair<std::size_t, std::string>> received;
  for (std::size_t in = 0; in < rules.size(); ++in) {
    if (!rules[in].receives()) continue;
    BridgeMapping mapping = MakeIncomingMapping(rules[in]);
    if (mapping.shared() == shared) received.emplace_back(in, std::move(mapping.source_filter));
  }
  for (std::size_t out = 0; out < rules.size(); ++out) {
    if (!rules[out].sends()) continue;
    const BridgeMapping sent = MakeOutgoingMapping(rules[out]);
    if (shared && !sent.shared()) continue;
    for (const auto& [in, filter] : received) {
      if (mqtt::FiltersOverlap(sent.target_filter, filter)) return std::pair(out, in);
    }
  }
  return std::nullopt;
}

}  // namespace

std::string_view StripShareName(std::string_view text) {
  if (!mqtt::IsShared(text)) return text;
  const std::size_t slash = text.find('/', text.find('/') + 1);
  return slash == std::string_view::npos ? text : text.substr(slash + 1);
}

BridgeMapping MakeOutgoingMapping(const BridgeTopic& rule) {
  return MakeMapping(rule.filter, rule.local_prefix, rule.remote_prefix);
}

BridgeMapping MakeIncomingMapping(const BridgeTopic& rule) {
  return MakeMapping(rule.filter, rule.remote_prefix, rule.local_prefix);
}

std::optional<BridgeMapping> MakeStreamMapping(const BridgeTopic& rule) {
  const std::string subscription = RemoteFilterOf(rule);
  if (!rule.receives() || !streams::IsReservedTopic(subscription)) return std::nullopt;
  const std::size_t slash = subscription.find('/', subscription.find('/') + 1);
  if (mqtt::HasWildcard(subscription.substr(0, slash))) return std::nullopt;
  if (slash == std::string::npos) return MakeMapping("#", "", rule.local_prefix);
  const std::string prefix =
      rule.remote_prefix.substr(std::min(slash + 1, rule.remote_prefix.size()));
  return MakeMapping(subscription.substr(slash + 1 + prefix.size()), prefix, rule.local_prefix);
}

std::optional<std::pair<std::size_t, std::size_t>> FindEchoingRules(const Bridge& bridge) {
  return FindOverlappingRules(bridge, false);
}

std::optional<std::pair<std::size_t, std::size_t>> FindLoopingRules(const Bridge& bridge) {
  return FindOverlappingRules(bridge, true);
}

}  // namespace tern::config
