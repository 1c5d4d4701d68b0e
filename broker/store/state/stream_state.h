// The streams in one shard: partitions, the positions of queues in them, and those of durable
// readers whose sessions are here.
//
// It knows no definitions. The leader reads them and logs what follows from them (rule 7).

#pragma once

#include <absl/container/btree_map.h>

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/state/state_hash.h"
#include "broker/store/state/stream_entries.h"
#include "broker/store/state/stream_log.h"
#include "broker/store/state/tenant_spans.h"
#include "broker/store/state/young_rows.h"

namespace tern::replica {

// A queue or sink in one partition.
struct QueuePosition {
  streams::Id stream = 0;
  std::uint64_t next_offset = 0;
  // The unfinished records before that, and their failed attempts.
  absl::btree_map<std::uint64_t, std::uint32_t> jobs = {};
  std::uint64_t finished = 0;
  std::uint64_t lost = 0;
  std::uint64_t dead_letters = 0;
  streams::SinkPosition sink = {};
  std::uint64_t orphans = 0;  // records that only a sink's target has, as last seen
  bool is_dirty = true;

  [[nodiscard]] std::uint64_t GetOldestNeeded(std::uint64_t from = 0) const {
    const auto job = jobs.lower_bound(from);
    return job == jobs.end() ? next_offset : job->first;
  }
  [[nodiscard]] std::vector<streams::Job> ListJobs() const;
};

class StreamState {
 public:
  using ReaderKey = std::pair<SessionId, std::string>;
  struct Reader {
    std::vector<std::uint64_t> position;
    bool is_dirty = true;
  };

  using SpansByTenant = std::map<std::string, TenantSpans, std::less<>>;

  explicit StreamState(YoungRows& young) : young_(young) {}

  // `message` is the entry's, with its payload. False if the entry is stale.
  [[nodiscard]] bool Append(const AppendEntry& entry, const mqtt::MessageView& message,
                            std::uint64_t shard_ms, std::uint64_t message_ms);
  void Apply(const TrimStreamEntry& entry);
  void Apply(const DropStreamEntry& entry);
  void Apply(const StartQueueEntry& entry);
  void Apply(const SettleEntry& entry);
  void Apply(const PositionsEntry& entry);
  void Apply(const RemoveRecordsEntry& entry);
  // Those of sinks (stream_state_sinks.cc).
  void Apply(const AdvanceSinkEntry& entry);
  void Apply(const RewindSinkEntry& entry);
  void Apply(const NoteSinkEntry& entry);
  void Upgrade(std::uint64_t downtime_ms) { uncounted_ms_ = uncounted_ms_.value_or(downtime_ms); }
  // Of one subscription, or of all if it is empty.
  void ErasePositions(SessionId session, std::string_view subscription = {});

  // An UpgradeStreamsEntry has been applied.
  [[nodiscard]] bool is_upgraded() const { return uncounted_ms_.has_value(); }
  // The clock by which records age: shard time plus the downtime since the upgrade. Older records
  // have plain shard time, so earlier downtime would add to the age of all of them.
  [[nodiscard]] std::uint64_t GetAgeClock(std::uint64_t shard_ms, std::uint64_t message_ms) const {
    return uncounted_ms_ ? message_ms - *uncounted_ms_ : shard_ms;
  }
  // An empty one if nothing was ever appended.
  [[nodiscard]] const StreamLog& GetLog(streams::PartitionKey key) const;
  // Null before its start is logged.
  [[nodiscard]] const QueuePosition* FindQueue(streams::PartitionKey key) const;
  // Empty if none were saved.
  [[nodiscard]] std::vector<std::uint64_t> FindPositions(SessionId session,
                                                         std::string_view subscription) const;
  [[nodiscard]] const std::map<streams::PartitionKey, StreamLog>& logs() const { return logs_; }
  [[nodiscard]] const std::map<streams::PartitionKey, QueuePosition>& queues() const {
    return queues_;
  }
  [[nodiscard]] const std::map<ReaderKey, Reader>& readers() const { return readers_; }
  // Of the partitions that have got tenants' records since the upgrade.
  [[nodiscard]] const std::map<streams::PartitionKey, SpansByTenant>& tenant_spans() const {
    return tenant_spans_;
  }
  // Of the records in memory.
  [[nodiscard]] std::uint64_t dirty_bytes() const { return dirty_bytes_; }

  // As the functions of Shard (stream_rows.cc).
  void WriteCheckpoint(table::Batch& batch);
  void FinishCheckpoint(bool durable);
  Status Load(const table::Engine& engine, table::ShardId shard);
  // The session whose position a row of Table::kStreamHeads holds, if it is such a row.
  [[nodiscard]] static std::optional<SessionId> FindReaderOfRow(std::string_view key);
  // Adds nothing if there are no streams, as in the formats that have none.
  void AddTo(StateHash& hash) const;

 private:
  StreamLog& EditLog(streams::PartitionKey key) {
    return logs_.try_emplace(key, dirty_bytes_).first->second;
  }
  [[nodiscard]] bool TakeMoved(const AppendEntry& entry);
  // False if it is stale.
  [[nodiscard]] bool TakeSinkDeadLetter(const AppendEntry& entry, QueuePosition& sink);
  // Returns the first offset of the new generation. Of a queue, only the number counts.
  std::uint64_t BeginGeneration(streams::PartitionKey key, QueuePosition& queue,
                                std::uint64_t offset, std::uint32_t generation_min);
  [[nodiscard]] bool Keep(streams::PartitionKey key, std::span<const std::uint8_t> bytes);
  // Removes the partition's record if it is kept and no longer a job of any queue.
  void MaybeRelease(streams::PartitionKey key, std::uint64_t offset);
  void WriteTenantSpans(table::Batch& batch);
  Status LoadRow(std::string_view key, std::string_view value);

  YoungRows& young_;
  std::map<streams::PartitionKey, StreamLog> logs_;
  std::map<streams::PartitionKey, QueuePosition> queues_;
  std::map<ReaderKey, Reader> readers_;
  std::map<streams::PartitionKey, SpansByTenant> tenant_spans_;
  std::optional<std::uint64_t> uncounted_ms_;  // the shard's downtime at the upgrade
  std::vector<streams::Id> dropped_;           // whose rows the tables may still have
  std::size_t dropped_in_checkpoint_ = 0;
  std::uint64_t dirty_bytes_ = 0;
  const StreamLog empty_log_{dirty_bytes_};
  FieldWriter scratch_;
};

[[nodiscard]] std::string MakeReaderRowKey(SessionId session, std::string_view subscription);

}  // namespace tern::replica
