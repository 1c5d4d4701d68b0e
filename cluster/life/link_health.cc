#include "cluster/life/link_health.h"

#include <algorithm>

namespace tern::life {
namespace {

// Leases are not renewed reliably over a slower link.
constexpr std::uint64_t kRoundTripMaxMs = 1000;
// In a bare quorum, a lease takes two round trips.
constexpr std::uint64_t kSlowRoundTripMs = kRoundTripMaxMs / 2;
constexpr std::uint64_t kHeartbeatLaneLateMs = 2000;
constexpr std::uint64_t kDataLaneLateMs = 4000;
constexpr std::uint64_t kBusyLaneBytes = std::uint64_t{256} << 10U;
// A lane has no credit only while its receiver holds half of its window, which is more than this.
constexpr std::size_t kHeldLaneFrames = 1024;
constexpr std::uint64_t kReconnectGraceMs = 1000;
// One outage breaks the lanes at different moments.
constexpr std::uint64_t kSameFailureMs = 2000;
constexpr std::uint64_t kFirstTrialMs = 3000;
constexpr std::uint32_t kFlappingFailures = 3;
constexpr std::uint64_t kLinkProbationMs = 10'000;
constexpr std::uint64_t kFailureMemoryMs = 30'000;
constexpr std::uint64_t kLinkPauseMs = 900;
constexpr std::uint64_t kPauseMemoryMs = 25'000;

std::size_t GetLaneIndex(peer::LaneClass lane) {
  return static_cast<std::size_t>(lane) - 1;
}

}  // namespace

void LinkHealth::RecordProbe(peer::LaneClass lane, const LinkProbe& probe, std::uint64_t now_ms) {
  if (first_heard_ms_ == 0) first_heard_ms_ = now_ms;
  // One pause delays several probes, which then arrive together.
  if (lane == peer::LaneClass::kConfirm && probe.echo_ms != 0 &&
      now_ms >= std::max(probe.echo_ms + kSlowRoundTripMs, slow_probes_.last_ms + kRoundTripMaxMs))
    slow_probes_.Record(now_ms);
  const bool is_too_small =
      wants_padding_ && lane != peer::LaneClass::kConfirm && probe.padding_bytes < kTrialBytes;
  if (probe.echo_ms != 0 && now_ms <= probe.echo_ms + kRoundTripMaxMs && !is_too_small)
    Extend(lane, now_ms);
}

void LinkHealth::RecordTraffic(const peer::LaneReport& lane, std::uint64_t now_ms) {
  if (GetLaneIndex(lane.lane.kind) >= lanes_.size()) return;
  LaneState& state = lanes_.at(GetLaneIndex(lane.lane.kind));
  const bool is_held = lane.queued_frames >= kHeldLaneFrames || lane.queued_bytes >= kBusyLaneBytes;
  const bool is_busy = state_ == State::kGood && lane.lane.kind != peer::LaneClass::kConfirm &&
                       lane.totals.bytes >= state.bytes + kBusyLaneBytes;
  if (is_busy) state.bytes = lane.totals.bytes;
  if (is_busy || is_held) Extend(lane.lane.kind, now_ms);
}

void LinkHealth::Extend(peer::LaneClass lane, std::uint64_t now_ms) {
  lanes_.at(GetLaneIndex(lane)).due_ms =
      now_ms + (lane == peer::LaneClass::kConfirm ? kHeartbeatLaneLateMs : kDataLaneLateMs);
  if (lane != peer::LaneClass::kConfirm) return;
  if (heartbeat_ms_ != 0 && now_ms >= heartbeat_ms_ + kLinkPauseMs) pauses_.Record(now_ms);
  heartbeat_ms_ = now_ms;
}

void LinkHealth::Series::Record(std::uint64_t now_ms) {
  count = now_ms < last_ms + kPauseMemoryMs ? count + 1 : 1;
  last_ms = now_ms;
}

bool LinkHealth::Series::Recurs(std::uint64_t now_ms) const {
  return count >= kFlappingFailures && now_ms < last_ms + kPauseMemoryMs;
}

bool LinkHealth::IsUnsteady(std::uint64_t now_ms) const {
  return pauses_.Recurs(now_ms) || slow_probes_.Recurs(now_ms);
}

void LinkHealth::RecordBreak(std::uint64_t now_ms) {
  lanes_ = {};
  if (state_ == State::kGood) {
    state_ = State::kFailing;
    failed_ms_ = now_ms;
    wants_padding_ = true;
    if (now_ms >= faulty_ms_ + kFailureMemoryMs + GetProbationMs()) failures_ = 0;
    if (failures_ == 0 || now_ms >= counted_ms_ + kSameFailureMs) {
      ++failures_;
      counted_ms_ = now_ms;
    }
  }
  faulty_ms_ = now_ms;
}

void LinkHealth::Update(bool is_needed, std::uint64_t now_ms) {
  if (Works(now_ms)) {
    // Pauses that are nearly failures would soon exclude the node again.
    const bool still_pauses =
        is_bad() && pauses_.Recurs(now_ms) && now_ms < pauses_.last_ms + kLinkProbationMs;
    if (is_needed || (now_ms >= faulty_ms_ + GetProbationMs() && !still_pauses))
      state_ = State::kGood;
  } else if (state_ == State::kGood) {
    RecordBreak(now_ms);
  } else {
    faulty_ms_ = now_ms;
  }
  if ((state_ == State::kFailing && now_ms >= failed_ms_ + kReconnectGraceMs) ||
      (state_ == State::kUnknown && first_heard_ms_ != 0 &&
       now_ms >= first_heard_ms_ + kFirstTrialMs)) {
    state_ = State::kBad;
  }
  if (state_ == State::kGood) first_heard_ms_ = 0;
  wants_padding_ = !is_needed && (state_ == State::kFailing || state_ == State::kBad);
}

bool LinkHealth::Works(std::uint64_t at_ms) const {
  return std::ranges::all_of(lanes_,
                             [at_ms](const LaneState& lane) { return at_ms < lane.due_ms; });
}

bool LinkHealth::NeedsTraffic(std::uint64_t now_ms) const {
  return !Works(now_ms + kHeartbeatLaneLateMs / 2);
}

std::uint64_t LinkHealth::GetProbationMs() const {
  if (failures_ < kFlappingFailures) return 0;
  return failures_ < 2 * kFlappingFailures ? kLinkProbationMs : kFailureMemoryMs;
}

std::string_view LinkHealth::Diagnose(std::uint64_t now_ms) const {
  if (!is_bad()) return {};
  if (Works(now_ms)) return "it keeps failing";
  if (first_heard_ms_ == 0 || now_ms < first_heard_ms_ + kFirstTrialMs) return {};
  return now_ms < lanes_.front().due_ms
             ? "it loses or delays large packets, or works in one direction only"
             : "it is slow, or works in one direction only";
}

}  // namespace tern::life
