#include "broker/session/deliver/send_window.h"

#include <algorithm>
#include <utility>

namespace tern::session {

namespace {

// Delay that the broker's own turns and commits may add to a round trip.
constexpr std::uint32_t kRoundTripNoiseMs = 5;
// No distance explains more.
constexpr std::uint32_t kRoundTripMsMax = 1000;
// A slow client that acknowledges in batches looks distant until a larger window has been tried.
constexpr std::uint8_t kRoundsBetweenTrials = 32;

constexpr unsigned kMeanShift = 8;
constexpr std::uint32_t kSentMsMask = 0xFF'FFFF;
constexpr std::uint32_t kIntervalTickMs = 128;
// Earlier acknowledgements belong to the batch that made room for the timed delivery.
constexpr std::uint32_t kSilentTicksMin = 4;
constexpr std::uint32_t kIntervalTicksMin = 7;
constexpr std::uint32_t kIntervalTicksMax = 0xFF;

}  // namespace

static_assert(sizeof(SendWindow) == 16, "every durable session has one");

SendWindow::SendWindow(std::uint16_t initial, std::uint16_t grown_to) noexcept : initial_(initial) {
  while (initial != 0 && 2 * size() <= grown_to) ++doublings_;
}

void SendWindow::OnSent(const Sent& sent, const Limits& limits, std::uint64_t now_ms) noexcept {
  const auto size_now = static_cast<std::int32_t>(std::min(sent.bytes, limits.bytes) << kMeanShift);
  const bool decides_alone = mean_size_ == 0 || sent.bytes > limits.bytes / 2;
  mean_size_ += (size_now - mean_size_) / (decides_alone ? 1 : size());
  const auto fits = [&](std::uint64_t messages) {
    return messages <= limits.messages && messages * mean_size_ <= limits.bytes << kMeanShift;
  };
  while (doublings_ > 0 && !fits(size())) --doublings_;
  const bool fills =
      sent.in_flight >= size() && base_ms_ != kUnknown && fits(std::uint64_t{2} * size());
  if (probe_ == Probe::kFull || (probe_ != Probe::kNone && !fills)) return;
  probe_ = sent.in_flight == 1 ? Probe::kEmpty : Probe::kPartial;
  if (fills) probe_ = Probe::kFull;
  sequence_ = static_cast<std::uint16_t>(sent.sequence);
  sent_ms_ = static_cast<std::uint32_t>(now_ms) & kSentMsMask;
  silent_ticks_ = 0;
  is_received_ = false;
  has_backlog_ = false;
}

bool SendWindow::IsTimed(std::uint64_t sequence) const noexcept {
  return probe_ != Probe::kNone && static_cast<std::uint16_t>(sequence) == sequence_;
}

// PUBCOMP gives no base time, because PUBREL waits behind the rest of the window.
void SendWindow::OnReceived(std::uint64_t sequence, std::uint64_t now_ms) noexcept {
  if (!IsTimed(sequence) || is_received_) return;
  is_received_ = true;
  UpdateBase(GetElapsedMs(now_ms));
}

void SendWindow::OnFinished(std::uint64_t sequence, std::uint64_t now_ms) noexcept {
  const std::uint32_t elapsed_ms = GetElapsedMs(now_ms);
  if (elapsed_ms >= kSilentTicksMin * kIntervalTickMs && silent_ticks_ == 0) {
    silent_ticks_ =
        static_cast<std::uint8_t>(std::min(elapsed_ms / kIntervalTickMs, kIntervalTicksMax));
  }
  if (!IsTimed(sequence)) return;
  if (!is_received_) UpdateBase(elapsed_ms);
  if (DetectInterval(elapsed_ms)) {
    Resize(elapsed_ms, interval_ticks_ * kIntervalTickMs, UINT32_MAX);
  } else {
    Resize(is_received_ ? elapsed_ms / 2 : elapsed_ms, base_ms_, kRoundTripMsMax);
  }
  probe_ = Probe::kNone;
}

std::uint32_t SendWindow::GetElapsedMs(std::uint64_t now_ms) const noexcept {
  return (static_cast<std::uint32_t>(now_ms) - sent_ms_) & kSentMsMask;
}

bool SendWindow::DetectInterval(std::uint32_t elapsed_ms) noexcept {
  const std::uint32_t ticks = elapsed_ms / kIntervalTickMs;
  const auto is_about = [ticks](std::uint32_t other) { return ticks <= other * 5 / 4 + 1; };
  if (ticks < kIntervalTicksMin || ticks > kIntervalTicksMax || !is_about(silent_ticks_)) {
    interval_ticks_ = 0;
    return false;
  }
  // Only the initial window tells the interval. One that grows with the window is work.
  if (doublings_ > 0) return interval_ticks_ != 0;
  return is_about(std::exchange(interval_ticks_, static_cast<std::uint8_t>(ticks)));
}

void SendWindow::UpdateBase(std::uint32_t round_trip_ms) noexcept {
  const std::uint32_t sample = std::min(round_trip_ms, kRoundTripMsMax);
  std::uint32_t base_ms = base_ms_;
  if (probe_ == Probe::kEmpty && sample > base_ms) {
    // The route may have become longer.
    base_ms += (sample - base_ms) / 4;
  } else if (probe_ == Probe::kEmpty || base_ms != kUnknown) {
    base_ms = std::min(base_ms, sample);
  }
  base_ms_ = base_ms & kUnknown;
}

void SendWindow::Resize(std::uint32_t round_trip_ms, std::uint32_t base_ms,
                        std::uint32_t max_ms) noexcept {
  if (round_trip_ms > std::min(base_ms * 7 / 4 + 4 * kRoundTripNoiseMs, max_ms)) {
    if (doublings_ == 1) paused_rounds_ = kRoundsBetweenTrials;
    if (doublings_ > 0) --doublings_;
  } else if (paused_rounds_ > 0) {
    --paused_rounds_;
  } else if (probe_ == Probe::kFull && has_backlog_ &&
             round_trip_ms <= base_ms * 5 / 4 + kRoundTripNoiseMs) {
    ++doublings_;
  }
}

}  // namespace tern::session
