// The metrics ternmq_bridge_*. Each node reports its configured bridges and the queues that it
// leads.
#pragma once

#include "broker/admin/metrics.h"
#include "broker/bridge/bridges.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::metrics {

// `bridges` and `store` must outlive the admin server.
void AddBridgeMetrics(admin::Metrics& metrics, const bridge::Bridges& bridges,
                      replica::ShardLoops& store);

}  // namespace tern::metrics
