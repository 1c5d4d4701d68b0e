// How a Writer finds the position at which a partition goes on. position.h decides.

#include <algorithm>
#include <utility>

#include "broker/sink/writer.h"
#include "storage/base/log.h"

namespace tern::sink {
namespace {

// No database is restored between a seek and its arrival this soon.
constexpr std::int64_t kSeekFreshMs = 5000;

}  // namespace

void Writer::Follow(Partition& partition, const streams::QueueStatus& status) {
  CancelAll(partition);
  batch_ = {};
  const std::uint32_t seen = partition.facts.status.sink.generation;
  Partition next{partition.state, partition.shard, Phase::kLoading, {status}};
  // Nobody should follow a stop's advice twice.
  if (partition.is_stopped) next.state.last_error.clear();
  if (seen == status.sink.generation) {
    next.retry_ms = partition.retry_ms;
    next.seek_fresh_until_ms = partition.seek_fresh_until_ms;
  } else if (seen != 0) {
    next.seek_fresh_until_ms = now_ms() + kSeekFreshMs;
  }
  partition = std::move(next);
}

void Writer::LoadCursor(Partition& partition) {
  std::optional<Cursor> cursor;
  const Result result =
      environment_.target.LoadCursor({stream_id_, partition.state.partition}, cursor);
  if (!result.ok()) return Fail(partition, result);
  partition.written_ms = now_ms();
  if (partition.is_attached && cursor == partition.facts.cursor) {
    partition.phase = Phase::kWriting;
    if (partition.done.offset >= partition.read.offset) Recover(partition);
    return;
  }
  Detach(partition);
  partition.facts.cursor = cursor;
  partition.phase = Phase::kSyncing;
}

void Writer::MakePhaseCall(Partition& partition) {
  const streams::PartitionKey key = MakeKey(partition);
  if (partition.phase == Phase::kSyncing) {
    // It changes nothing, but its reply follows a commit.
    Call(partition, partition.phase_call, streams::call::AdvanceSink{key});
  } else if (partition.phase == Phase::kLocating) {
    Call(partition, partition.phase_call,
         streams::call::Read{.key = {definition_.stream, key.partition},
                             .from = ChooseBound(partition.facts),
                             .records_max = 0});
  } else if (partition.phase == Phase::kWriting && partition.revoked_stream != 0 &&
             !definition_.is_paused) {  // A second seek may still take the first one back.
    Call(partition, partition.phase_call,
         streams::call::RevokeCopies{key, partition.facts.status.sink.generation, partition.done,
                                     partition.revoked_stream, partition.revoked_offset});
  }
}

bool Writer::TakeStatus(Partition& partition, const streams::Reply& reply) {
  if (!reply.queues.empty() &&
      reply.queues[0].sink.generation == partition.facts.status.sink.generation) {
    partition.facts.status = reply.queues[0];
    partition.facts.has_format_13 = reply.age_clock_ms != 0;
    return true;
  }
  CancelAll(partition);
  partition.phase = Phase::kFollowing;
  partition.is_attached = false;
  partition.retry_ms = now_ms() + settings().retry_min.count();
  return false;
}

void Writer::TakePhaseReply(Partition& partition, const streams::Reply& reply) {
  if (partition.phase == Phase::kLocating) {
    partition.facts.found = reply.next;
    partition.facts.is_found_oldest =
        reply.count != 0 && reply.next.offset == ChooseBound(partition.facts).offset + reply.count;
    partition.phase = Phase::kDeciding;
  } else if (!TakeStatus(partition, reply)) {
    return;
  } else if (partition.phase == Phase::kSyncing) {
    partition.phase = Phase::kLocating;
  } else if (reply.has_more) {
    partition.revoked_offset = reply.next.offset;
  } else if (partition.revoked_stream == definition_.dead_letters()) {
    // In this order, a dead letter that is retried meanwhile is found in one of the two.
    partition.revoked_stream = definition_.stream;
    partition.revoked_offset = partition.done.offset;
  } else {
    partition.revoked_stream = 0;
    partition.unlogged.has_revoked = partition.has_unlogged = true;
  }
}

void Writer::Decide(Partition& partition) {
  if (!environment_.target.keeps_cursor()) return Attach(partition);
  PositionFacts& facts = partition.facts;
  facts.now_us = environment_.read_wall_us();
  facts.is_seek_fresh = now_ms() < partition.seek_fresh_until_ms;
  const PositionStep step = DecidePosition(facts);
  if (std::exchange(partition.is_stopped, false)) partition.state.last_error.clear();
  switch (step.kind) {
    case PositionStep::Kind::kContinue:
      return Attach(partition);
    case PositionStep::Kind::kStore:
      if (StoreCursor(partition, step.cursor)) Attach(partition);
      return;
    case PositionStep::Kind::kRelease:
      if (StoreCursor(partition, step.cursor)) Reload(partition, 0);
      return;
    case PositionStep::Kind::kRewind:
      log::Warn(
          step.rewind.has_diverged
              ? "the broker has gone back in time; a sink writes what its database lacks"
              : "a sink's database is behind its position, and gets what the stream still has",
          {{"sink", definition_.name},
           {"partition", partition.state.partition},
           {"offset", step.rewind.next_offset}});
      partition.phase = Phase::kRewinding;
      return Call(partition, partition.phase_call, step.rewind);
    case PositionStep::Kind::kStop:
      partition.is_stopped = facts.cursor == step.cursor || StoreCursor(partition, step.cursor);
      if (partition.is_stopped)
        Fail(partition, {Result::Kind::kRetry, ExplainStop(step.cursor.stop)});
      return;
    case PositionStep::Kind::kWait:
      return Fail(partition, {Result::Kind::kRetry, std::string(kCursorMissing)});
  }
}

bool Writer::StoreCursor(Partition& partition, const Cursor& cursor) {
  batch_ = {};
  environment_.target.ClearBatch();
  const Result result = environment_.target.Write(
      {{stream_id_, partition.state.partition}, partition.facts.cursor, cursor});
  if (result.ok()) {
    partition.facts.cursor = cursor;
  } else if (result.kind == Result::Kind::kMoved) {
    Reload(partition, settings().retry_min.count());
  } else {
    Fail(partition, result);
  }
  return result.ok();
}

void Writer::Attach(Partition& partition) {
  streams::QueueStatus& status = partition.facts.status;
  partition.phase = Phase::kWriting;
  partition.is_attached = partition.has_unlogged = true;
  partition.done = partition.facts.found;
  // The records between the two are read only to count them as written.
  partition.read = {std::min(status.next_offset, partition.done.offset)};
  // At format 12 the shard follows the cursor back, and forgets the last dead letter.
  if (partition.done.offset < status.next_offset) status.sink.buried_offset = 0;
  if (status.sink.history.unrevoked_end > partition.done.offset) {
    partition.revoked_stream = definition_.dead_letters();
    partition.revoked_offset = 0;
  }
  Recover(partition);
}

void Writer::Detach(Partition& partition) {
  LogProgress(partition);
  Cancel(partition, partition.read_call);
  PopRecords(partition, partition.pending.size());
  batch_ = {};
  partition.is_attached = partition.is_skipping = false;
  partition.revoked_stream = partition.next_bytes = 0;
  partition.writable_offset = 0;
}

}  // namespace tern::sink
