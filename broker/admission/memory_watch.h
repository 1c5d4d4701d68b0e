// Compares the memory of this process with the node's budget and says how near it is.
//
// What counts is what the kernel counts, resident memory: it is what the machine runs out of, and
// it forgets nothing. It is looked at every few milliseconds on a loop that is no reactor's. At
// `high` publishers are read one message at a time (see Sessions), at `full` nobody new is let in.
// Before either, the store is asked to checkpoint and evict.
// Each level is left only some way below where it was entered, so that it does not flutter. The
// allocator keeps what was freed, so above `high` it is asked now and then to give it back.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "broker/admission/pressure.h"
#include "broker/net/loop.h"
#include "broker/net/timer_wheel.h"
#include "storage/base/counter.h"

namespace tern::admission {

// The level at `used` of `budget` bytes, coming from `before`.
[[nodiscard]] Pressure LevelAt(std::uint64_t used, std::uint64_t budget, Pressure before) noexcept;

class MemoryWatch final : private net::TimerOwner {
 public:
  // While memory use is steady, the period grows with the distance to the first threshold.
  static constexpr std::uint32_t kPeriodMs = 20;
  static constexpr std::uint32_t kPeriodMsMax = 500;
  static constexpr std::uint64_t kReliefMs = 2000;

  // Where a test puts its own memory; all are called on `home`.
  struct Memory {
    std::function<std::uint64_t()> used_bytes;
    std::function<void()> give_back;
    std::function<void()> wake_store = {};  // PressureGauge::reclaim_bytes() has changed
  };
  // That of this process.
  [[nodiscard]] static Memory OfProcess();

  // `home` and `gauge` outlive this. Starts when Begin() is called, before `home` runs or on its
  // thread.
  MemoryWatch(net::Loop& home, std::uint64_t budget_bytes, PressureGauge& gauge,
              Memory memory = OfProcess());

  void Begin();

  // Any thread.
  // In force from the next look on.
  void SetBudget(std::uint64_t bytes) noexcept {
    budget_bytes_.store(bytes, std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t budget_bytes() const noexcept {
    return budget_bytes_.load(std::memory_order_relaxed);
  }
  // What the process may still take before the pressure is high. Negative if it has taken more.
  [[nodiscard]] std::int64_t GetSpareBytes() const;
  [[nodiscard]] Pressure level() const noexcept { return gauge_.level(); }
  [[nodiscard]] const Gauge& used_bytes() const noexcept { return used_bytes_; }
  [[nodiscard]] const Counter& times_high() const noexcept { return times_high_; }
  [[nodiscard]] const Counter& times_full() const noexcept { return times_full_; }
  [[nodiscard]] const Counter& reclaims() const noexcept { return reclaims_; }
  // Whether queued messages take so much memory that delivering them can end Pressure::kFull.
  [[nodiscard]] bool CanDrainingRelieve() const noexcept;

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void Enter(Pressure level, std::uint64_t used);
  // Returns whether reclaiming has just begun.
  bool UpdateReclaim(std::uint64_t used, std::uint64_t now_ms);
  [[nodiscard]] bool IsReleaseDue(std::uint64_t used, std::uint64_t now_ms);
  [[nodiscard]] std::uint64_t ChoosePeriodMs(std::uint64_t used, std::uint64_t now_ms);

  net::Loop& home_;
  std::atomic<std::uint64_t> budget_bytes_;
  PressureGauge& gauge_;
  const Memory memory_;
  std::uint64_t relieved_ms_ = 0;
  std::uint64_t store_peak_bytes_ = 0;  // since memory was last released
  std::uint64_t near_peak_ms_ = 0;      // when the store last held about that much
  std::uint64_t next_reclaim_line_ms_ = 0;
  std::uint64_t steady_bytes_ = 0;  // about what has been used since steady_since_ms_
  std::uint64_t steady_since_ms_ = 0;
  net::Timer timer_;
  Gauge used_bytes_;
  Counter times_high_;
  Counter times_full_;
  Counter reclaims_;
};

// `setting` where it is not 0; otherwise 75 % of the memory that the control group of this process
// or the machine allows.
[[nodiscard]] std::uint64_t BudgetOf(std::uint64_t setting);

}  // namespace tern::admission
