// The drain of a node, as users call it.
#pragma once

#include <set>
#include <string>

#include "broker/admin/nodes/cluster.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// The directory's leader takes drains one at a time. Drains through different nodes would each see
// the other node still serving.
Outcome DrainThroughLeader(const Cluster& cluster, ternmq::admin::v1::DrainMemberRequest request,
                           ternmq::admin::v1::DrainMemberResponse& response);

// Names a lagging replica that the shard's quorum would need without node `name`; empty if there is
// none. `shard` is its leader's report, and `up` has the nodes that are up.
[[nodiscard]] std::string ExplainQuorumRisk(const ternmq::admin::v1::Shard& shard,
                                            const std::set<std::string>& up,
                                            const std::string& name);

// Whether the clients of this node have another node to go to.
[[nodiscard]] bool IsAnotherNodeReady(const Cluster& cluster);

}  // namespace tern::admin
