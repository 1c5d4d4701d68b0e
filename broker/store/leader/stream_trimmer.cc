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
constexpr std::uint64_t kLargeRecordBytesMin = 4096;
constexpr std::size_t kKeptJobsPerPage = 512;
// A sink's own stream keeps written records this long, in at most half of its room.
constexpr std::uint64_t kWrittenAgeMsMax = 86'400'000;

}  // namespace

std::int64_t StreamTrimmer::Run(std::uint64_t shard_ms) {
  const streams::Catalog& catalog = *context_.node.catalog;
  deadline_ms_ = INT64_MAX;
  full_.clear();
  for (const auto& [key, log] : context_.state->streams().logs()) {
    if (const streams::Stream* const stream = catalog.FindStream(key.id)) {
      Check(*stream, key, log,
            context_.state->streams().GetAgeClock(shard_ms, context_.message_ms));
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
                          const StreamLog& log, std::uint64_t age_clock_ms) {
  const streams::Position& first = log.first();
  if (log.GetBytes() == 0) return;
  Partition& partition = partitions_[key];
  const std::uint64_t share = stream.retention.max_bytes / stream.partitions;
  // One large record does not count, or it would displace all others.
  const std::uint64_t largest = log.head().largest_bytes;
  partition.limit_bytes =
      share + std::max(largest > std::max(share / 8, kLargeRecordBytesMin) ? largest : 0,
                       shares_.GetExcessBytes(key));
  const bool is_over = log.GetBytes() > partition.limit_bytes;
  partition.is_pinned = partition.is_pinned && is_over;
  const Needs needs = GetNeeds(key);
  const bool is_first_finished = needs.oldest != streams::kNever && needs.oldest > first.offset;
  // Keeping a job copies it, so a few gaps between jobs in flight are left to close by themselves.
  const bool has_many_gaps = needs.gaps > (log.end().offset - first.offset) / 16;
  const bool expects_room = (is_first_finished && !partition.is_pinned) ||
                            (has_many_gaps && log.GetBytes() <= partition.limit_bytes + share / 4);
  if (is_over && stream.refuses_when_full && !expects_room) {
    full_.push_back(key);
    Warn(
        "a stream is full and refuses publishes; check its queues and sinks, or raise its "
        "max_bytes",
        stream, key);
  }
  if (partition.is_trimming) return;
  if (stream.role == streams::Stream::Role::kDeadLetters && log.IsRemoved(first.offset)) {
    return Trim(key, {.offset = log.SkipRemoved()}, streams::kNever);
  }

  // Finished records go while the partition is larger than `spared_bytes`.
  const bool is_owned = stream.role == streams::Stream::Role::kOfQueue;
  const bool keeps_written = is_owned && KeepsWritten(key);
  const std::uint64_t target_bytes = partition.limit_bytes - share + share / 16 * 15;
  std::uint64_t spared_bytes = stream.refuses_when_full ? partition.limit_bytes : streams::kNever;
  streams::Position bound{.bytes = first.bytes + log.GetBytes() - target_bytes};
  if (keeps_written) {
    spared_bytes = share / 2;
    bound = {.bytes = log.end().bytes - share / 16 * 7};
  } else if (is_owned) {
    spared_bytes = is_first_finished ? 0 : share / 2;
    bound = {.offset = needs.next_offset};
  }
  const bool is_urgent = is_over && (is_first_finished || has_many_gaps);
  if (log.GetBytes() > spared_bytes && (is_first_finished || needs.gaps != 0) &&
      (is_urgent || HasPassed(partition.next_trim_ms))) {
    return TrimFinished(key, bound, needs);
  }
  // Readers get the newest record even if it exceeds the limit alone.
  if (is_over && !stream.refuses_when_full && log.GetOldestOffset() + 1 < log.end().offset) {
    return DropOldest(stream, key, needs, target_bytes);
  }
  partition.is_pinned = is_over;

  const std::uint64_t max_age_ms = keeps_written ? kWrittenAgeMsMax : stream.retention.max_age_ms;
  if (max_age_ms == streams::kNever || first.offset == log.end().offset) return;
  MaybeLogTime(max_age_ms);
  const std::uint64_t age_ms = age_clock_ms - std::min(age_clock_ms, first.shard_ms);
  const auto left_ms = static_cast<std::int64_t>(
      std::min(max_age_ms - std::min(max_age_ms, age_ms), kTimeEntryMsMax));
  if ((needs.oldest > first.offset || needs.gaps != 0) &&
      HasPassed(std::max(context_.now_ms + left_ms, partition.next_trim_ms))) {
    TrimFinished(key, {.shard_ms = age_clock_ms - max_age_ms + 1}, needs);
  }
}

// Only a target that keeps a cursor can be refilled.
bool StreamTrimmer::KeepsWritten(streams::PartitionKey key) const {
  const QueuePosition* const owner = context_.state->streams().FindQueue(key);
  return owner != nullptr && owner->sink.history.cursor.generation != 0 &&
         !context_.node.is_disk_full;
}

void StreamTrimmer::CountDeletedDeadLetters(streams::PartitionKey key, std::uint64_t first_offset) {
  const streams::Queue* const owner = context_.node.catalog->FindQueue(key.id - 1);
  if (owner == nullptr || !owner->is_sink || !context_.state->streams().is_upgraded()) return;
  const StreamLog& log = context_.state->streams().GetLog(key);
  NoteSinkEntry entry{{owner->id, key.partition}};
  for (std::uint64_t offset = log.first().offset; offset < first_offset; ++offset) {
    if (!log.IsRemoved(offset)) ++entry.lost;
  }
  proposals_.Add(entry, OtherProposal{});
}

StreamTrimmer::Needs StreamTrimmer::GetNeeds(streams::PartitionKey key) const {
  const StreamState& state = context_.state->streams();
  const StreamLog& log = state.GetLog(key);
  Needs needs;
  std::uint64_t jobs = 0;
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    const QueuePosition* const queue = state.FindQueue({id, key.partition});
    if (queue == nullptr) return {0, 0};
    needs.oldest = std::min(needs.oldest, queue->GetOldestNeeded(log.first().offset));
    needs.next_offset = std::min(needs.next_offset, queue->next_offset);
    jobs += queue->jobs.size();
  }
  if (state.is_upgraded() && needs.next_offset != streams::kNever) {
    const std::uint64_t passed = needs.next_offset - log.first().offset + log.kept().size();
    needs.gaps = passed - std::min(passed, jobs);
  }
  return needs;
}

void StreamTrimmer::DropOldest(const streams::Stream& stream, streams::PartitionKey key,
                               const Needs& needs, std::uint64_t target_bytes) {
  const StreamLog& log = context_.state->streams().GetLog(key);
  if (needs.oldest <= log.first().offset || !log.kept().empty()) {
    Warn(
        "a full stream drops messages that a queue or sink needs; check them, or raise its "
        "max_bytes",
        stream, key);
  } else if (stream.role == streams::Stream::Role::kDeadLetters) {
    Warn(
        "the oldest dead letters are deleted; retry or purge them, or raise "
        "dead_letters.max_bytes",
        stream, key);
  } else if (log.GetBytes() > 2 * partitions_[key].limit_bytes) {
    Warn("a burst replaces a partition's whole history; raise max_bytes", stream, key);
  }
  if (log.kept().empty()) {
    return Trim(key, {.bytes = log.end().bytes - target_bytes}, log.end().offset - 1,
                /*drops_dead_letters=*/stream.role == streams::Stream::Role::kDeadLetters);
  }
  RemoveRecordsEntry entry{key};
  std::uint64_t left_bytes = log.GetBytes();
  for (auto kept = log.kept().begin(); kept != log.kept().end() && left_bytes > target_bytes &&
                                       entry.offsets.size() < kItemsPerEntryMax;
       ++kept) {
    entry.offsets.push_back(kept->first);
    left_bytes -= kept->second;
  }
  proposals_.Add(entry, BarrierProposal{BeginTrim(key)});
}

void StreamTrimmer::TrimFinished(streams::PartitionKey key, const streams::Position& bound,
                                 const Needs& needs) {
  if (needs.oldest == context_.state->streams().GetLog(key).first().offset) {
    return KeepJobs(key, bound, needs.next_offset);
  }
  Trim(key, bound, needs.oldest);
}

void StreamTrimmer::Trim(streams::PartitionKey key, streams::Position bound,
                         std::uint64_t before_offset, bool drops_dead_letters) {
  bound.offset = std::min(bound.offset, before_offset);
  pager_.Read({.key = key, .from = bound, .before_offset = before_offset, .records_max = 0},
              [this, key, before_offset, drops_dead_letters,
               end_trim = BeginTrim(key)](const StreamScan& scan) {
                const StreamLog& log = context_.state->streams().GetLog(key);
                const std::uint64_t left_bytes =
                    log.end().bytes - scan.next().bytes + log.kept_bytes();
                partitions_[key].is_pinned = scan.next().offset >= before_offset &&
                                             left_bytes > partitions_[key].limit_bytes;
                if (drops_dead_letters) CountDeletedDeadLetters(key, scan.next().offset);
                proposals_.Add(TrimStreamEntry{key, scan.next()}, BarrierProposal{end_trim});
              });
}

void StreamTrimmer::KeepJobs(streams::PartitionKey key, const streams::Position& bound,
                             std::uint64_t next_offset) {
  const StreamState& state = context_.state->streams();
  std::set<std::uint64_t> jobs;
  for (const streams::Id id : context_.node.catalog->ListConsumers(key.id)) {
    const auto& open = state.FindQueue({id, key.partition})->jobs;
    auto job = open.lower_bound(state.GetLog(key).first().offset);
    for (std::size_t left = kKeptJobsPerPage; left > 0 && job != open.end(); --left, ++job) {
      if (job->first < next_offset) jobs.insert(job->first);
    }
  }
  std::vector<std::uint64_t> offsets(jobs.begin(), jobs.end());
  offsets.resize(std::min(offsets.size(), kKeptJobsPerPage));
  // The jobs after the last gap hold nothing back.
  while (offsets.size() > 1 && offsets.back() == --next_offset) offsets.pop_back();
  const auto keep = [this, key, bound, end_trim = BeginTrim(key)](const StreamScan& scan) {
    streams::Record record;
    for (auto rest = scan.records(); streams::TakeRecord(rest, record);) {
      if (record.position.Reaches(bound) || record.encoded.size() > kBodyBytesMax) break;
      appender_.Keep(record, key);
    }
    appender_.Await(end_trim);
  };
  pager_.ReadToCopy({.key = key, .includes_hidden = true}, keep, std::move(offsets));
}

std::function<void()> StreamTrimmer::BeginTrim(streams::PartitionKey key) {
  partitions_[key].is_trimming = true;
  partitions_[key].next_trim_ms = context_.now_ms + kStreamTrimIntervalMs;
  return [this, key] { partitions_[key].is_trimming = false; };
}

// Shard time advances only through entries, so without a wall clock a restart would take an idle
// stream's age back.
void StreamTrimmer::MaybeLogTime(std::uint64_t max_age_ms) {
  const std::uint64_t interval_ms = std::clamp(max_age_ms / 100, kTimeEntryMsMin, kTimeEntryMsMax);
  if (!HasPassed(logged_time_ms_ + static_cast<std::int64_t>(interval_ms))) return;
  logged_time_ms_ = context_.now_ms;
  proposals_.Add(PassTimeEntry{}, OtherProposal{}, Proposals::Urgency::kLazy);
}

void StreamTrimmer::Warn(const char* text, const streams::Stream& stream,
                         streams::PartitionKey key) {
  Partition& partition = partitions_[key];
  if (context_.now_ms < partition.next_warning_ms) return;
  partition.next_warning_ms = context_.now_ms + kStreamWarningIntervalMs;
  log::Warn(text, {{"stream", stream.name}, {"partition", key.partition}});
}

bool StreamTrimmer::HasPassed(std::int64_t time_ms) {
  if (time_ms > context_.now_ms) deadline_ms_ = std::min(deadline_ms_, time_ms);
  return time_ms <= context_.now_ms;
}

}  // namespace tern::replica
