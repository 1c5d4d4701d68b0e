#include "tests/sim/cluster/stream_auditor.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/store/state/batch.h"
#include "broker/store/state/entry.h"
#include "storage/base/check.h"
#include "tests/sim/mqtt/client.h"
#include "tests/sim/mqtt/virtual_time.h"

namespace tern::sim::cluster {
namespace {

std::string DescribeRecord(const StreamAuditor::Record& record) {
  return "offset " + std::to_string(record.position.offset) + ", " + record.message.Text();
}

}  // namespace

void StreamAuditor::Audit(std::uint32_t shard, const raft::Entry& command,
                          const replica::Shard& state) {
  if (command.index <= audited_[shard]) return;
  audited_[shard] = command.index;
  Change change = ReadChange(command, state);
  std::vector<streams::PartitionKey> keys;
  for (const auto& [key, log] : state.streams().logs()) {
    if (definitions_.streams.contains(key.id)) keys.push_back(key);
  }
  for (const streams::PartitionKey key : keys) AddRecords(key, change);
  for (const auto& [key, position] : state.streams().queues()) {
    const auto queue = definitions_.queues.find(key.id);
    if (queue != definitions_.queues.end()) AuditJobs(queue->second, key.partition, change);
  }
  for (const streams::PartitionKey key : keys) AuditRecords(key, change);
  for (const auto& [key, origin] : change.buried) Report("dead twice", key, "no job has ended");
  for (const auto& [key, origin] : change.retried) {
    Report("retried twice", key, "no dead letter is gone");
  }
}

StreamAuditor::Change StreamAuditor::ReadChange(const raft::Entry& command,
                                                const replica::Shard& state) {
  Change change{.state = &state, .keeps_true_time = state.streams().is_upgraded()};
  const replica::BatchReader batch(command.data.bytes());
  for (std::size_t i = 0; i < batch.size(); ++i) {
    replica::ShardEntry entry;
    const Status decoded = replica::DecodeEntry(batch[i], entry);
    TERN_CHECK(decoded.ok(), "an applied entry is valid");
    if (const auto* const append = std::get_if<replica::AppendEntry>(&entry.fields)) {
      change.append_times_us.push_back(append->time_us);
    } else if (const auto* const trim = std::get_if<replica::TrimStreamEntry>(&entry.fields)) {
      if (trim->is_purge) change.purged_before[trim->key] = trim->first.offset;
    } else if (const auto* const start = std::get_if<replica::StartQueueEntry>(&entry.fields)) {
      if (start->next_offset == streams::kNever) change.purged_queues.insert(start->key);
    } else if (std::holds_alternative<replica::UpgradeStreamsEntry>(entry.fields)) {
      change.keeps_true_time = false;
    }
  }
  return change;
}

void StreamAuditor::AddRecords(streams::PartitionKey key, Change& change) {
  Partition& partition = partitions_[key];
  const replica::StreamLog& log = change.state->streams().GetLog(key);
  if (partition.records.size() == log.end().offset) return;
  replica::StreamScan scan(
      {.key = key, .from = {partition.records.size()}, .includes_hidden = true}, {}, 0);
  const std::uint64_t stored_end = log.Scan(scan);
  TERN_CHECK(stored_end == 0, "the records of the last command are in memory");
  streams::Record read;
  for (auto rest = scan.records(); streams::TakeRecord(rest, read);) {
    TERN_CHECK(read.position.offset == partition.records.size(), "offsets have no gaps");
    const Record& record = partition.records.emplace_back(
        Record{mqtt::MessageOf(read.message.topic, read.message.payload).value_or(mqtt::Message{}),
               read.position, read.encoded.size(), read.GetTimeUs(),
               read.original_time_us != 0 ? read.original_time_us : read.position.time_us,
               read.only_for, std::string(read.reason)});
    partition.stored.insert(record.position.offset);
    const auto is_its_time = [&record](std::uint64_t time_us) {
      return record.time_us >= time_us && record.time_us <= time_us + streams::kClockSkewUs;
    };
    if (change.keeps_true_time && std::ranges::none_of(change.append_times_us, is_its_time)) {
      Report("wrong time", key, DescribeRecord(record));
    }
    if (read.details.lead_us != 0) ++tallies_.behind_clock;
    for (const auto& [id, queue] : definitions_.queues) {
      const streams::PartitionKey queue_key{id, key.partition};
      if (queue.dead_letters() == key.id) change.buried.emplace(queue_key, record.origin);
      if (record.only_for == id) change.retried.emplace(queue_key, record.origin);
      if (queue.stream == key.id && (record.only_for == 0 || record.only_for == id) &&
          mqtt::Matches(queue.filter, record.message.topic)) {
        jobs_[queue_key].open.insert(record.position.offset);
      }
    }
  }
}

void StreamAuditor::AuditJobs(const streams::Queue& queue, std::uint32_t partition,
                              Change& change) {
  const streams::PartitionKey key{queue.id, partition};
  const streams::PartitionKey log_key{queue.stream, partition};
  const replica::QueuePosition& position = *change.state->streams().FindQueue(key);
  const replica::StreamLog& log = change.state->streams().GetLog(log_key);
  const bool refuses = definitions_.streams.at(queue.stream).refuses_when_full;
  Jobs& jobs = jobs_[key];
  // The shard also counts records that it has not matched against the filter yet.
  std::uint64_t counted = position.lost - std::exchange(jobs.lost, position.lost);
  if (refuses && counted != 0) Report("job lost", key, "its stream refuses publishes instead");
  for (const std::uint64_t offset : std::set(jobs.open)) {
    const Record& record = partitions_[log_key].records[offset];
    if (offset >= position.next_offset || position.jobs.contains(offset)) {
      if (offset >= log.first().offset || log.kept().contains(offset)) continue;
      Report("job without record", key, DescribeRecord(record));
    }
    jobs.open.erase(offset);
    if (change.buried.extract({key, record.origin}) || WasFinished(queue, partition, offset)) {
      continue;
    }
    if (offset < change.purged_before[log_key] || change.purged_queues.contains(key)) {
      ++tallies_.purged;
    } else if (counted != 0 && WasOverLimit(queue.stream, record)) {
      --counted;
      ++tallies_.lost;
    } else {
      Report("job lost", key, DescribeRecord(record));
    }
  }
}

void StreamAuditor::AuditRecords(streams::PartitionKey key, Change& change) {
  Partition& partition = partitions_[key];
  const replica::StreamLog& log = change.state->streams().GetLog(key);
  for (const std::uint64_t offset : std::set(partition.stored)) {
    Record& record = partition.records[offset];
    const bool is_hidden = offset < log.first().offset || log.IsRemoved(offset);
    const bool is_kept = log.kept().contains(offset);
    if (is_hidden && record.hidden_at == UINT64_MAX) {
      record.hidden_at = mqtt::VirtualTime();
      if (is_kept) ++tallies_.kept;
      if (!ExplainDeletion(key, record, change)) {
        Report("deleted without cause", key, DescribeRecord(record));
      }
    }
    if (is_hidden && !is_kept) partition.stored.erase(offset);
    const std::uint64_t bytes = log.end().bytes - record.position.bytes + log.kept_bytes();
    record.peak_bytes = std::max(record.peak_bytes, std::min(bytes, log.GetBytes()));
  }
}

bool StreamAuditor::ExplainDeletion(streams::PartitionKey key, const Record& record,
                                    Change& change) {
  const streams::Stream& stream = definitions_.streams.at(key.id);
  // It has no readers, and AuditJobs() accounts for its jobs.
  if (stream.role == streams::Stream::Role::kOfQueue) return true;
  if (stream.role == streams::Stream::Role::kDeadLetters) {
    const streams::PartitionKey queue{key.id - 1, key.partition};
    if (change.retried.extract({queue, record.origin})) {
      ++tallies_.retried;
      return WasRequested(queue, record, /*deletes=*/false);
    }
    if (WasRequested(queue, record, /*deletes=*/true)) {
      ++tallies_.removed;
      return true;
    }
  }
  if (record.position.offset < change.purged_before[key] || WasOverLimit(key.id, record)) {
    return true;
  }
  const replica::Shard& state = *change.state;
  ++tallies_.aged;
  return state.streams().GetAgeClock(state.now_ms(), state.message_ms()) -
             record.position.shard_ms >=
         stream.retention.max_age_ms;
}

// A full partition is trimmed to 15/16 of its share.
bool StreamAuditor::WasOverLimit(streams::Id stream, const Record& record) const {
  const streams::Stream& defined = definitions_.streams.at(stream);
  return record.peak_bytes > defined.retention.max_bytes / defined.partitions / 16 * 15;
}

bool StreamAuditor::WasFinished(const streams::Queue& queue, std::uint32_t partition,
                                std::uint64_t offset) const {
  return std::any_of(history_.deliveries.rbegin(), history_.deliveries.rend(),
                     [&](const StreamDelivery& delivery) {
                       return delivery.offset == offset && delivery.partition == partition &&
                              delivery.answer == StreamDelivery::Answer::kFinished &&
                              delivery.connection->options.source == queue.name;
                     });
}

bool StreamAuditor::WasRequested(streams::PartitionKey queue, const Record& letter,
                                 bool deletes) const {
  return std::ranges::any_of(retries_, [&](const streams::call::Retry& retry) {
    return retry.key == queue && retry.deletes == deletes &&
           letter.position.offset >= retry.from_offset &&
           letter.position.offset < retry.before_offset &&
           (retry.filter.empty() || mqtt::Matches(retry.filter, letter.message.topic)) &&
           (retry.reason.empty() || retry.reason == letter.reason);
  });
}

const StreamAuditor::Partition& StreamAuditor::GetPartition(streams::PartitionKey key) const {
  static const Partition kEmptyPartition;
  const auto found = partitions_.find(key);
  return found == partitions_.end() ? kEmptyPartition : found->second;
}

std::uint64_t StreamAuditor::CountUnfinishedBytes(streams::PartitionKey key) const {
  std::set<std::uint64_t> offsets;
  for (const auto& [queue, jobs] : jobs_) {
    if (definitions_.queues.at(queue.id).stream != key.id) continue;
    if (queue.partition == key.partition) offsets.insert(jobs.open.begin(), jobs.open.end());
  }
  std::uint64_t bytes = 0;
  for (const std::uint64_t offset : offsets) bytes += GetPartition(key).records[offset].bytes;
  return bytes;
}

void StreamAuditor::Report(std::string kind, streams::PartitionKey key, const std::string& text) {
  const auto queue = definitions_.queues.find(key.id);
  const std::string& name = queue != definitions_.queues.end()
                                ? queue->second.name
                                : definitions_.streams.at(key.id).name;
  verdicts_.push_back({"G11", std::move(kind),
                       name + ":" + std::to_string(key.partition) + " at " +
                           std::to_string(mqtt::VirtualTime() / kMillisecond) + " ms: " + text});
}

}  // namespace tern::sim::cluster
