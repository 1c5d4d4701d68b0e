// Sizes a client's in-flight window from the round-trip times of its deliveries.
//
// One delivery at a time is timed. One that is sent into an empty window gives the base time: the
// client's distance. A distant client answers the last delivery of a full window as quickly, and
// its window doubles if messages are waiting. A slow client first works through all the others, and
// its window stays or halves. A client that acknowledges everything at intervals is measured
// against its interval instead. Pure; used by Outbound and by the store's QueueDispatcher.
#pragma once

#include <algorithm>
#include <cstdint>

namespace tern::session {

class SendWindow {
 public:
  // They bound growth, not the initial size.
  struct Limits {
    std::uint64_t messages = 0;
    std::uint64_t bytes = std::uint64_t{1} << 20U;
  };
  struct Sent {
    std::uint64_t sequence;
    std::uint32_t in_flight;  // including this one
    std::uint64_t bytes;
  };

  // PINGRESP waits behind the window, so that grows to at most ten messages per second of keep
  // alive.
  [[nodiscard]] static constexpr std::uint64_t LimitByKeepAlive(
      std::uint64_t messages, std::uint16_t keep_alive_s) noexcept {
    return keep_alive_s == 0 ? messages : std::min(messages, std::uint64_t{10} * keep_alive_s);
  }

  // `grown_to`: the size that the connection had reached under an earlier leader.
  explicit SendWindow(std::uint16_t initial = 0, std::uint16_t grown_to = 0) noexcept;

  [[nodiscard]] std::uint16_t size() const noexcept {
    return static_cast<std::uint16_t>(initial_ << doublings_);
  }

  // Without these calls the size is fixed.
  void OnSent(const Sent& sent, const Limits& limits, std::uint64_t now_ms) noexcept;
  // A message has to wait.
  void OnBacklog() noexcept { has_backlog_ = true; }
  // PUBREC.
  void OnReceived(std::uint64_t sequence, std::uint64_t now_ms) noexcept;
  void OnFinished(std::uint64_t sequence, std::uint64_t now_ms) noexcept;

 private:
  // What the timed delivery found. kFull: it filled a window that may double.
  enum class Probe : std::uint8_t { kNone, kEmpty, kPartial, kFull };
  static constexpr std::uint16_t kUnknown = 0x3FF;

  [[nodiscard]] bool IsTimed(std::uint64_t sequence) const noexcept;
  void UpdateBase(std::uint32_t round_trip_ms) noexcept;
  [[nodiscard]] std::uint32_t GetElapsedMs(std::uint64_t now_ms) const noexcept;
  // Whether the client was silent for most of this round, as it was for the last one.
  [[nodiscard]] bool DetectInterval(std::uint32_t elapsed_ms) noexcept;
  void Resize(std::uint32_t round_trip_ms, std::uint32_t base_ms, std::uint32_t max_ms) noexcept;

  std::uint32_t sent_ms_ : 24 = 0;      // low bits
  std::uint32_t silent_ticks_ : 8 = 0;  // from then until acknowledgements resumed; 0: not yet
  // Over about one window, in 1/256 bytes, so that a few large messages do not shrink it.
  std::int32_t mean_size_ = 0;
  std::uint16_t sequence_ = 0;  // low bits; Inflight spans fewer
  std::uint16_t base_ms_ : 10 = kUnknown;
  std::uint16_t paused_rounds_ : 6 = 0;
  std::uint16_t initial_;
  std::uint8_t interval_ticks_ = 0;  // 0: the client acknowledges continuously
  std::uint8_t doublings_ : 4 = 0;
  Probe probe_ : 2 = Probe::kNone;
  bool is_received_ : 1 = false;
  bool has_backlog_ : 1 = false;
};

}  // namespace tern::session
