// The bridge calls of the admin API. Each node reports the bridges in its configuration and the
// queues that it leads.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/calls/node_calls.h"
#include "broker/bridge/bridges.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// The configured bridges without their queues. Does not wait.
[[nodiscard]] std::vector<ternmq::admin::v1::Bridge> DescribeBridges(
    const std::string& node, const bridge::Bridges& bridges);

// `node` and `bridges` must outlive the cluster's calls.
void AddBridgeCalls(NodeCalls& node, const bridge::Bridges& bridges, Cluster& cluster);

}  // namespace tern::admin
