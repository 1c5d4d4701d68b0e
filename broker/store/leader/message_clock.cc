#include "broker/store/leader/message_clock.h"

#include <algorithm>
#include <cstdlib>

#include "broker/store/state/presence_event.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// 2025-01-01. An earlier wall time comes from a machine that has started without knowing the date.
constexpr std::int64_t kWallClockSetMs = 1'735'689'600'000;
constexpr std::int64_t kClockCheckMs = 1000;
// The logged wall time is corrected when it is off by this much.
constexpr std::int64_t kClockDriftMs = 500;
// Differences from this size on are reported.
constexpr std::int64_t kClockErrorMs = 5000;
// A replica that is added to an idle shard finds a state that is at most this old.
constexpr std::uint64_t kIdleClockEntryMs = 60'000;

// How far `wall_ms` is ahead of the wall time that `clock` predicts for `shard_ms`. 0 if either
// wall time is unknown.
std::int64_t GetWallLeadMs(const LoggedClock& clock, std::uint64_t shard_ms,
                           std::uint64_t wall_ms) {
  if (clock.wall_ms == 0 || wall_ms == 0) return 0;
  return static_cast<std::int64_t>(wall_ms - clock.wall_ms - (shard_ms - clock.shard_ms));
}

// Streams count whether or not they have a max_age.
bool HasRecords(const Shard& shard) {
  return !shard.streams().logs().empty();
}

}  // namespace

void MessageClock::ObserveLog() {
  // Shards are loaded before the loop has a time.
  if (!context_.state->clock() || context_.now_ms == 0) return;
  const std::int64_t offset_ms =
      static_cast<std::int64_t>(context_.state->message_ms()) - context_.now_ms;
  if (observed_offset_ms_ >= offset_ms && observed_ == *context_.state->clock()) return;
  observed_ = *context_.state->clock();
  observed_offset_ms_ = offset_ms;
}

void MessageClock::ExpectClockEntry() {
  if (before_leader_ || context_.state == nullptr) return;
  before_leader_ = context_.state->clock().value_or(LoggedClock());
}

void MessageClock::CountDowntime() {
  proposed_ = context_.state->clock().value_or(LoggedClock());
  has_proposed_ = false;
  RequestEntry();
  ExpectClockEntry();
  const std::uint64_t wall_ms = ReadWallClock();
  const std::int64_t by_wall_ms = GetWallLeadMs(proposed_, context_.state->now_ms(), wall_ms);
  // A replica that saw the shard being led has measured the gap itself. Both clocks must agree on
  // it, so a failover to a node with a wrong clock expires nothing early.
  const bool has_measured = observed_offset_ms_ && *before_leader_ != proposed_;
  const std::int64_t measured_ms = has_measured
                                       ? context_.now_ms + *observed_offset_ms_ -
                                             static_cast<std::int64_t>(context_.state->message_ms())
                                       : by_wall_ms;
  const auto gap_ms =
      static_cast<std::uint64_t>(std::max<std::int64_t>(std::min(by_wall_ms, measured_ms), 0));
  proposed_.downtime_ms = std::min(proposed_.downtime_ms + gap_ms, kDowntimeMsMax);

  if (!context_.state->clock() || context_.node.options.wall_offset_ms == nullptr ||
      !(HasExpiringMessages() || HasRecords(*context_.state)))
    return;
  if (wall_ms == 0 || proposed_.wall_ms == 0) {
    log::Warn(
        "message expiry does not count the downtime, because the wall clock is or was not set; "
        "start the broker after the clock is synchronized",
        {{"shard", context_.shard}});
  } else if (const std::int64_t error_ms = by_wall_ms - std::max<std::int64_t>(measured_ms, 0);
             std::abs(error_ms) >= kClockErrorMs) {
    log::Warn(
        "the wall clock disagrees with the shard's log, so messages may expire late; synchronize "
        "the clocks of all nodes",
        {{"shard", context_.shard}, {"ahead_s", error_ms / 1000}});
  } else if (!has_measured && by_wall_ms >= kClockErrorMs) {
    log::Info("message expiry counts the time since the shard's last write, by the wall clock",
              {{"shard", context_.shard}, {"elapsed_s", by_wall_ms / 1000}});
  }
}

void MessageClock::Update(std::uint64_t shard_ms) {
  const bool is_first = !has_proposed_ && !context_.state->clock();
  if (!is_first && !is_entry_due_ && context_.now_ms < next_check_ms_) return;
  next_check_ms_ = context_.now_ms + kClockCheckMs;
  const std::uint64_t wall_ms = ReadWallClock();
  const std::int64_t jump_ms = GetWallLeadMs(proposed_, shard_ms, wall_ms);
  const bool has_jumped =
      std::abs(jump_ms) >= kClockDriftMs || (wall_ms == 0) != (proposed_.wall_ms == 0);
  const bool is_idle =
      wall_ms != 0 && !context_.node.nodes.is_standalone() && HasExpiringMessages() &&
      shard_ms >= std::max(context_.state->now_ms(), proposed_.shard_ms) + kIdleClockEntryMs;
  if (!is_first && !is_entry_due_ && !has_jumped && !is_idle) return;
  if (has_proposed_ && std::abs(jump_ms) >= kClockErrorMs &&
      (HasExpiringMessages() || HasRecords(*context_.state))) {
    log::Warn("the wall clock has jumped; message expiry ignores the jump",
              {{"shard", context_.shard}, {"jump_s", jump_ms / 1000}});
  }
  proposed_.shard_ms = shard_ms;
  proposed_.wall_ms = wall_ms;
  has_proposed_ = true;
  is_entry_due_ = false;
  proposals_.Add(ClockEntry{wall_ms, proposed_.downtime_ms}, OtherProposal{});
}

std::int64_t MessageClock::GetNextDeadline() const {
  // A jump that is not logged before a crash would count as downtime.
  const bool watches = context_.node.options.wall_offset_ms != nullptr &&
                       (HasExpiringMessages() || HasRecords(*context_.state));
  return watches ? next_check_ms_ : INT64_MAX;
}

std::uint64_t MessageClock::ReadWallClock() const {
  if (context_.node.options.wall_offset_ms == nullptr) return 0;
  const std::int64_t wall_ms = context_.now_ms + context_.node.options.wall_offset_ms();
  const bool is_set =
      wall_ms >= kWallClockSetMs && wall_ms <= static_cast<std::int64_t>(kWallTimeMsMax);
  return is_set ? static_cast<std::uint64_t>(wall_ms) : 0;
}

bool MessageClock::HasExpiringMessages() const {
  return context_.state->totals().expiring != 0 ||
         context_.state->retained().NextDeadlineMs() != kNeverMs;
}

}  // namespace tern::replica
