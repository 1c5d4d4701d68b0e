// The calls that inspect, read, purge and retry. Each reaches the shards' leaders from any node.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

// Describes all of streams.proto, but leaves out the handlers that change definitions.
void AddStreamCalls(NodeCalls& node, CallTable& table);

}  // namespace tern::admin
