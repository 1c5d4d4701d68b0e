// The calls of explain.proto. The queried node asks every node for its part and merges the results.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/nodes/nodes.h"
#include "broker/config/settings.h"
#include "broker/sink/sinks.h"

namespace tern::admin {

// Returns `table` with the calls that a node answers for the queried one.
[[nodiscard]] CallTable WithExplainSteps(NodeCalls& node, CallTable table);

// `nodes` is null on a standalone node. All arguments outlive the table.
void AddExplainCalls(NodeCalls& node, Nodes* nodes, const config::Settings& settings,
                     const sink::Sinks& sinks, CallTable& table);

}  // namespace tern::admin
