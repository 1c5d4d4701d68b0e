// The drain of a node, as users call it.
#pragma once

#include <set>
#include <string>

#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

// `table` has the node's own DrainMember.
void AddClusterWideDrain(Nodes& nodes, CallTable& table);

// Names a lagging replica that the shard's quorum would need without node `name`; empty if there is
// none. `shard` is its leader's report, and `up` has the nodes that are up.
[[nodiscard]] std::string ExplainQuorumRisk(const ternmq::admin::v1::Shard& shard,
                                            const std::set<std::string>& up,
                                            const std::string& name);

// Whether the clients of this node, named `self`, have another node to go to.
[[nodiscard]] bool IsAnotherNodeReady(Nodes& nodes, const std::string& self);

}  // namespace tern::admin
