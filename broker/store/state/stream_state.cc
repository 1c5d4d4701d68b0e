#include "broker/store/state/stream_state.h"

#include <algorithm>

#include "broker/store/state/shard_time.h"

namespace tern::replica {

std::vector<streams::Job> QueuePosition::ListJobs() const {
  std::vector<streams::Job> list;
  list.reserve(jobs.size());
  for (const auto& [offset, failures] : jobs) list.push_back({offset, failures});
  return list;
}

bool StreamState::Append(const AppendEntry& entry, const mqtt::MessageView& message,
                         std::uint64_t shard_ms, std::uint64_t message_ms) {
  streams::Record record{{.time_us = entry.time_us, .shard_ms = shard_ms},
                         message,
                         SecondsAfter(message_ms, message.expiry_s, mqtt::kNoExpiry)};
  if (entry.cause != AppendEntry::Cause::kPublish) {
    if (!TakeMoved(entry)) return false;
    record.only_for = entry.only_for;
    record.reason = entry.reason;
    record.original_time_us = entry.original_time_us;
  }
  for (const streams::PartitionKey key : entry.targets) {
    dirty_bytes_ += logs_[key].Append(record, scratch_);
  }
  return true;
}

// Removes the record from where it comes from. False if that has happened before.
bool StreamState::TakeMoved(const AppendEntry& entry) {
  const streams::PartitionKey from{entry.moved_from, entry.targets.front().partition};
  if (entry.cause == AppendEntry::Cause::kImport) {
    if (entry.time_us <= GetLog(entry.targets.front()).head().imported_us) return false;
    logs_[entry.targets.front()].SetImportedTime(entry.time_us);
    return true;
  }
  if (entry.cause == AppendEntry::Cause::kRetry) {
    if (GetLog(from).first().offset + 1 != entry.moved_end.offset) return false;
    Apply(TrimStreamEntry{from, entry.moved_end});
    return true;
  }
  const auto queue = queues_.find(from);
  if (queue == queues_.end()) return false;
  if (entry.cause == AppendEntry::Cause::kSinkDeadLetter) {
    streams::SinkPosition& sink = queue->second.sink;
    if (entry.generation != sink.generation || entry.moved_end.offset <= sink.buried_offset)
      return false;
    sink.buried_offset = entry.moved_end.offset;
  } else if (queue->second.jobs.erase(entry.moved_end.offset - 1) == 0) {
    return false;
  }
  ++queue->second.dead_letters;
  queue->second.is_dirty = true;
  return true;
}

void StreamState::Apply(const TrimStreamEntry& entry) {
  const std::uint64_t first = entry.first.offset;
  const auto log = logs_.find(entry.key);
  if (log == logs_.end() || first < log->second.first().offset ||
      first > log->second.end().offset) {
    return;
  }
  dirty_bytes_ -= log->second.Trim(entry.first);
  if (entry.is_purge) log->second.SetImportedTime(0);
  for (auto& [key, queue] : queues_) {
    if (streams::PartitionKey{queue.stream, key.partition} != entry.key) continue;
    if (queue.GetOldestNeeded() >= first) continue;
    const std::size_t jobs = queue.jobs.size();
    queue.jobs.erase(queue.jobs.begin(), queue.jobs.lower_bound(first));
    const std::uint64_t skipped = first - std::min(first, queue.next_offset);
    queue.next_offset += skipped;
    if (!entry.is_purge) queue.lost += jobs - queue.jobs.size() + skipped;
    queue.is_dirty = true;
  }
}

void StreamState::Apply(const DropStreamEntry& entry) {
  for (auto log = logs_.lower_bound({entry.id}); log != logs_.end() && log->first.id == entry.id;) {
    dirty_bytes_ -= log->second.Trim(log->second.end());
    log = logs_.erase(log);
  }
  std::erase_if(queues_, [&entry](const auto& queue) { return queue.first.id == entry.id; });
  dropped_.push_back(entry.id);
}

void StreamState::Apply(const StartQueueEntry& entry) {
  const StreamLog& log = GetLog({entry.stream, entry.key.partition});
  QueuePosition& queue = queues_[entry.key];
  queue.stream = entry.stream;
  const std::uint64_t start = std::clamp(entry.next_offset, log.first().offset, log.end().offset);
  queue.sink = {queue.sink.generation + 1, start, start, log.end().offset};
  queue.next_offset = start;
  queue.jobs.clear();
  for (const streams::Job& job : entry.jobs) {
    if (job.offset >= log.first().offset && job.offset < queue.next_offset) {
      queue.jobs[job.offset] = job.failures;
    }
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
  for (const std::uint64_t offset : entry.finished) queue.finished += queue.jobs.erase(offset);
  queue.is_dirty = true;
}

void StreamState::Apply(const AdvanceSinkEntry& entry) {
  const auto found = queues_.find(entry.key);
  if (found == queues_.end() || found->second.sink.generation != entry.generation) return;
  QueuePosition& queue = found->second;
  const StreamLog& log = GetLog({queue.stream, entry.key.partition});
  const std::uint64_t next = std::clamp(entry.next_offset, log.first().offset, log.end().offset);
  // The target is refilled, and may reject other records this time.
  if (next < queue.next_offset) {
    queue.sink = {entry.generation, queue.sink.start_offset, next, log.end().offset};
  }
  queue.next_offset = next;
  queue.finished += entry.written;
  queue.is_dirty = true;
}

void StreamState::Apply(const PositionsEntry& entry) {
  readers_[{entry.session, std::string(entry.subscription)}] = {entry.times_us};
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
  return found == readers_.end() ? std::vector<std::uint64_t>() : found->second.times_us;
}

}  // namespace tern::replica
