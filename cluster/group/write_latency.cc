#include "cluster/group/write_latency.h"

#include <algorithm>
#include <utility>

namespace tern::group {

void WriteTimer::RecordSubmission(journal::Ticket ticket, std::uint64_t now_ms) {
  submitted_ = ticket;
  if (!has_pending_write()) StartTiming(now_ms);
}

void WriteTimer::StartTiming(std::uint64_t now_ms) {
  timed_ = submitted_;
  started_ms_ = now_ms;
}

void WriteTimer::RecordTurn(journal::Ticket durable, std::uint64_t now_ms) {
  const std::uint64_t gap_ms = now_ms - std::exchange(turn_ms_, now_ms);
  if (!has_pending_write()) return;
  const bool done = durable >= timed_;
  if (sample_.done) {
    sample_ = {.number = sample_.number + 1};
  } else if (!done) {
    sample_.pending_ms += std::min(gap_ms, kTurnGapMaxMs);
  }
  sample_.done = done;
  sample_.elapsed_ms = now_ms - started_ms_;
  if (!done) return;
  if (now_ms >= window_end_ms_) {
    longest_before_ms_ = std::exchange(longest_ms_, 0);
    window_end_ms_ = now_ms + kWindowMs;
  }
  longest_ms_ = std::max(longest_ms_, sample_.elapsed_ms);
  timed_ = journal::Ticket();
  if (submitted_ > durable) StartTiming(now_ms);
}

std::uint64_t WriteTimer::GetRecentLatencyMs() const {
  return std::max({longest_ms_, longest_before_ms_, sample_.elapsed_ms});
}

void SlowWriteDetector::Update(const WriteSample& sample, std::uint64_t now_ms,
                               std::uint64_t limit_ms) {
  const std::uint64_t gap_ms = now_ms - std::exchange(updated_ms_, now_ms);
  if (sample.number != finished_) Charge(sample, limit_ms);
  if (draining_) level_ms_ -= std::min(level_ms_, gap_ms);
  slow_ = slow_ ? level_ms_ != 0 : level_ms_ == kCapacityMs;
}

void SlowWriteDetector::Charge(const WriteSample& sample, std::uint64_t limit_ms) {
  if (sample.pending_ms >= limit_ms) {
    const std::uint64_t charge_ms =
        sample.pending_ms >= kHungMs ? kCapacityMs : std::min(sample.pending_ms, kChargeMaxMs);
    const std::uint64_t more_ms = charge_ms - std::min(charge_ms, charged_ms_);
    level_ms_ = std::min(level_ms_ + more_ms, kCapacityMs);
    charged_ms_ = charge_ms;
    draining_ = false;
  } else if (sample.done) {
    draining_ = true;
  }
  if (!sample.done) return;
  finished_ = sample.number;
  charged_ms_ = 0;
}

}  // namespace tern::group
