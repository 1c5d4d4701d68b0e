// What a node of several tells of its cluster (CONTRACT, "Metrics").
#pragma once

#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/metrics.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::metrics {

void AddClusterMetrics(admin::Metrics& metrics, const replica::ClusterEnvironment& node,
                       const replica::ShardLoops& loops, const admin::QuorumWatch& quorum);

}  // namespace tern::metrics
