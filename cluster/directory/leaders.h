// The preferred leaders of the shards. Every node computes them from its copy of the directory and
// must get the same result, so an algorithm can change only with the cluster format.
#pragma once

#include <vector>

#include "cluster/directory/directory.h"

namespace tern::directory {

// For each shard its voters, in the order in which they should lead it; arbiters come last. The
// first choices are spread as evenly as the placement allows, and that of the first shard is its
// oldest server. Whether a node is up has no influence, so a failure moves only its leaderships.
[[nodiscard]] std::vector<std::vector<NodeId>> ListPreferredLeaders(const Directory& directory);

[[nodiscard]] std::vector<std::vector<NodeId>> SpreadLeaders(const Placement& placement,
                                                             const std::vector<NodeId>& arbiters);

}  // namespace tern::directory
