// How a Writer reads its partitions, and logs its position in them.

#include <algorithm>
#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/sink/writer.h"

namespace tern::sink {
namespace {

constexpr std::size_t kSinkPartBytesMin = 4096;
constexpr std::uint32_t kSinkPageBytes = 512U << 10U;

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
    partitions_.erase(each);
  }
  if (definition == nullptr) return;

  const bool resumes = definition_.is_paused && !definition->is_paused;
  definition_ = *definition;
  const streams::Stream& stream = *catalog.FindStream(definition_.stream);
  stream_id_ = std::to_string(stream.uid);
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
  for (std::uint64_t* const id : {&partition.follow_call, &partition.read_call,
                                  &partition.bury_call, &partition.advance_call}) {
    Cancel(partition, *id);
  }
}

void Writer::MakeCalls(Partition& partition) {
  const streams::PartitionKey key{definition_.id, partition.state.partition};
  const std::uint32_t generation = partition.position.generation;
  if (partition.follow_call == 0) {
    Call(partition, partition.follow_call, streams::call::FollowSink{key, generation});
  }
  if (partition.advance_call == 0 && partition.logged_offset != partition.target_offset) {
    partition.logged_offset = partition.target_offset;
    Call(partition, partition.advance_call,
         streams::call::AdvanceSink{key, generation, partition.logged_offset,
                                    std::exchange(partition.unlogged_records, 0)});
  }
  if (partition.read_call != 0 || generation == 0 || IsBufferFull(partition)) return;
  if (partition.is_rewinding) return;
  if (!partition.rewound_us) {
    return Call(partition, partition.read_call,
                streams::call::Read{.key = {definition_.stream, key.partition},
                                    .from = {partition.position.rewound_offset},
                                    .records_max = 0});
  }
  if (partition.next_bytes != 0 && !HasRoomForLargeRecord(partition)) return;
  const auto part = static_cast<std::uint32_t>(GetPartBytes());
  // Without the filter, because the position has to pass the other records too.
  Call(partition, partition.read_call,
       streams::call::Read{.key = {definition_.stream, key.partition},
                           .from = {partition.read_offset},
                           .bytes_max = std::min(kSinkPageBytes, part),
                           .waits = true,
                           .includes_hidden = true,
                           .record_bytes_max = partition.has_format_13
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
  for (const auto& [number, each] : partitions_) {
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
    if (answers(partition.bury_call)) return;
    if (answers(partition.advance_call) && partition.is_rewinding &&
        partition.logged_offset == partition.target_offset && !reply->queues.empty() &&
        reply->queues[0].sink.generation == partition.position.generation) {
      partition.position = reply->queues[0].sink;
      partition.is_rewinding = false;
      partition.rewound_us.reset();
    }
    if (!answers(partition.follow_call)) continue;
    CancelAll(partition);
    const streams::QueueStatus& status = reply->queues.at(0);
    partition = {partition.state, partition.shard, status.sink};
    partition.logged_offset = status.next_offset;
    partition.cursor_max = status.next_offset + status.lag;
    return ReadFrom(partition, status.next_offset);
  }
}

void Writer::TakePage(Partition& partition, const streams::Reply& reply) {
  partition.has_format_13 = reply.age_clock_ms != 0;
  partition.next_bytes = reply.next_bytes;
  if (!partition.rewound_us) {
    partition.rewound_us = reply.next.time_us;
    return;
  }
  const std::size_t count = partition.pending.size();
  const std::int64_t read_ms = now_ms();
  streams::Record record;
  for (auto rest = reply.records.bytes(); streams::TakeRecord(rest, record);) {
    const std::uint64_t offset = record.position.offset;
    // A retried dead letter is left out if its original has been read again.
    const bool is_second_copy =
        offset < partition.position.rewound_end && record.original_time_us >= *partition.rewound_us;
    const bool is_for_sink =
        record.only_for == 0 || (record.only_for == definition_.id && !is_second_copy);
    if (is_for_sink && offset >= partition.position.buried_offset &&
        (definition_.filter.empty() || mqtt::Matches(definition_.filter, record.message.topic))) {
      partition.pending.push_back({record, read_ms});
    }
  }
  partition.read_offset = reply.next.offset;
  if (partition.pending.size() == count) return;
  partition.pending.back().page = reply.records;
  partition.pending_bytes += reply.records.size();
}

void Writer::ReadFrom(Partition& partition, std::uint64_t offset) {
  Cancel(partition, partition.read_call);
  PopRecords(partition, partition.pending.size());
  partition.target_offset = partition.read_offset = offset;
}

void Writer::PopRecords(Partition& partition, std::size_t count) {
  partition.suspects -= std::min(partition.suspects, count);
  for (; count > 0; --count) {
    partition.pending_bytes -= partition.pending.front().page.size();
    partition.pending.pop_front();
  }
}

}  // namespace tern::sink
