#include "broker/admin/calls/subscription_query.h"

#include "broker/mqtt/topic.h"

namespace tern::admin {
namespace {

constexpr std::string_view kAllGroups = "$share/#";

// Everything that `narrow` matches is matched by `wide`, too.
bool Covers(std::string_view wide, std::string_view narrow) {
  if (narrow.ends_with('#')) {
    // What "#" stands for is covered by a "#" at the same level or before it.
    if (!wide.ends_with('#') || mqtt::LevelCount(wide) > mqtt::LevelCount(narrow)) return false;
  }
  // Level by level the wildcards of `narrow` are texts like others: "+" covers them, "a" does not.
  return mqtt::Matches(wide, narrow);
}

}  // namespace

std::optional<std::string> SubscriptionQuery::Problem(std::string_view filter,
                                                      std::string_view topic) {
  if (!filter.empty() && filter != kAllGroups) {
    if (const char* rule = mqtt::TopicFilterRule(filter)) return std::string("filter: ") + rule;
  }
  if (!topic.empty()) {
    if (const char* rule = mqtt::TopicNameRule(topic)) return std::string("topic: ") + rule;
  }
  return std::nullopt;
}

bool SubscriptionQuery::Wants(std::string_view text) const {
  std::string local;
  if (!prefix_.empty()) text = local = tenancy::SplitSubscription(text).local;
  const auto shared = mqtt::ParseShared(text);
  const std::string_view filter = shared ? shared->filter : text;
  if (!topic_.empty() && !mqtt::Matches(filter, topic_)) return false;
  if (filter_.empty()) return true;
  if (filter_ == kAllGroups) return shared.has_value();
  const auto wanted = mqtt::ParseShared(filter_);
  if (!wanted) return Covers(filter_, filter);
  return shared && shared->share_name == wanted->share_name && Covers(wanted->filter, filter);
}

}  // namespace tern::admin
