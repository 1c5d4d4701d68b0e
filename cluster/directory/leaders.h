// The preferred leaders of the shard sets. Every node computes them from its copy of the directory
// and must get the same result, so an algorithm can change only with the cluster format.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/directory/directory.h"

namespace tern::directory {

// For each set its voters, in the order in which they should lead it; arbiters come last. The first
// choices are spread as evenly as the placement allows, and that of the first set is its oldest
// server. Whether a node is up has no influence, so a failure moves only that node's leaderships.
[[nodiscard]] std::vector<std::vector<NodeId>> ListPreferredLeaders(const Directory& directory,
                                                                    std::uint16_t sets);
// The same from format 10 on.
[[nodiscard]] std::vector<std::vector<NodeId>> SpreadLeaders(const Placement& placement,
                                                             std::uint16_t sets,
                                                             const std::vector<NodeId>& arbiters);

// The same below format 10 (keepers.cc). `kept_apart`: sets have replicas of their own.
[[nodiscard]] std::vector<std::vector<NodeId>> LeadersOf(const Placement& placement,
                                                         std::uint16_t sections, bool kept_apart);

}  // namespace tern::directory
