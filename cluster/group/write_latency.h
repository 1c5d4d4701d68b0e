// Measures how long the host's journal writes take, and decides whether that is a lasting problem.
// Pure: time is the turn's, in milliseconds, so nothing here reads a clock.
#pragma once

#include <cstdint>

#include "storage/journal/submission.h"

namespace tern::group {

// One timed write, finished or not.
struct WriteSample {
  std::uint64_t number = 0;
  bool done = true;
  // Upper bound: includes the time that the event loop took to submit it and to see the result.
  std::uint64_t elapsed_ms = 0;
  // Lower bound: the time for which the loop saw it pending. A busy or paused loop adds little.
  std::uint64_t pending_ms = 0;
};

// Times one write after another, from submission until it is reported durable.
class WriteTimer {
 public:
  // The most that the gap between two turns adds to WriteSample::pending_ms.
  static constexpr std::uint64_t kTurnGapMaxMs = 200;
  static constexpr std::uint64_t kWindowMs = 2000;

  // A write that somebody waits for was submitted.
  void RecordSubmission(journal::Ticket ticket, std::uint64_t now_ms);
  // Once per turn, with the last ticket that is durable.
  void RecordTurn(journal::Ticket durable, std::uint64_t now_ms);

  // As of the last RecordTurn().
  [[nodiscard]] const WriteSample& sample() const { return sample_; }
  [[nodiscard]] bool has_pending_write() const { return timed_ != journal::Ticket(); }
  // The longest write of the last one or two windows that had any, or the pending one if longer.
  [[nodiscard]] std::uint64_t GetRecentLatencyMs() const;

 private:
  void StartTiming(std::uint64_t now_ms);

  journal::Ticket submitted_;
  journal::Ticket timed_;  // 0: none
  std::uint64_t started_ms_ = 0;
  std::uint64_t turn_ms_ = 0;
  WriteSample sample_;
  std::uint64_t window_end_ms_ = 0;
  std::uint64_t longest_ms_ = 0;
  std::uint64_t longest_before_ms_ = 0;
};

// A leaky bucket: time spent in slow writes fills it, and time after a fast write drains it. The
// disk is slow from when the bucket is full until it is empty. No writes are no evidence.
class SlowWriteDetector {
 public:
  // Shorter writes are never slow.
  static constexpr std::uint64_t kSlowWriteMs = 200;
  static constexpr std::uint64_t kCapacityMs = 4000;
  // One write fills at most so much, so that a single hiccup decides nothing,
  static constexpr std::uint64_t kChargeMaxMs = kCapacityMs / 2;
  // unless it lasts this long.
  static constexpr std::uint64_t kHungMs = 5000;

  // Once per turn. A write is slow if it was pending for `limit_ms`.
  void Update(const WriteSample& sample, std::uint64_t now_ms,
              std::uint64_t limit_ms = kSlowWriteMs);

  [[nodiscard]] bool is_slow() const { return slow_; }
  // Some recent write was slow.
  [[nodiscard]] bool is_suspect() const { return level_ms_ != 0; }

 private:
  void Charge(const WriteSample& sample, std::uint64_t limit_ms);

  std::uint64_t level_ms_ = 0;
  std::uint64_t updated_ms_ = 0;
  std::uint64_t finished_ = 0;    // the number of the last write that was done
  std::uint64_t charged_ms_ = 0;  // for the write after it
  bool draining_ = true;
  bool slow_ = false;
};

// How long the write has been pending if that is slow, else 0.
[[nodiscard]] inline std::uint64_t GetSlowPendingMs(const WriteSample& write) {
  return !write.done && write.pending_ms >= SlowWriteDetector::kSlowWriteMs ? write.pending_ms : 0;
}

}  // namespace tern::group
