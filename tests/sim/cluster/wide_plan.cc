#include "tests/sim/cluster/wide_plan.h"

#include <algorithm>
#include <cstdint>
#include <iterator>

#include "tests/sim/rng.h"

namespace tern::sim::cluster {

Plan Widen(Plan plan) {
  constexpr std::uint32_t kNodesMax = 9;
  constexpr std::uint32_t kFoundersMax = 5;  // of cluster.expect
  constexpr std::uint16_t kShardCounts[] = {2, 3, 4, 6, 8, 16};

  Rng rng(plan.seed ^ 0x77696465ULL);
  const auto nodes = static_cast<std::uint32_t>(rng.Between(3, kNodesMax - plan.later));
  plan.nodes = static_cast<std::uint32_t>(rng.Between(3, std::min(nodes, kFoundersMax)));
  plan.joiners = nodes - plan.nodes;
  plan.replication_factor = nodes >= 5 && rng.Chance(0.25) ? 5 : 3;
  plan.shards = kShardCounts[rng.Below(std::size(kShardCounts))];
  plan.sections = std::min(plan.shards, kShardSetsMax);
  if (rng.Chance(0.2)) plan.sections = static_cast<std::uint16_t>(rng.Between(1, plan.sections));
  // Otherwise the faults hit a cluster that is still growing.
  if (plan.joiners != 0 && rng.Chance(0.6)) {
    plan.first_trouble = rng.Between(3, 6) * kSecond;
    plan.length += plan.first_trouble;
  }
  return plan;
}

Plan LimitShards(Plan plan) {
  if (plan.shards <= 4) return plan;
  plan.shards = static_cast<std::uint16_t>(2 + plan.seed % 3);
  plan.sections = std::min(plan.sections, plan.shards);
  return plan;
}

}  // namespace tern::sim::cluster
