// The metrics of streams and their consumers. Each node reports the partitions that it leads.
//
// Consumers' counters are replicated totals. A sum over a node's partitions would jump whenever
// leadership moves, so each partition has its own series, which the next leader continues.
#pragma once

#include "broker/admin/metrics.h"
#include "broker/sink/sinks.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::metrics {

// `store` and `sinks` must outlive the admin server.
void AddStreamMetrics(admin::Metrics& metrics, replica::ShardLoops& store,
                      const sink::Sinks& sinks);

}  // namespace tern::metrics
