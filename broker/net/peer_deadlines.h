// Timers that judge a peer: keep alive, CONNECT and handshake timeouts, acknowledgement progress,
// lingering. A plain timer would blame the peer for time in which this process was not listening
// (SIGSTOP, a frozen container, a paused virtual machine, an overloaded loop). Two rules prevent
// it:
//
// 1. A deadline fires only after the loop has read every socket that was ready when it fell due.
//    OnTimer() gets the time up to which input has been read, which lags behind the loop's time.
// 2. After a stall no deadline fires during a short grace period, because reading is not enough
//    where the peer needs our answer first (a TLS handshake, a delivery that was not yet sent).
//
// Pure: time is a parameter. Home thread: the loop's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/net/timer_wheel.h"

namespace tern::net {

class PeerDeadlines {
 public:
  // A loop that loses this much time at once has stalled.
  static constexpr std::uint64_t kStallMs = 1000;
  // The grace period is as long as the stall, up to this.
  static constexpr std::uint64_t kGraceMsMax = 3000;

  explicit PeerDeadlines(std::uint64_t now_ms) noexcept : wheel_(now_ms), read_until_ms_(now_ms) {}

  void Arm(Timer& timer, std::uint64_t due_ms) noexcept { wheel_.Arm(timer, due_ms); }

  // The loop handles the events of a poll that began at `start_ms`. `polls_needed`: so many polls
  // in a row report every socket that was ready before the first; 1 if this one reported all.
  void RecordPoll(std::uint64_t start_ms, std::size_t polls_needed) noexcept;
  // The loop served nobody for `stall_ms`, until `now_ms`.
  void StartGrace(std::uint64_t now_ms, std::uint64_t stall_ms) noexcept;

  // Fires at most `max_timers`. False when more are due.
  bool FireDue(std::size_t max_timers);
  // A poll that begins at this time or later lets FireDue() make progress. Empty: nothing is armed.
  [[nodiscard]] std::optional<std::uint64_t> NextWork() noexcept;

 private:
  TimerWheel wheel_;
  std::uint64_t read_until_ms_;
  std::uint64_t grace_until_ms_ = 0;
  // A sweep is a run of polls that together report every socket that was ready at its start.
  std::uint64_t sweep_start_ms_ = 0;
  std::size_t sweep_polls_ = 0;
};

}  // namespace tern::net
