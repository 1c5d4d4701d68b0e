// The bridge calls of the admin API, as one node executes them.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/bridge/bridges.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// The configured bridges without their queues. Does not wait.
[[nodiscard]] std::vector<ternmq::admin::v1::Bridge> DescribeBridges(
    const std::string& node, const bridge::Bridges& bridges);

// `node` and `bridges` must outlive the table.
void AddBridgeCalls(NodeCalls& node, const bridge::Bridges& bridges, CallTable& table);

}  // namespace tern::admin
