#include "broker/node/admission_of.h"

#include "broker/admission/memory_watch.h"

namespace tern::node {
namespace {

// The burst is a second's worth.
Rate RateOf(std::uint64_t per_second) {
  return {.per_second = per_second, .burst = per_second};
}

}  // namespace

admission::EntranceOptions EntranceOptionsOf(const config::Limits& limits, std::uint64_t seed) {
  admission::EntranceOptions options;
  options.node = RateOf(limits.connect_rate);
  options.per_address = RateOf(limits.connect_rate_per_address);
  options.seed = seed;
  return options;
}

admission::FlappingRule FlappingRuleOf(const config::Limits& limits) {
  admission::FlappingRule rule;
  rule.connects = limits.flapping_connects;
  rule.window_ms = static_cast<std::uint64_t>(limits.flapping_window.count()) * 1000;
  rule.ban_ms = static_cast<std::uint64_t>(limits.flapping_ban.count()) * 1000;
  return rule;
}

session::PublishRates PublishRatesOf(const config::Limits& limits) {
  return {.messages = RateOf(limits.publish_rate), .bytes = RateOf(limits.publish_bytes_rate)};
}

admission::MemoryPlan PlanMemory(const config::Node& settings) {
  return admission::PlanMemory(admission::BudgetOf(settings.memory));
}

}  // namespace tern::node
