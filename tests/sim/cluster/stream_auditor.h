// Follows the streams of AddRetention() through the committed logs. After each command it compares
// the shard's state with the one before, and requires a cause for every record and job that is
// gone.
//
// Clients alone cannot tell what retention or a purge was entitled to delete.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/state/shard.h"
#include "broker/streams/calls.h"
#include "cluster/group/machine.h"
#include "tests/sim/cluster/stream_history.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/mqtt/tallies.h"

namespace tern::sim::cluster {

class StreamAuditor {
 public:
  struct Record {
    mqtt::Message message;
    streams::Position position;
    std::uint64_t bytes = 0;
    std::uint64_t time_us = 0;
    std::uint64_t origin = 0;  // the sequence number of its first copy
    streams::Id only_for = 0;
    std::string reason;
    std::uint64_t peak_bytes = 0;   // of the partition without the older records that are not kept
    Micros hidden_at = UINT64_MAX;  // from readers
  };
  struct Partition {
    std::vector<Record> records;  // all that it ever had, by offset
    std::set<std::uint64_t> stored;
  };

  // No later definition has lower limits.
  explicit StreamAuditor(streams::Definitions definitions) : definitions_(std::move(definitions)) {}

  // After any replica has applied the command. Only the first one counts.
  void Audit(std::uint32_t shard, const raft::Entry& command, const replica::Shard& state);
  void AllowRetry(const streams::call::Retry& retry) { retries_.push_back(retry); }

  [[nodiscard]] const streams::Definitions& definitions() const { return definitions_; }
  [[nodiscard]] const Partition& GetPartition(streams::PartitionKey key) const;
  // Of the records that are a job of any queue.
  [[nodiscard]] std::uint64_t CountUnfinishedBytes(streams::PartitionKey key) const;
  // The consumers of these streams write to it.
  [[nodiscard]] StreamHistory& history() { return history_; }
  [[nodiscard]] const StreamHistory& history() const { return history_; }
  [[nodiscard]] const std::vector<mqtt::Verdict>& verdicts() const { return verdicts_; }
  [[nodiscard]] const mqtt::RetentionTallies& tallies() const { return tallies_; }

 private:
  struct Jobs {
    std::set<std::uint64_t> open;
    std::uint64_t lost = 0;  // as the shard counts them
  };
  // What one command has done.
  struct Change {
    const replica::Shard* state = nullptr;
    bool keeps_true_time = false;  // in all its entries
    std::map<streams::PartitionKey, std::uint64_t> purged_before = {};
    std::set<streams::PartitionKey> purged_queues = {};
    std::vector<std::uint64_t> append_times_us = {};
    // New dead letters and retried records, by the queue's key and the origin.
    std::multiset<std::pair<streams::PartitionKey, std::uint64_t>> buried = {};
    std::multiset<std::pair<streams::PartitionKey, std::uint64_t>> retried = {};
  };

  [[nodiscard]] static Change ReadChange(const raft::Entry& command, const replica::Shard& state);
  void AddRecords(streams::PartitionKey key, Change& change);
  void AuditJobs(const streams::Queue& queue, std::uint32_t partition, Change& change);
  void AuditRecords(streams::PartitionKey key, Change& change);
  [[nodiscard]] bool ExplainDeletion(streams::PartitionKey key, const Record& record,
                                     Change& change);
  [[nodiscard]] bool WasOverLimit(streams::Id stream, const Record& record) const;
  [[nodiscard]] bool WasFinished(const streams::Queue& queue, std::uint32_t partition,
                                 std::uint64_t offset) const;
  [[nodiscard]] bool WasRequested(streams::PartitionKey queue, const Record& letter,
                                  bool deletes) const;
  void Report(std::string kind, streams::PartitionKey key, const std::string& text);

  const streams::Definitions definitions_;
  StreamHistory history_;
  std::map<std::uint32_t, raft::LogIndex> audited_;  // by shard
  std::map<streams::PartitionKey, Partition> partitions_;
  std::map<streams::PartitionKey, Jobs> jobs_;
  std::vector<streams::call::Retry> retries_;
  std::vector<mqtt::Verdict> verdicts_;
  mqtt::RetentionTallies tallies_;
};

}  // namespace tern::sim::cluster
