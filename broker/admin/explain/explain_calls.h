// The calls of explain.proto. The queried node asks every node for its part and merges the results.
#pragma once

#include "broker/admin/calls/node_calls.h"
#include "broker/config/settings.h"
#include "broker/sink/sinks.h"

namespace tern::admin {

// All arguments outlive the cluster's calls.
void AddExplainCalls(NodeCalls& node, const config::Settings& settings, const sink::Sinks& sinks,
                     Cluster& cluster);

}  // namespace tern::admin
