// How a Writer reads its partitions, and logs its position in them.

#include <algorithm>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/sink/writer.h"

namespace tern::sink {
namespace {

constexpr std::size_t kSinkPartBytesMin = 4096;
constexpr std::uint32_t kSinkPageBytes = 512U << 10U;
constexpr std::uint32_t kNewestRecords = 16;

// Otherwise the records of the old stream or filter would go to the new target.
bool IsInEffect(const streams::Catalog& catalog, const streams::Queue& definition,
                const streams::QueueSpec& source) {
  return definition.is_sink && definition.filter == source.filter &&
         catalog.FindStream(definition.stream)->name ==
             (source.stream.empty() ? source.name : source.stream);
}

}  // namespace

void Writer::Assign(const streams::Catalog& catalog, const std::vector<bool>& led) {
  const streams::QueueSpec source = Qualify(settings().source);
  const streams::Queue* definition = catalog.FindQueue(source.name);
  if (definition != nullptr && !IsInEffect(catalog, *definition, source)) definition = nullptr;
  const auto leads = [&led](std::uint32_t shard) { return shard < led.size() && led[shard]; };
  const bool is_same = definition != nullptr && definition->id == definition_.id;
  for (auto next = partitions_.begin(); next != partitions_.end();) {
    const auto each = next++;
    if (is_same && leads(each->second.shard)) continue;
    CancelAll(each->second);
    batch_ = {};
    partitions_.erase(each);
  }
  if (definition == nullptr) return;

  const bool resumes = definition_.is_paused && !definition->is_paused;
  definition_ = *definition;
  const streams::Stream& stream = *catalog.FindStream(definition_.stream);
  stream_id_ = std::to_string(stream.uid);
  dead_letter_bytes_ =
      catalog.FindStream(definition_.dead_letters())->retention.max_bytes / stream.partitions;
  for (std::uint32_t number = 0; number < stream.partitions; ++number) {
    const std::uint32_t shard = stream.ShardOf(number, catalog.shards());
    if (!leads(shard)) continue;
    Partition& partition =
        partitions_.try_emplace(number, Partition{{number}, shard}).first->second;
    if (resumes) partition.retry_ms = 0;
  }
  // The table may have been altered during the pause.
  if (resumes) is_open_ = false;
}

void Writer::Call(const Partition& partition, std::uint64_t& id,
                  decltype(streams::Call::body) body) {
  id = next_call_id_++;
  environment_.call({id, partition.shard, std::move(body)});
}

void Writer::Cancel(const Partition& partition, std::uint64_t& id) {
  if (id != 0) environment_.call({std::exchange(id, 0), partition.shard, streams::call::Cancel()});
}

void Writer::CancelAll(Partition& partition) {
  for (std::uint64_t* const id :
       {&partition.follow_call, &partition.phase_call, &partition.read_call, &partition.bury_call,
        &partition.advance_call, &partition.end_call, &partition.newest_call}) {
    Cancel(partition, *id);
  }
}

void Writer::MakeCalls(Partition& partition) {
  if (partition.follow_call == 0) {
    const bool is_following = partition.phase == Phase::kFollowing;
    Call(partition, partition.follow_call,
         streams::call::FollowSink{MakeKey(partition),
                                   is_following ? 0 : partition.facts.status.sink.generation});
  }
  if (partition.advance_call == 0) LogProgress(partition);
  if (partition.phase_call == 0) MakePhaseCall(partition);
  if (partition.is_attached && partition.revoked_stream == 0 && partition.read_call == 0 &&
      !IsBufferFull(partition)) {
    ReadPage(partition);
  }
}

// The shard logs a writer's calls in their order, so nobody needs to wait for this one.
void Writer::LogProgress(Partition& partition) {
  if (!partition.is_attached || !std::exchange(partition.has_unlogged, false)) return;
  const PositionFacts& facts = partition.facts;
  const streams::call::AdvanceSink counts = std::exchange(partition.unlogged, {});
  streams::call::AdvanceSink advance{MakeKey(partition), facts.status.sink.generation,
                                     partition.done.offset, counts.written};
  if (facts.has_format_13) {
    advance.skipped = counts.skipped;
    advance.cursor = facts.cursor.value_or(Cursor()).mark();
    advance.has_revoked = counts.has_revoked;
    advance.orphans = facts.cursor.value_or(Cursor()).orphans.count;
  }
  Call(partition, partition.advance_call, advance);
}

void Writer::ReadPage(Partition& partition) {
  if (partition.next_bytes != 0 && !HasRoomForLargeRecord(partition)) return;
  const auto part = static_cast<std::uint32_t>(GetPartBytes());
  // Without the filter, because the position has to pass the other records too.
  Call(partition, partition.read_call,
       streams::call::Read{.key = {definition_.stream, partition.state.partition},
                           .from = {partition.read.offset},
                           .bytes_max = std::min(kSinkPageBytes, part),
                           .waits = true,
                           .includes_hidden = true,
                           .record_bytes_max = partition.facts.has_format_13
                                                   ? std::max(part, partition.next_bytes)
                                                   : UINT32_MAX});
}

// Each partition may exceed its part by a page.
std::size_t Writer::GetPartBytes() const {
  return std::max(environment_.shared.buffer_bytes.load() / partitions_.size(), kSinkPartBytesMin);
}

// Records that exceed a part share a second buffer, and one of them always fits.
bool Writer::HasRoomForLargeRecord(const Partition& partition) const {
  std::size_t bytes = 0;
  bool has_spared = false;
  for (const auto& [number, each] : partitions_) {
    // One stuck partition must not hold up the others. While several fail, so does the target.
    if (each.failures != 0 && partition.failures == 0 && !std::exchange(has_spared, true)) continue;
    bytes += each.pending_bytes - std::min(each.pending_bytes, 2 * GetPartBytes());
    if (each.read_call != 0) bytes += each.next_bytes;
  }
  return bytes == 0 || bytes + partition.next_bytes <= environment_.shared.buffer_bytes;
}

bool Writer::IsBufferFull(const Partition& partition) const {
  return partition.pending.size() / 2 >= settings().batch_messages ||
         partition.pending_bytes / 2 >= settings().batch_bytes ||
         partition.pending_bytes >= GetPartBytes();
}

void Writer::TakeReply(const std::shared_ptr<const streams::Reply>& reply) {
  const auto answers = [&reply](std::uint64_t& call) {
    return call == reply->id && std::exchange(call, 0) != 0;
  };
  for (auto& [number, partition] : partitions_) {
    if (answers(partition.read_call)) return TakePage(partition, *reply);
    if (answers(partition.follow_call)) return Follow(partition, reply->queues.at(0));
    if (answers(partition.phase_call)) return TakePhaseReply(partition, *reply);
    if (answers(partition.bury_call)) return static_cast<void>(TakeStatus(partition, *reply));
    if (answers(partition.advance_call)) return;
    if (answers(partition.newest_call)) partition.newest = reply->records;
    if (!answers(partition.end_call)) continue;
    const std::uint64_t end = reply->next.offset;
    Call(partition, partition.newest_call,
         streams::call::Read{.key = {definition_.stream, number},
                             .from = {end - std::min<std::uint64_t>(end, kNewestRecords)},
                             .records_max = kNewestRecords,
                             .includes_hidden = true});
  }
}

// The filter may have changed since a message became a dead letter. A retry has removed it from the
// dead letters, so passing over it would lose it.
bool Writer::IsForSink(const streams::Record& record) const {
  if (record.only_for != 0) return record.only_for == definition_.id;
  return definition_.filter.empty() || mqtt::Matches(definition_.filter, record.message.topic);
}

void Writer::TakePage(Partition& partition, const streams::Reply& reply) {
  // The shard learns of the cursor as soon as the cluster is upgraded.
  if (reply.age_clock_ms != 0 && !std::exchange(partition.facts.has_format_13, true))
    partition.has_unlogged = true;
  partition.next_bytes = reply.next_bytes;
  const std::size_t count = partition.pending.size();
  const std::int64_t read_ms = now_ms();
  const std::uint64_t retried_us = partition.facts.cursor.value_or(Cursor()).retried_us;
  streams::Record record;
  for (auto rest = reply.records.bytes(); streams::TakeRecord(rest, record);) {
    const std::uint64_t offset = record.position.offset;
    if (!IsForSink(record) || offset < partition.facts.status.sink.buried_offset) continue;
    if (offset >= partition.done.offset) {
      if (record.only_for != 0 && record.position.time_us < retried_us) continue;
      partition.pending.push_back({record, read_ms});
    } else {
      ++partition.unlogged.written;
      partition.has_unlogged = true;
    }
  }
  partition.read = reply.next;
  if (partition.pending.size() == count) return;
  partition.pending.back().page = reply.records;
  partition.pending_bytes += reply.records.size();
}

void Writer::PopRecords(Partition& partition, std::size_t count) {
  partition.search.RecordPassed(count);
  partition.is_skipping = partition.is_skipping && partition.search.is_active();
  for (; count > 0; --count) {
    partition.pending_bytes -= partition.pending.front().page.size();
    partition.pending.pop_front();
  }
}

}  // namespace tern::sink
