#include "broker/sink/position.h"

#include <algorithm>

#include "broker/sink/value.h"

namespace tern::sink {
namespace {

using StepKind = PositionStep::Kind;

// Whether a new sink's start or a seek has yet to reach the target. Only then does the shard
// overrule the cursor.
bool IsSeekPending(const PositionFacts& facts) {
  const streams::SinkPosition& sink = facts.status.sink;
  const std::uint64_t known = sink.history.cursor.generation;
  // Without a history, as at format 12, only progress shows it.
  const bool has_arrived =
      known != 0 ? known == facts.GetGeneration() || sink.history.is_rewind
                 : facts.status.finished != 0 && facts.status.next_offset > sink.start_offset;
  return !has_arrived && (!facts.cursor || facts.cursor->generation < facts.GetGeneration());
}

// The shard has begun its generation for this very cursor.
bool IsRewoundToCursor(const PositionFacts& facts) {
  const streams::SinkHistory& history = facts.status.sink.history;
  return history.is_rewind && facts.cursor && facts.cursor->mark() == history.cursor &&
         facts.cursor->generation != facts.GetGeneration() &&
         facts.cursor->stop.cause == Stop::Cause::kNone;
}

// The cursor's place in the stream is `found`. What it has passed beyond that is no longer there.
Cursor::Orphans AddOrphans(const Cursor& cursor, const streams::Position& found) {
  if (cursor.offset <= found.offset) return cursor.orphans;
  return {found.offset, cursor.orphans.count + cursor.offset - found.offset};
}

// The operator deletes the rows from a seek's time on, which may include the orphans.
Cursor::Orphans FindOrphansAfterSeek(const PositionFacts& facts) {
  const Cursor old = facts.cursor.value_or(Cursor());
  if (old.stop.cause == Stop::Cause::kTargetAhead ||
      old.stop.cause == Stop::Cause::kRetriesForgotten) {
    return AddOrphans(old, facts.found);
  }
  return facts.found.offset > old.orphans.offset ? old.orphans : Cursor::Orphans();
}

PositionStep MakeStore(const PositionFacts& facts, Cursor::Orphans orphans) {
  const Cursor old = facts.cursor.value_or(Cursor());
  return {
      StepKind::kStore,
      {facts.GetGeneration(), facts.found.offset, facts.found.time_us, facts.status.dead_letters,
       std::min(old.retried_offset, facts.found.offset), old.retried_us, Stop(), orphans}};
}

// The earliest time from which the cursor's generation may have had other dead letters.
std::optional<std::uint64_t> FindForkTime(const PositionFacts& facts, const Cursor& cursor) {
  std::optional<std::uint64_t> time_us;
  for (const streams::SinkHistory::Fork& fork : facts.status.sink.history.forks) {
    if (cursor.generation < streams::QualifyGeneration(facts.status.key.id, fork.generation) &&
        cursor.offset > fork.offset) {
      time_us = std::min(fork.time_us, time_us.value_or(fork.time_us));
    }
  }
  return time_us;
}

// The cursor gets the present generation, so that only a later seek overrules it.
PositionStep MakeStop(const PositionFacts& facts, Cursor cursor, Stop stop) {
  cursor.generation = facts.GetGeneration();
  cursor.stop = stop;
  return {StepKind::kStop, cursor};
}

// The seek that ends a stop is for all partitions, and the stream may not reach back far enough. It
// must not pass over what the table lacks, so the cursor keeps its place and is followed again.
bool WouldSeekPassStop(const PositionFacts& facts) {
  if (!facts.cursor || facts.cursor->sequence_us == 0) return false;
  const Stop::Cause cause = facts.cursor->stop.cause;
  return (cause == Stop::Cause::kBeforeFork || cause == Stop::Cause::kRetriesForgotten) &&
         facts.cursor->sequence_us < facts.found.time_us;
}

PositionStep DecideSeek(const PositionFacts& facts) {
  if (WouldSeekPassStop(facts)) {
    const Cursor& old = *facts.cursor;
    return {StepKind::kRelease,
            {facts.GetGeneration(), old.offset, old.sequence_us, old.dead_letters, 0,
             old.retried_us, Stop(), old.orphans}};
  }
  // The operator has chosen the start for the table as it was then.
  const bool is_overtaken = facts.cursor && facts.cursor->stop.cause == Stop::Cause::kNone &&
                            facts.cursor->mark() < facts.status.sink.history.cursor;
  if (!is_overtaken || facts.is_seek_fresh) return MakeStore(facts, FindOrphansAfterSeek(facts));
  const std::optional<std::uint64_t> fork_us = FindForkTime(facts, *facts.cursor);
  return MakeStop(
      facts, *facts.cursor,
      fork_us ? Stop{Stop::Cause::kBeforeFork, *fork_us} : Stop{Stop::Cause::kSeekOvertaken});
}

PositionStep FollowCursor(const PositionFacts& facts, const Cursor& cursor) {
  const streams::QueueStatus& status = facts.status;
  const streams::Position& found = facts.found;
  const std::uint64_t generation = facts.GetGeneration();
  if (const std::optional<std::uint64_t> fork_us = FindForkTime(facts, cursor))
    return MakeStop(facts, cursor, {Stop::Cause::kBeforeFork, *fork_us});
  // The stream has other records at the cursor's offset than those that the target got.
  const bool has_diverged = found.offset < cursor.offset;
  // New records then have higher sequence numbers than the cursor, unless the clock went back too.
  const bool is_ambiguous = cursor.sequence_us == 0
                                ? cursor.offset > status.next_offset + status.lag
                                : (has_diverged && cursor.sequence_us > facts.now_us) ||
                                      (found.offset > cursor.offset && !facts.is_found_oldest);
  if (is_ambiguous) return MakeStop(facts, cursor, {Stop::Cause::kTargetAhead});
  const bool is_from_later_generation = cursor.generation > generation;
  if (status.dead_letters != 0 &&
      (is_from_later_generation || cursor.retried_offset > found.offset)) {
    return MakeStop(facts, cursor, {Stop::Cause::kRetriesForgotten, facts.now_us});
  }
  const bool has_broker_gone_back =
      has_diverged || is_from_later_generation || cursor.dead_letters > status.dead_letters;
  const streams::SinkMark known = status.sink.history.cursor;
  const bool has_target_gone_back =
      cursor.generation < generation || found.offset < status.next_offset ||
      (cursor.offset < known.offset &&
       (known.generation == generation || found.offset > cursor.offset));
  if (!facts.has_format_13 || (!has_broker_gone_back && !has_target_gone_back)) return {};
  return {.kind = StepKind::kRewind,
          .rewind = {status.key, status.sink.generation, std::min(cursor.offset, found.offset),
                     found.time_us, cursor.mark(), cursor.dead_letters, has_broker_gone_back}};
}

}  // namespace

streams::Position ChooseBound(const PositionFacts& facts) {
  if (!facts.cursor || IsSeekPending(facts) || IsRewoundToCursor(facts))
    return {.offset = facts.status.next_offset};
  if (facts.cursor->sequence_us == 0) return {.offset = facts.cursor->offset};
  return {.time_us = facts.cursor->sequence_us};
}

PositionStep DecidePosition(const PositionFacts& facts) {
  if (IsSeekPending(facts)) return DecideSeek(facts);
  if (!facts.cursor) return {StepKind::kWait};
  if (facts.cursor->stop.cause != Stop::Cause::kNone)
    return MakeStop(facts, *facts.cursor, facts.cursor->stop);
  if (IsRewoundToCursor(facts)) return MakeStore(facts, AddOrphans(*facts.cursor, facts.found));
  return FollowCursor(facts, *facts.cursor);
}

std::string ExplainStop(const Stop& stop) {
  std::string time;
  AppendRfc3339(time, stop.time_us);
  switch (stop.cause) {
    case Stop::Cause::kSeekOvertaken:
      return "the database went back in time before the last seek had reached it; pause the sink, "
             "seek to where the table ends, and resume it";
    case Stop::Cause::kBeforeFork:
      return "the database was restored to before a seek or refill, and no longer agrees with the "
             "dead letters; pause the sink, seek to " +
             time +
             " or, if 'ternctl stream show' has a later oldest message, to that time; delete the "
             "rows from the time that you chose, and resume it";
    case Stop::Cause::kRetriesForgotten:
      return std::string(kDeadLettersUncertain) +
             "; discard those that are, pause the sink, seek to " + time +
             ", delete the rows from that time on, and resume it";
    default:
      return "the database is ahead of the stream, as after a boot from a snapshot, and new "
             "messages cannot be told from written ones; correct the clock, pause the sink, seek "
             "to the first message that the table lacks, and resume it";
  }
}

}  // namespace tern::sink
