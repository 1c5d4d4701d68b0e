#include "broker/store/leader/stream_trimmer.h"

#include <algorithm>

#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Between two trims of a partition that is within its size.
constexpr std::int64_t kStreamTrimIntervalMs = 1000;
constexpr std::int64_t kStreamWarningIntervalMs = 60'000;
constexpr std::uint64_t kTimeEntryMsMin = 60'000;
constexpr std::uint64_t kTimeEntryMsMax = 3'600'000;

}  // namespace

std::int64_t StreamTrimmer::Run(std::uint64_t shard_ms) {
  const streams::Catalog& catalog = *context_.node.catalog;
  deadline_ms_ = INT64_MAX;
  full_.clear();
  for (const auto& [key, log] : context_.state->streams().logs()) {
    if (const streams::Stream* const stream = catalog.FindStream(key.id)) {
      Check(*stream, key, log, shard_ms);
    } else {
      MaybeDrop(key.id);
    }
  }
  for (const auto& [key, queue] : context_.state->streams().queues()) {
    if (catalog.FindQueue(key.id) == nullptr) MaybeDrop(key.id);
  }
  return deadline_ms_;
}

void StreamTrimmer::Clear() {
  partitions_.clear();
  dropping_.clear();
  full_.clear();
}

void StreamTrimmer::MaybeDrop(streams::Id id) {
  // Another node may have a newer catalog.
  if (id > context_.node.catalog->definitions().last_id || !dropping_.insert(id).second) return;
  proposals_.Add(DropStreamEntry{id}, BarrierProposal{[this, id] {
                   dropping_.erase(id);
                   std::erase_if(partitions_,
                                 [id](const auto& each) { return each.first.id == id; });
                 }});
}

void StreamTrimmer::Check(const streams::Stream& stream, streams::PartitionKey key,
                          const StreamLog& log, std::uint64_t shard_ms) {
  const streams::Position& first = log.first();
  if (first.offset == log.end().offset) return;
  Partition& partition = partitions_[key];
  const std::uint64_t bytes_max = stream.retention.max_bytes / stream.partitions;
  const std::uint64_t needed = GetOldestNeeded(key);
  const bool is_over = log.end().bytes - first.bytes > bytes_max;
  const bool has_finished = needed != streams::kNever && needed > first.offset;
  if (is_over && stream.refuses_when_full && (!has_finished || partition.is_pinned)) {
    full_.push_back(key);
    Warn(partition,
         "a stream is full and refuses publishes; check its queues and sinks, or raise its "
         "max_bytes",
         stream, key);
  }
  if (partition.is_trimming) return;

  if (stream.role == streams::Stream::Role::kOfQueue && has_finished &&
      (is_over || HasPassed(partition.next_trim_ms))) {
    return Trim(key, {.offset = needed}, needed, bytes_max);
  }
  // Readers get the newest record even if it exceeds the limit alone.
  const std::uint64_t kept = stream.refuses_when_full ? needed : log.end().offset - 1;
  if (is_over && kept != streams::kNever && kept > first.offset) {
    if (needed <= first.offset) {
      Warn(partition,
           "a full stream drops messages that a queue or sink needs; check them, or raise its "
           "max_bytes",
           stream, key);
    } else if (stream.role == streams::Stream::Role::kDeadLetters) {
      Warn(partition,
           "the oldest dead letters are deleted; retry or purge them, or raise "
           "dead_letters.max_bytes",
           stream, key);
    } else if (log.end().bytes - first.bytes > 2 * bytes_max) {
      Warn(partition,
           "a large message or burst replaces a partition's whole history; raise max_bytes", stream,
           key);
    }
    return Trim(key, {.bytes = log.end().bytes - bytes_max / 16 * 15}, kept, bytes_max);
  }
  partition.is_pinned = is_over;

  const std::uint64_t max_age_ms = stream.retention.max_age_ms;
  if (max_age_ms == streams::kNever) return;
  MaybeLogTime(max_age_ms);
  const std::uint64_t age_ms = shard_ms - std::min(shard_ms, first.shard_ms);
  const auto left_ms = static_cast<std::int64_t>(
      std::min(max_age_ms - std::min(max_age_ms, age_ms), kTimeEntryMsMax));
  if (needed > first.offset &&
      HasPassed(std::max(context_.now_ms + left_ms, partition.next_trim_ms))) {
    Trim(key, {.shard_ms = shard_ms - max_age_ms + 1}, needed, bytes_max);
  }
}

std::uint64_t StreamTrimmer::GetOldestNeeded(streams::PartitionKey key) const {
  std::uint64_t needed = streams::kNever;
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    const QueuePosition* const queue = context_.state->streams().FindQueue({id, key.partition});
    needed = std::min(needed, queue == nullptr ? 0 : queue->GetOldestNeeded());
  }
  return needed;
}

void StreamTrimmer::Trim(streams::PartitionKey key, const streams::Position& bound,
                         std::uint64_t kept_offset, std::uint64_t bytes_max) {
  partitions_[key].is_trimming = true;
  partitions_[key].next_trim_ms = context_.now_ms + kStreamTrimIntervalMs;
  const auto propose = [this, key, kept_offset, bytes_max](const StreamScan& scan) {
    const std::uint64_t end_bytes = context_.state->streams().GetLog(key).end().bytes;
    partitions_[key].is_pinned =
        scan.next().offset >= kept_offset && end_bytes - scan.next().bytes > bytes_max;
    proposals_.Add(TrimStreamEntry{key, scan.next()},
                   BarrierProposal{[this, key] { partitions_[key].is_trimming = false; }});
  };
  pager_.Read({.key = key, .from = bound, .before_offset = kept_offset, .records_max = 0}, propose);
}

// Shard time advances only through entries, so a restart would take an idle stream's age back.
void StreamTrimmer::MaybeLogTime(std::uint64_t max_age_ms) {
  const std::uint64_t interval_ms = std::clamp(max_age_ms / 100, kTimeEntryMsMin, kTimeEntryMsMax);
  if (!HasPassed(logged_time_ms_ + static_cast<std::int64_t>(interval_ms))) return;
  logged_time_ms_ = context_.now_ms;
  proposals_.Add(PassTimeEntry{}, OtherProposal{}, Proposals::Urgency::kLazy);
}

void StreamTrimmer::Warn(Partition& partition, const char* text, const streams::Stream& stream,
                         streams::PartitionKey key) const {
  if (context_.now_ms < partition.next_warning_ms) return;
  partition.next_warning_ms = context_.now_ms + kStreamWarningIntervalMs;
  log::Warn(text, {{"stream", stream.name}, {"partition", key.partition}});
}

bool StreamTrimmer::HasPassed(std::int64_t time_ms) {
  if (time_ms > context_.now_ms) deadline_ms_ = std::min(deadline_ms_, time_ms);
  return time_ms <= context_.now_ms;
}

}  // namespace tern::replica
