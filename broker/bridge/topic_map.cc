#include "broker/bridge/topic_map.h"

#include <algorithm>

#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"

namespace tern::bridge {

TopicMap::TopicMap(std::span<const config::BridgeTopic> rules) {
  for (const config::BridgeTopic& rule : rules) {
    const auto qos = static_cast<mqtt::QoS>(rule.qos);
    if (rule.sends()) outgoing_.push_back({config::MakeOutgoingMapping(rule), qos});
    if (rule.receives()) incoming_.push_back({config::MakeIncomingMapping(rule), qos});
    if (const auto mapping = config::MakeStreamMapping(rule)) streamed_.push_back({*mapping, qos});
  }
}

std::optional<std::string_view> TopicMap::ToRemote(std::string_view local_topic,
                                                   std::string& buffer) const {
  return MapTopic(outgoing_, local_topic, buffer);
}

std::optional<std::string_view> TopicMap::ToLocal(std::string_view remote_topic,
                                                  std::string& buffer) const {
  std::optional<std::string_view> topic = MapTopic(incoming_, remote_topic, buffer);
  if (!topic) topic = MapTopic(streamed_, remote_topic, buffer);
  if (topic && mqtt::IsReservedTopic(*topic)) return std::nullopt;
  return topic;
}

bool TopicMap::NamesIncomingTopic(std::string_view local_topic) const {
  const auto names_topic = [local_topic](const Mapping& mapping) {
    return mqtt::Matches(mapping.target_filter, local_topic);
  };
  return std::ranges::any_of(incoming_, names_topic) || std::ranges::any_of(streamed_, names_topic);
}

std::vector<Filter> TopicMap::LocalFilters() const {
  return MergeFilters(outgoing_);
}

std::vector<Filter> TopicMap::RemoteFilters() const {
  return MergeFilters(incoming_);
}

std::vector<std::string> TopicMap::ListIncomingFilters() const {
  std::vector<std::string> filters;
  for (const Mapping& mapping : incoming_) {
    // A shared subscription fetches no retained values.
    if (!mapping.shared()) filters.push_back(mapping.target_filter);
  }
  return filters;
}

std::optional<std::string_view> TopicMap::MapTopic(std::span<const Mapping> mappings,
                                                   std::string_view topic, std::string& buffer) {
  bool matched = false;
  for (const Mapping& mapping : mappings) {
    if (mapping.source_prefix.empty() && mapping.target_prefix.empty()) {
      matched = matched || mqtt::Matches(mapping.source_filter, topic);
      continue;
    }
    if (!mqtt::Matches(mapping.source_filter, topic)) continue;
    if (topic.starts_with(mapping.source_prefix)) {
      if (mapping.source_prefix == mapping.target_prefix) return topic;
      topic.remove_prefix(mapping.source_prefix.size());
    }
    buffer.assign(mapping.target_prefix).append(topic);
    if (!mqtt::ValidTopicName(buffer)) return std::nullopt;
    return buffer;
  }
  if (!matched) return std::nullopt;
  return topic;
}

std::vector<Filter> TopicMap::MergeFilters(std::span<const Mapping> mappings) {
  std::vector<Filter> filters;
  for (const Mapping& mapping : mappings) {
    const auto same = std::ranges::find(filters, mapping.subscription, &Filter::text);
    if (same == filters.end()) {
      filters.push_back({mapping.subscription, mapping.qos});
    } else {
      same->qos = std::max(same->qos, mapping.qos);
    }
  }
  return filters;
}

}  // namespace tern::bridge
