// Runs the threads of a busy node under Linux's SCHED_BATCH policy.
//
// Reactors, store, journal and peer threads wake each other with every batch. When no CPU is free,
// the woken thread normally preempts the one that is about to give it more work, so batches stay
// small. Under SCHED_BATCH it waits, with the same share of the CPU. But it also waits for the
// whole time slice of a program that never sleeps, so the node returns to the normal policy if its
// latency rises, and tries again with exponential backoff.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <system_error>

#include "storage/base/counter.h"

namespace tern::admission {

// Moves this process's threads from SCHED_OTHER to SCHED_BATCH, or back. Skips other policies.
[[nodiscard]] std::error_code SetBatchPolicy(bool is_batch);
// False if the calling thread was given another policy, for example by chrt or systemd, or if
// a system call filter might kill the process for switching. May fork, so call it at startup.
[[nodiscard]] bool MaySwitchPolicy();

// Since the start of the process.
struct PublishTotals {
  std::uint64_t count = 0;
  double latency_s = 0;
};

class BatchScheduling {
 public:
  using Clock = std::chrono::steady_clock;
  using SetPolicy = std::function<std::error_code(bool is_batch)>;

  // Starts at `rate_min` publishes per second and ends below half of that. 0: never starts.
  BatchScheduling(std::uint32_t rate_min, Clock::time_point now, SetPolicy set_policy);

  // Call about once a second. May block. If the policy is refused, it logs a warning and gives up.
  void Update(const PublishTotals& totals, Clock::time_point now);
  // Any thread: 1 or 0.
  [[nodiscard]] const Gauge& active() const { return active_; }

 private:
  void Start(double latency_s);
  void Stop();

  std::uint32_t rate_min_;
  const SetPolicy set_policy_;
  Clock::time_point last_update_;
  PublishTotals last_totals_;
  double usual_latency_s_ = 0;
  Clock::time_point retry_at_;
  Clock::duration backoff_{};
  Gauge active_;
};

}  // namespace tern::admission
