// Turns any random plan into one for a larger cluster. The plan's seed decides the size, and the
// plans that are not widened stay the same, so seeds that tests name keep their meaning.
#pragma once

#include <cstdint>

#include "tests/sim/cluster/run.h"

namespace tern::sim::cluster {

inline constexpr std::uint16_t kShardSetsMax = 8;  // at bootstrap

// 3 to 9 nodes, 3 or 5 replicas, and 2 to 16 shards.
[[nodiscard]] Plan Widen(Plan plan);

// At most 4 shards, which makes a wide run faster.
[[nodiscard]] Plan LimitShards(Plan plan);

}  // namespace tern::sim::cluster
