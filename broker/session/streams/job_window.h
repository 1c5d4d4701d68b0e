// How many jobs of a queue one member may hold.
//
// Jobs should not wait long at a worker. A job's wait is estimated as the time by which it took
// longer than the fastest one, so slow jobs alone do not cost a worker its parallelism.

#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "broker/streams/catalog.h"

namespace tern::session {

class JobWindow {
 public:
  void Configure(const streams::Queue& queue) {
    fixed_ = queue.prefetch;
    timeout_ms_ = queue.ack_timeout_ms;
  }

  // `depth`: the jobs that the member held after this one's delivery.
  void RecordAck(std::uint64_t held_ms, std::uint64_t depth) {
    is_stalled_ = false;
    const std::uint64_t wait_ms = held_ms - std::min(held_ms, fastest_ms_.value_or(0));
    fastest_ms_ = std::min(held_ms, fastest_ms_.value_or(held_ms));
    const std::uint64_t short_ms = timeout_ms_ / 4;
    const std::uint64_t wait_ms_max = std::min(short_ms, kWaitMsMax);
    // A job cannot be taken back, so a worker that always has some waiting gets no more.
    const bool may_starve =
        is_parallel_ || (4 * depth >= adaptive_ && wait_ms * adaptive_ <= kUsefulWaitMs * depth);
    if (wait_ms > wait_ms_max && !is_parallel_) {
      adaptive_ = static_cast<std::uint32_t>(
          std::clamp<std::uint64_t>(depth * wait_ms_max / wait_ms, 1, adaptive_));
    } else if ((may_starve && held_ms * adaptive_ <= short_ms * depth) ||
               (adaptive_ < kInitial && adaptive_ <= depth)) {
      adaptive_ = std::min<std::uint32_t>(adaptive_ + 1, UINT16_MAX);
    } else if (!is_parallel_ && adaptive_ > kInitial &&
               wait_ms * adaptive_ > std::max(kNeedlessWaitMs, *fastest_ms_) * depth) {
      --adaptive_;  // Otherwise each lucky sample would raise it for good.
    }
  }
  // The member has acknowledged a job out of order.
  void RecordParallelism() { is_parallel_ = true; }
  // The member's oldest job has timed out. It may have one beside those that have timed out, to
  // show that only they hang.
  void RecordStall() { is_stalled_ = true; }
  // A job has timed out or, with -1, such a job is acknowledged.
  void CountRevoked(int change) { revoked_ += static_cast<std::uint32_t>(change); }

  [[nodiscard]] std::uint32_t limit() const {
    const std::uint32_t jobs = fixed_ != 0 ? fixed_ : adaptive_ + (is_parallel_ ? revoked_ : 0);
    return is_stalled_ ? std::min(jobs, revoked_ + 1) : jobs;
  }
  [[nodiscard]] std::uint64_t timeout_ms() const { return timeout_ms_; }

 private:
  static constexpr std::uint32_t kInitial = 8;
  static constexpr std::uint64_t kUsefulWaitMs = 10;
  static constexpr std::uint64_t kNeedlessWaitMs = 12;
  // PINGRESP waits behind the jobs, and MQTT.js gives up on it after 30 s.
  static constexpr std::uint64_t kWaitMsMax = 7500;

  std::uint32_t fixed_ = 0;
  std::uint32_t adaptive_ = kInitial;
  std::uint32_t revoked_ = 0;
  std::uint64_t timeout_ms_ = 0;
  std::optional<std::uint64_t> fastest_ms_;
  bool is_parallel_ = false;
  bool is_stalled_ = false;
};

}  // namespace tern::session
