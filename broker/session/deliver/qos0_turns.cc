#include "broker/session/deliver/qos0_turns.h"

#include <algorithm>
#include <utility>

namespace tern::session {
namespace {

// How much longer than twice the usual a round may take.
constexpr std::uint64_t kLateRoundMs = 100;
// The measurement may have been made while the client stood still.
constexpr std::uint64_t kUsualRoundMsMax = 60'000;
constexpr std::uint64_t kUsualRoundValidMs = 120'000;
constexpr std::uint64_t kSilentMsMax = 120'000;
constexpr std::uint64_t kAloneMsMax = 60'000;
// A durable session's window is empty for a moment before the store fills it again.
constexpr std::uint64_t kIdleWindowMsMin = 10;
constexpr std::uint64_t kIdleWindowMsMax = 200;

}  // namespace

void Qos0Turns::Update(std::uint32_t in_flight, bool is_busy, absl::FunctionRef<bool()> has_unsent,
                       std::uint64_t now_ms) {
  if (is_busy || is_busy_) busy_ms_ = now_ms;
  is_busy_ = is_busy;
  if (holds_qos0()) {
    if (acks_left_ == 0) BeginRound(in_flight, now_ms);
    if (now_ms < GetDeadlineMs()) return;
    is_silent_ = is_busy && phase_ == Phase::kClearing;
    // A round that is not over takes at least this long.
    if (is_busy && phase_ == Phase::kAlone && now_ms - round_began_ms_ > usual_round_ms_)
      RecordUsualRound(now_ms);
    return EndTurn();
  }
  if (!is_busy || is_silent_) return EndTurn();
  if (acks_left_ == 0) return BeginRound(in_flight, now_ms);
  if (now_ms >= usual_until_ms_) usual_round_ms_ = 0;
  if (now_ms < GetDeadlineMs()) return;
  next_check_ms_ = now_ms + kLateRoundMs;
  // Twice in a row, because a burst backs up for a moment at the fastest reader.
  if (!std::exchange(had_unsent_, has_unsent()) || !had_unsent_) return;
  phase_ = Phase::kClearing;
  turn_began_ms_ = now_ms;
  turn_ends_ms_ = now_ms + kSilentMsMax;
  // Only a delivery that is written from now on comes after all QoS 0.
  acks_left_ = in_flight + 1;
}

void Qos0Turns::OnAcknowledged(std::uint64_t now_ms) noexcept {
  is_silent_ = false;
  if (phase_ == Phase::kClearing) turn_ends_ms_ = now_ms + kSilentMsMax;
  if (acks_left_ == 0) return;
  if (--acks_left_ > 0) return;
  if (phase_ == Phase::kAlone) return RecordUsualRound(now_ms);
  if (phase_ == Phase::kFree) return;
  phase_ = Phase::kAlone;
  usual_round_ms_ = 0;
  turn_ends_ms_ = now_ms + std::clamp(now_ms - turn_began_ms_, kLateRoundMs, kAloneMsMax);
}

void Qos0Turns::EndTurn() noexcept {
  phase_ = Phase::kFree;
  acks_left_ = 0;
}

std::uint64_t Qos0Turns::GetDeadlineMs() const noexcept {
  if (!holds_qos0()) {
    if (!is_busy_ || is_silent_) return UINT64_MAX;
    return std::max(round_began_ms_ + 2 * usual_round_ms_ + kLateRoundMs, next_check_ms_);
  }
  if (is_busy_) return turn_ends_ms_;
  // The client may have nothing to do meanwhile, so this is a small part of the turn.
  const std::uint64_t idle_ms =
      std::clamp((busy_ms_ - turn_began_ms_) / 16, kIdleWindowMsMin, kIdleWindowMsMax);
  return std::min(turn_ends_ms_, busy_ms_ + idle_ms);
}

void Qos0Turns::BeginRound(std::uint32_t in_flight, std::uint64_t now_ms) noexcept {
  acks_left_ = std::max(in_flight, 1U);
  round_began_ms_ = now_ms;
  had_unsent_ = false;
}

void Qos0Turns::RecordUsualRound(std::uint64_t now_ms) noexcept {
  usual_round_ms_ = std::min(now_ms - round_began_ms_, kUsualRoundMsMax);
  usual_until_ms_ = now_ms + kUsualRoundValidMs + 10 * usual_round_ms_;
}

}  // namespace tern::session
