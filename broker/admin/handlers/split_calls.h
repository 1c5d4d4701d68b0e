// The call that doubles the shards (broker/store/split/README.md).

#pragma once

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admission/memory_watch.h"
#include "broker/config/settings.h"

namespace tern::admin {

// `settings` are those of the start. All outlive the cluster's calls.
void AddSplitCalls(NodeCalls& node, const config::Settings& settings,
                   const admission::MemoryWatch& memory, Cluster& cluster);

}  // namespace tern::admin
