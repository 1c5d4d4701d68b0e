// The bridge calls of the admin API, as one node executes them.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/bridge/bridges.h"

namespace tern::admin {

// `node` and `bridges` must outlive the table.
void AddBridgeCalls(NodeCalls& node, const bridge::Bridges& bridges, CallTable& table);

}  // namespace tern::admin
