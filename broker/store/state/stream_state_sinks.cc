// How a StreamState keeps the positions of sinks. See "Positions" in broker/sink/README.md.

#include <algorithm>

#include "broker/store/state/stream_state.h"

namespace tern::replica {
namespace {

constexpr std::size_t kSinkForksMax = 16;

// A fork stands for all later offsets, and for all earlier generations. Merging two therefore only
// makes a sink stop in more cases.
void AddSinkFork(std::vector<streams::SinkHistory::Fork>& forks, streams::SinkHistory::Fork fork) {
  const auto absorb_last = [&forks, &fork] {
    fork.offset = std::min(fork.offset, forks.back().offset);
    fork.time_us = std::min(fork.time_us, forks.back().time_us);
    forks.pop_back();
  };
  while (!forks.empty() &&
         (forks.back().offset >= fork.offset || forks.back().generation == fork.generation)) {
    absorb_last();
  }
  forks.push_back(fork);
  if (forks.size() <= kSinkForksMax) return;
  forks[1].offset = forks[0].offset;
  forks[1].time_us = std::min(forks[0].time_us, forks[1].time_us);
  forks.erase(forks.begin());
}

}  // namespace

std::uint64_t StreamState::BeginGeneration(streams::PartitionKey key, QueuePosition& queue,
                                           std::uint64_t offset, std::uint32_t generation_min) {
  const StreamLog& log = GetLog({queue.stream, key.partition});
  const std::uint64_t start = std::clamp(offset, log.first().offset, log.end().offset);
  streams::SinkHistory history = queue.sink.history;
  if (generation_min != 0 || queue.sink.has_history()) {
    // Nothing tells where the originals of restored dead letters are.
    const streams::PartitionKey dead{streams::Queue{key.id}.dead_letters(), key.partition};
    const std::uint64_t restored_end = GetLog(dead).head().imported_us != 0 ? queue.next_offset : 0;
    history.unrevoked_end =
        std::max({history.unrevoked_end, queue.sink.buried_offset, restored_end});
    history.is_rewind = false;
  }
  const std::uint32_t generation = std::max(queue.sink.generation + 1, generation_min);
  queue.sink = {generation, start, start, log.end().offset, 0, std::move(history)};
  return start;
}

bool StreamState::TakeSinkDeadLetter(const AppendEntry& entry, QueuePosition& sink) {
  streams::SinkPosition& position = sink.sink;
  const streams::Position& end = entry.moved_end;
  if (entry.generation != position.generation || end.offset <= position.buried_offset) return false;
  position.buried_offset = end.offset;
  if (position.history.cursor.generation != 0) {
    AddSinkFork(position.history.forks, {entry.generation, end.offset - 1, entry.original_time_us});
  }
  const streams::PartitionKey log{sink.stream, entry.targets.front().partition};
  if (entry.cause == AppendEntry::Cause::kSinkDeadCopy && logs_.contains(log)) {
    EditLog(log).Remove(end.offset - 1);
  }
  return true;
}

void StreamState::Apply(const AdvanceSinkEntry& entry) {
  const auto found = queues_.find(entry.key);
  if (found == queues_.end() || found->second.sink.generation != entry.generation) return;
  QueuePosition& queue = found->second;
  streams::SinkPosition& sink = queue.sink;
  const StreamLog& log = GetLog({queue.stream, entry.key.partition});
  const std::uint64_t next = std::clamp(entry.next_offset, log.first().offset, log.end().offset);
  // At format 12 the target is refilled this way, and may reject other records this time.
  if (next < queue.next_offset) {
    sink = {entry.generation, sink.start_offset, next, log.end().offset, 0, sink.history};
  }
  queue.next_offset = next;
  queue.finished += entry.written;
  sink.history.skipped += entry.skipped;
  if (entry.cursor.generation != 0) {
    sink.history.cursor = entry.cursor;
    queue.lost += queue.orphans - std::min(queue.orphans, entry.orphans);
    queue.orphans = entry.orphans;
  }
  if (entry.has_revoked) sink.history.unrevoked_end = std::min(sink.history.unrevoked_end, next);
  queue.is_dirty = true;
}

void StreamState::Apply(const RewindSinkEntry& entry) {
  const streams::call::RewindSink& rewind = entry.rewind;
  const auto found = queues_.find(rewind.key);
  if (found == queues_.end() || found->second.sink.generation != rewind.generation) return;
  QueuePosition& queue = found->second;
  // A trim has already counted the records from the last known cursor on.
  const streams::SinkMark known = queue.sink.history.cursor;
  const std::uint64_t reached = known.generation != 0 ? known.offset : queue.next_offset;
  queue.next_offset = BeginGeneration(rewind.key, queue, rewind.next_offset, entry.generation_min);
  queue.lost +=
      std::max(std::min(reached, queue.next_offset), rewind.next_offset) - rewind.next_offset;
  queue.lost += std::max(rewind.dead_letters, queue.dead_letters) - queue.dead_letters;
  queue.dead_letters = std::max(rewind.dead_letters, queue.dead_letters);
  streams::SinkHistory& history = queue.sink.history;
  history.cursor = rewind.cursor;
  history.is_rewind = true;
  if (rewind.has_diverged) {
    AddSinkFork(history.forks, {queue.sink.generation, queue.next_offset, rewind.time_us});
  }
  queue.is_dirty = true;
}

void StreamState::Apply(const NoteSinkEntry& entry) {
  const auto found = queues_.find(entry.key);
  if (found == queues_.end()) return;
  QueuePosition& queue = found->second;
  queue.lost += entry.lost;
  if (entry.fork.generation != 0 && queue.sink.history.cursor.generation != 0) {
    AddSinkFork(queue.sink.history.forks,
                {queue.sink.generation, entry.fork.offset, entry.fork.time_us});
  }
  queue.is_dirty = true;
}

}  // namespace tern::replica
