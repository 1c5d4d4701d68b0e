// Which counters of journal, tables, checkpoints and groups make up which metric (CONTRACT,
// "Metrics").
#pragma once

#include "broker/admin/metrics.h"
#include "broker/store/loop/shard_loops.h"
#include "storage/disk/io_pool.h"
#include "storage/home/data_directory.h"

namespace tern::metrics {

void AddStorageMetrics(admin::Metrics& metrics, home::DataDirectory& data, disk::IoPool& io);
void AddGroupMetrics(admin::Metrics& metrics, const replica::ShardLoops& store);

}  // namespace tern::metrics
