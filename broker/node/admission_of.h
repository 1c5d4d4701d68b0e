// Settings of who may come in, and how often, as broker/admission takes them.
#pragma once

#include <cstdint>

#include "broker/admission/entrance.h"
#include "broker/admission/flapping.h"
#include "broker/admission/memory_plan.h"
#include "broker/config/settings.h"
#include "broker/session/publish/rate_limit.h"

namespace tern::node {

[[nodiscard]] admission::EntranceOptions EntranceOptionsOf(const config::Limits& limits,
                                                           std::uint64_t seed);
[[nodiscard]] admission::FlappingRule FlappingRuleOf(const config::Limits& limits);
[[nodiscard]] session::PublishRates PublishRatesOf(const config::Limits& limits);

// The shares of the memory budget that the node was started with.
[[nodiscard]] admission::MemoryPlan PlanMemory(const config::Node& settings);

}  // namespace tern::node
