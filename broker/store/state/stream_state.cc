#include "broker/store/state/stream_state.h"

#include <algorithm>
#include <utility>

#include "broker/store/state/shard_time.h"

namespace tern::replica {

namespace {

bool ReadsPartition(const auto& queue, streams::PartitionKey key) {
  return streams::PartitionKey{queue.second.stream, queue.first.partition} == key;
}

}  // namespace

std::vector<streams::Job> QueuePosition::ListJobs() const {
  std::vector<streams::Job> list;
  list.reserve(jobs.size());
  for (const auto& [offset, failures] : jobs) list.push_back({offset, failures});
  return list;
}

bool StreamState::Append(const AppendEntry& entry, const mqtt::MessageView& message,
                         std::uint64_t shard_ms, std::uint64_t message_ms) {
  streams::Record record{{.time_us = entry.time_us, .shard_ms = GetAgeClock(shard_ms, message_ms)},
                         message,
                         SecondsAfter(message_ms, message.expiry_s, mqtt::kNoExpiry)};
  if (entry.cause != AppendEntry::Cause::kPublish) {
    if (entry.cause == AppendEntry::Cause::kKeep)
      return Keep(entry.targets.front(), message.payload);
    if (!TakeMoved(entry)) return false;
    record.only_for = entry.only_for;
    record.reason = entry.reason;
    record.original_time_us = entry.original_time_us;
    record.details = entry.details;
  }
  const bool is_counted = tenancy::HasPrefix(message.topic) && is_upgraded();
  const auto tenant = is_counted ? tenancy::SplitTopic(message.topic).tenant : std::string_view();
  for (const streams::PartitionKey key : entry.targets) {
    StreamLog& log = EditLog(key);
    const streams::Position start = log.end();
    log.Append(record, is_upgraded(), entry.cause == AppendEntry::Cause::kImport, scratch_);
    if (tenant.empty()) continue;
    SpansByTenant& tenants = tenant_spans_[key];
    auto spans = tenants.find(tenant);
    if (spans == tenants.end()) spans = tenants.emplace(tenant, TenantSpans()).first;
    spans->second.Add(start.offset, log.end().bytes - start.bytes);
  }
  return true;
}

// Removes the record from where it comes from. False if that has happened before.
bool StreamState::TakeMoved(const AppendEntry& entry) {
  const streams::PartitionKey from{entry.moved_from, entry.targets.front().partition};
  if (entry.cause == AppendEntry::Cause::kImport) {
    if (entry.time_us <= GetLog(entry.targets.front()).head().imported_us) return false;
    EditLog(entry.targets.front()).SetImportedTime(entry.time_us);
    return true;
  }
  if (entry.cause == AppendEntry::Cause::kRetry) {
    const std::uint64_t offset = entry.moved_end.offset - 1;
    if (GetLog(from).first().offset != offset || GetLog(from).IsRemoved(offset)) {
      return is_upgraded() && logs_.contains(from) && EditLog(from).Remove(offset);
    }
    Apply(TrimStreamEntry{from, entry.moved_end});
    return true;
  }
  const auto queue = queues_.find(from);
  if (queue == queues_.end()) return false;
  if (entry.cause != AppendEntry::Cause::kDeadLetter) {
    if (!TakeSinkDeadLetter(entry, queue->second)) return false;
  } else if (queue->second.jobs.erase(entry.moved_end.offset - 1) == 0) {
    return false;
  }
  ++queue->second.dead_letters;
  queue->second.is_dirty = true;
  MaybeRelease({queue->second.stream, from.partition}, entry.moved_end.offset - 1);
  return true;
}

// Stale unless the record is a job, and all queues have finished everything else that it trims.
bool StreamState::Keep(streams::PartitionKey key, std::span<const std::uint8_t> bytes) {
  streams::Record record;
  if (!streams::TakeRecord(bytes, record)) return false;
  const std::uint64_t offset = record.position.offset;
  const std::uint64_t first = GetLog(key).first().offset;
  if (offset < first || offset >= GetLog(key).end().offset) return false;
  bool is_job = false;
  for (const auto& queue : queues_) {
    if (!ReadsPartition(queue, key)) continue;
    if (queue.second.next_offset <= offset || queue.second.GetOldestNeeded(first) < offset) {
      return false;
    }
    is_job = is_job || queue.second.jobs.contains(offset);
  }
  if (is_job) EditLog(key).Keep(record);
  return is_job;
}

void StreamState::MaybeRelease(streams::PartitionKey key, std::uint64_t offset) {
  if (offset >= GetLog(key).first().offset) return;
  const bool is_job = std::ranges::any_of(queues_, [key, offset](const auto& queue) {
    return ReadsPartition(queue, key) && queue.second.jobs.contains(offset);
  });
  if (!is_job) EditLog(key).Remove(offset);
}

void StreamState::Apply(const RemoveRecordsEntry& entry) {
  if (!logs_.contains(entry.key)) return;
  for (const std::uint64_t offset : entry.offsets) EditLog(entry.key).Remove(offset);
  for (auto& queue : queues_) {
    if (!ReadsPartition(queue, entry.key)) continue;
    for (const std::uint64_t offset : entry.offsets)
      queue.second.lost += queue.second.jobs.erase(offset);
    queue.second.is_dirty = true;
  }
}

void StreamState::Apply(const TrimStreamEntry& entry) {
  const std::uint64_t first = entry.first.offset;
  const auto log = logs_.find(entry.key);
  if (log == logs_.end() || first < log->second.first().offset ||
      first > log->second.end().offset) {
    return;
  }
  const std::uint64_t from = entry.is_purge ? 0 : log->second.first().offset;
  log->second.Trim(entry.first);
  if (entry.is_purge) {
    log->second.SetImportedTime(0);
    log->second.RemoveAllKept();
  }
  for (auto& each : queues_) {
    QueuePosition& queue = each.second;
    if (!ReadsPartition(each, entry.key) || queue.GetOldestNeeded(from) >= first) continue;
    const std::size_t jobs = queue.jobs.size();
    queue.jobs.erase(queue.jobs.lower_bound(from), queue.jobs.lower_bound(first));
    const std::uint64_t skipped = first - std::min(first, queue.next_offset);
    queue.next_offset += skipped;
    if (!entry.is_purge) queue.lost += jobs - queue.jobs.size() + skipped;
    queue.is_dirty = true;
  }
}

void StreamState::Apply(const DropStreamEntry& entry) {
  for (auto log = logs_.lower_bound({entry.id}); log != logs_.end() && log->first.id == entry.id;) {
    log->second.Trim(log->second.end());
    log->second.RemoveAllKept();
    tenant_spans_.erase(log->first);
    log = logs_.erase(log);
  }
  for (auto next = queues_.lower_bound({entry.id});
       next != queues_.end() && next->first.id == entry.id;) {
    const auto queue = queues_.extract(next++);
    for (const auto& [offset, failures] : queue.mapped().jobs) {
      MaybeRelease({queue.mapped().stream, queue.key().partition}, offset);
    }
  }
  dropped_.push_back(entry.id);
}

void StreamState::Apply(const StartQueueEntry& entry) {
  const StreamLog& log = GetLog({entry.stream, entry.key.partition});
  QueuePosition& queue = queues_[entry.key];
  queue.stream = entry.stream;
  queue.next_offset = BeginGeneration(entry.key, queue, entry.next_offset, entry.generation_min);
  const auto previous = std::exchange(queue.jobs, {});
  for (const streams::Job& job : entry.jobs) {
    const bool exists = job.offset >= log.first().offset || log.kept().contains(job.offset);
    if (exists && job.offset < queue.next_offset) queue.jobs[job.offset] = job.failures;
  }
  for (const auto& [offset, failures] : previous) {
    MaybeRelease({entry.stream, entry.key.partition}, offset);
  }
  queue.is_dirty = true;
}

void StreamState::Apply(const SettleEntry& entry) {
  const auto found = queues_.find(entry.key);
  if (found == queues_.end()) return;
  QueuePosition& queue = found->second;
  for (const std::uint64_t offset : entry.opened) {
    if (offset >= queue.next_offset) queue.jobs.emplace_hint(queue.jobs.end(), offset, 0);
  }
  queue.next_offset = std::max(queue.next_offset, entry.next_offset);
  for (const streams::Job& failed : entry.failed) {
    const auto job = queue.jobs.find(failed.offset);
    if (job != queue.jobs.end()) job->second = failed.failures;
  }
  const streams::PartitionKey log_key{queue.stream, entry.key.partition};
  const bool has_kept = !GetLog(log_key).kept().empty();
  for (const std::uint64_t offset : entry.finished) {
    queue.finished += queue.jobs.erase(offset);
    if (has_kept) MaybeRelease(log_key, offset);
  }
  queue.is_dirty = true;
}

void StreamState::Apply(const PositionsEntry& entry) {
  readers_[{entry.session, std::string(entry.subscription)}] = {entry.position};
}

void StreamState::ErasePositions(SessionId session, std::string_view subscription) {
  if (readers_.empty()) return;
  auto reader = readers_.lower_bound({session, std::string(subscription)});
  while (reader != readers_.end() && reader->first.first == session &&
         (subscription.empty() || reader->first.second == subscription)) {
    young_.Delete(table::Table::kStreamHeads, MakeReaderRowKey(session, reader->first.second));
    reader = readers_.erase(reader);
  }
}

const StreamLog& StreamState::GetLog(streams::PartitionKey key) const {
  const auto found = logs_.find(key);
  return found == logs_.end() ? empty_log_ : found->second;
}

const QueuePosition* StreamState::FindQueue(streams::PartitionKey key) const {
  const auto found = queues_.find(key);
  return found == queues_.end() ? nullptr : &found->second;
}

std::vector<std::uint64_t> StreamState::FindPositions(SessionId session,
                                                      std::string_view subscription) const {
  const auto found = readers_.find({session, std::string(subscription)});
  return found == readers_.end() ? std::vector<std::uint64_t>() : found->second.position;
}

}  // namespace tern::replica
