#include "broker/session/send_window.h"

#include <algorithm>

namespace tern::session {

namespace {

// Delay that the broker's own turns and commits may add to a round trip.
constexpr std::uint32_t kRoundTripNoiseMs = 5;
// No distance explains more.
constexpr std::uint32_t kRoundTripMsMax = 1000;
// A slow client that acknowledges in batches looks distant until a larger window has been tried.
constexpr std::uint8_t kRoundsBetweenTrials = 32;

}  // namespace

static_assert(sizeof(SendWindow) == 12, "every durable session has one");

SendWindow::SendWindow(std::uint16_t initial, std::uint16_t grown_to) noexcept : initial_(initial) {
  while (initial != 0 && 2 * size() <= grown_to) ++doublings_;
}

void SendWindow::OnSent(const Sent& sent, const Limits& limits, std::uint64_t now_ms) noexcept {
  const auto fits = [&](std::uint64_t messages) {
    return messages <= limits.messages && messages * sent.bytes <= limits.bytes;
  };
  while (doublings_ > 0 && !fits(size())) --doublings_;
  const bool fills =
      sent.in_flight >= size() && base_ms_ != kUnknown && fits(std::uint64_t{2} * size());
  if (probe_ == Probe::kFull || (probe_ != Probe::kNone && !fills)) return;
  probe_ = sent.in_flight == 1 ? Probe::kEmpty : Probe::kPartial;
  if (fills) probe_ = Probe::kFull;
  sequence_ = static_cast<std::uint16_t>(sent.sequence);
  sent_ms_ = static_cast<std::uint32_t>(now_ms);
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
  UpdateBase(static_cast<std::uint32_t>(now_ms) - sent_ms_);
}

void SendWindow::OnFinished(std::uint64_t sequence, std::uint64_t now_ms) noexcept {
  if (!IsTimed(sequence)) return;
  const std::uint32_t elapsed_ms = static_cast<std::uint32_t>(now_ms) - sent_ms_;
  if (!is_received_) UpdateBase(elapsed_ms);
  Resize(is_received_ ? elapsed_ms / 2 : elapsed_ms);
  probe_ = Probe::kNone;
}

void SendWindow::UpdateBase(std::uint32_t round_trip_ms) noexcept {
  const auto sample = static_cast<std::uint16_t>(std::min(round_trip_ms, kRoundTripMsMax));
  if (probe_ == Probe::kEmpty && sample > base_ms_) {
    // The route may have become longer.
    base_ms_ = static_cast<std::uint16_t>(base_ms_ + (sample - base_ms_) / 4);
  } else if (probe_ == Probe::kEmpty || base_ms_ != kUnknown) {
    base_ms_ = std::min(base_ms_, sample);
  }
}

void SendWindow::Resize(std::uint32_t round_trip_ms) noexcept {
  if (round_trip_ms > std::min(base_ms_ * 7U / 4 + 4 * kRoundTripNoiseMs, kRoundTripMsMax)) {
    if (doublings_ == 1) paused_rounds_ = kRoundsBetweenTrials;
    if (doublings_ > 0) --doublings_;
  } else if (paused_rounds_ > 0) {
    --paused_rounds_;
  } else if (probe_ == Probe::kFull && has_backlog_ &&
             round_trip_ms <= base_ms_ * 5U / 4 + kRoundTripNoiseMs) {
    ++doublings_;
  }
}

}  // namespace tern::session
