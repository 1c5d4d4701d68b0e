#include "broker/metrics/storage_metrics.h"

#include <algorithm>
#include <string>
#include "broker/admin/calls/ask_shards.h"

namespace tern::metrics {
namespace {

using admin::Metrics;

void AddJournal(Metrics& metrics, const journal::Journal& journal) {
  const journal::Counters& counters = journal.counters();
  metrics.AddHistogram("ternmq_journal_sync_seconds", "Journal fsync latency.", {},
                       counters.sync_seconds);
  metrics.AddHistogram("ternmq_journal_write_records",
                       "Records per journal write (group commit size).", {},
                       counters.frame_records);
  metrics.AddCounter("ternmq_journal_written_bytes_total", "Bytes written to the journal.", {},
                     counters.bytes);
  metrics.AddCounter("ternmq_journal_records_total", "Records written to the journal.", {},
                     counters.records);
  metrics.AddGauge("ternmq_journal_bytes", "Disk space of the journal segments in use.", {},
                   counters.disk_bytes);
  metrics.AddGauge("ternmq_journal_queue_bytes",
                   "Bytes that were queued for the most recent journal write.", {},
                   counters.inbox_bytes);
  metrics.AddGauge("ternmq_journal_full",
                   "1 while the journal's disk is full and no write is acknowledged.", {},
                   [&journal] { return journal.GetState() == journal::State::kFull ? 1.0 : 0.0; });
}

void AddTables(Metrics& metrics, const table::Engine& tables) {
  const auto add = [&](const char* part, std::uint64_t table::MemoryUse::*bytes) {
    metrics.AddGauge("ternmq_table_memory_bytes", "RocksDB memory, by use.", {{"part", part}},
                     [&tables, bytes] { return static_cast<double>(tables.Memory().*bytes); });
  };
  add("cache", &table::MemoryUse::cache_bytes);
  add("memtable", &table::MemoryUse::memtable_bytes);
  add("readers", &table::MemoryUse::reader_bytes);
}

void AddCheckpoints(Metrics& metrics, const group::CheckpointCounters& counters) {
  metrics.AddHistogram("ternmq_checkpoint_seconds", "Duration of a checkpoint to RocksDB.", {},
                       counters.seconds);
  metrics.AddCounter("ternmq_checkpoint_bytes_total", "Bytes written to RocksDB by checkpoints.",
                     {}, counters.bytes);
  constexpr std::string_view kRounds = "ternmq_checkpoints_total";
  constexpr std::string_view kHelp =
      "Checkpoints to RocksDB, by result. Each shard thread counts its own.";
  metrics.AddCounter(kRounds, kHelp, {{"result", "done"}}, counters.rounds);
  metrics.AddCounter(kRounds, kHelp, {{"result", "no_room"}}, counters.without_room);
}

void AddGroupHost(Metrics& metrics, const group::Host& host) {
  AddCheckpoints(metrics, host.checkpoint_counters());
  metrics.AddGauge("ternmq_dirty_bytes",
                   "Bytes of dirty rows: changes in memory that are not yet checkpointed.", {},
                   host.young_bytes());
  metrics.AddCounter("ternmq_write_stalls_total",
                     "Checkpoints that writes had to wait for, to stay within the memory budget.",
                     {}, host.write_stalls());
  metrics.AddGauge(
      "ternmq_log_bytes",
      "Bytes of Raft log entries since the last checkpoints. A cluster node holds them in memory.",
      {}, host.log_bytes());
}

// 1 while the flag is set on any shard thread.
auto MakeHostFlagReader(const replica::ShardLoops& store,
                        std::int64_t (*read)(const group::Host&)) {
  return [&store, read] {
    const auto is_set = [read](const auto& each) { return read(*each->hosting().host()) != 0; };
    return std::ranges::any_of(store.all(), is_set) ? 1.0 : 0.0;
  };
}

}  // namespace

void AddStorageMetrics(Metrics& metrics, home::DataDirectory& data, disk::IoPool& io) {
  AddJournal(metrics, data.journal());
  AddTables(metrics, data.tables());
  metrics.AddGauge("ternmq_io_queue", "Tasks waiting for an I/O pool thread.", {},
                   [&io] { return static_cast<double>(io.queued()); });
}

void AddGroupMetrics(Metrics& metrics, const replica::ShardLoops& store) {
  for (const auto& each : store.all()) AddGroupHost(metrics, admin::GetShardGroups(*each).groups());
  metrics.AddGauge("ternmq_checkpoint_blocked",
                   "1 while checkpoints are blocked by low disk space.", {},
                   MakeHostFlagReader(store, [](const group::Host& host) {
                     return host.checkpoint_counters().blocked.Value();
                   }));
  metrics.AddGauge("ternmq_journal_slow",
                   "1 while journal writes persistently take more than 200 ms, or one hangs.", {},
                   MakeHostFlagReader(
                       store, [](const group::Host& host) { return host.journal_slow().Value(); }));
  metrics.AddGauge("ternmq_shards", "Shards of the cluster, each with its own leader.", {},
                   [&store] { return static_cast<double>(store.shards()); });
  metrics.AddGauge("ternmq_shards_target",
                   "Shards when the split in progress is complete; otherwise ternmq_shards.", {},
                   [&store] { return static_cast<double>(store.target_shards()); });
  for (std::uint32_t shard = 0; shard < store.map().capacity; ++shard) {
    const group::GroupGauges& gauges = admin::GetShardGroups(store.OfShard(shard)).gauges(shard);
    const admin::Labels label{{"group", std::to_string(shard + 1)}};
    metrics.AddGauge("ternmq_raft_leader", "1 if this node is the leader of the Raft group.", label,
                     gauges.leads);
    metrics.AddGauge("ternmq_raft_term", "Current term of the Raft group.", label, gauges.term);
    metrics.AddGauge("ternmq_raft_apply_lag", "Raft log entries not yet applied.", label,
                     gauges.unapplied);
    metrics.AddHistogram("ternmq_raft_commit_seconds",
                         "Raft commit latency, from proposal to apply, at event-loop resolution.",
                         {}, gauges.commit_seconds);
  }
}

}  // namespace tern::metrics
