#include "broker/store/leader/shard_clock.h"

#include <algorithm>

namespace tern::replica {
namespace {

// An expired retained message is invisible. It keeps its room this much longer, so that one entry
// removes many.
constexpr std::uint64_t kRetainedSlackMs = 10'000;

// While a session, will or retained message has a deadline, an idle shard logs its time, or a
// restart would lose all of it. A distant deadline needs that less often, which spares the disk.
std::uint64_t GetTimeEntryIntervalMs(const Shard& shard, std::uint64_t deadline_ms) {
  constexpr std::uint64_t kMinuteMs = 60'000;
  // The expiry of queued messages is not among the deadlines. It loses no time in a restart if the
  // log has the wall clock.
  const bool has_wall_clock = shard.clock() && shard.clock()->wall_ms != 0;
  if (shard.totals().expiring != 0 && !has_wall_clock) return kMinuteMs;
  if (deadline_ms <= shard.now_ms()) return kMinuteMs;
  return std::clamp((deadline_ms - shard.now_ms()) / 100, kMinuteMs, 60 * kMinuteMs);
}

}  // namespace

void ShardClock::Start() {
  is_running_ = true;
  // A new shard begins with the loop's time.
  const auto stood_at_ms = static_cast<std::int64_t>(context_.state->now_ms());
  offset_ms_ = stood_at_ms == 0 ? 0 : stood_at_ms - context_.now_ms;
  message_clock_.CountDowntime();
}

std::int64_t ShardClock::LoopTime(std::uint64_t shard_ms) const {
  if (shard_ms >= static_cast<std::uint64_t>(INT64_MAX)) return INT64_MAX;
  const std::int64_t offset_ms =
      is_running_ ? offset_ms_
                  : static_cast<std::int64_t>(context_.state->now_ms()) - context_.now_ms;
  return static_cast<std::int64_t>(shard_ms) - offset_ms;
}

std::int64_t ShardClock::MessageLoopTime(std::uint64_t message_ms) const {
  const std::int64_t loop_ms = LoopTime(message_ms);
  if (loop_ms == INT64_MAX) return loop_ms;
  return loop_ms - static_cast<std::int64_t>(is_running_ ? message_clock_.downtime_ms()
                                                         : context_.state->downtime_ms());
}

std::uint64_t ShardClock::GetFirstExpiryMs() const {
  const std::uint64_t retained_ms = context_.state->retained().NextDeadlineMs();
  const std::uint64_t sessions_ms = std::min(context_.state->sessions().NextDeadlineMs(),
                                             context_.state->floors().NextDeadlineMs());
  if (retained_ms == kNeverMs) return sessions_ms;
  const std::uint64_t due_ms = retained_ms + kRetainedSlackMs;
  return std::min(sessions_ms, due_ms - std::min(due_ms, message_clock_.downtime_ms()));
}

void ShardClock::MaybePassTime() {
  const Shard& state = *context_.state;
  const std::uint64_t due_ms = GetFirstExpiryMs();
  if (is_entry_in_log_ || due_ms == kNeverMs) return;
  const bool is_due = due_ms <= now_ms();
  if (!is_due && now_ms() - state.now_ms() < GetTimeEntryIntervalMs(state, due_ms)) return;
  is_entry_in_log_ = true;
  proposals_.Add(PassTimeEntry{kItemsPerEntryMax}, PassTimeProposal{},
                 is_due ? Proposals::Urgency::kNow : Proposals::Urgency::kLazy);
}

void ShardClock::OnApplied(const Applied& applied) {
  is_entry_in_log_ = false;
  context_.store_counters.sessions_expired.Add(applied.ended.size());
  MaybePassTime();
}

std::int64_t ShardClock::GetNextDeadline() const {
  const Shard& state = *context_.state;
  const std::uint64_t due_ms = GetFirstExpiryMs();
  if (is_entry_in_log_ || due_ms == kNeverMs) return INT64_MAX;
  return LoopTime(std::min(due_ms, state.now_ms() + GetTimeEntryIntervalMs(state, due_ms)));
}

}  // namespace tern::replica
