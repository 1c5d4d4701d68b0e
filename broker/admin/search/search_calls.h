// The API calls that search clients and sessions.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

// Adds the call through which other nodes search this one, for the table of a Nodes.
[[nodiscard]] CallTable WithScanCall(NodeCalls& node, CallTable table);

// Adds SearchClients, and filters to the table's ListClients and ListSessions. `nodes` is null on a
// standalone node. Both outlive the table.
void AddSearchCalls(NodeCalls& node, Nodes* nodes, CallTable& table);

}  // namespace tern::admin
