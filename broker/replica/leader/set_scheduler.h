// Chooses the shard sets that a turn of the store runs, so that an idle shard costs a turn nothing.
//
// Whatever gives a set work marks it, and it then runs in every turn until the next sweep. A sweep
// runs all sets, for deadlines and for state that they poll. A turn that skips sets is followed by
// a sweep within the interval, so a missing mark delays work but never loses it.
//
// Pure; used on the store thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <span>
#include <vector>

namespace tern::replica {

class SetScheduler {
 public:
  static constexpr std::uint64_t kSweepIntervalMs = 10;
  // With many sets the interval grows, so that sweeps take a fixed share of the thread.
  static constexpr std::uint64_t kSweptSetsPerMs = 10;

  void Mark(std::uint32_t set) {
    if (set < is_marked_.size() && is_marked_[set] != 0) return;
    if (set >= is_marked_.size()) is_marked_.resize(set + 1);
    is_marked_[set] = 1;
    marked_.push_back(set);
  }
  // The first turn from `due_ms` on is a sweep.
  void RequestSweep(std::uint64_t due_ms = 0) { sweep_due_ms_ = std::min(sweep_due_ms_, due_ms); }

  // Fixes the sets of this turn, out of `sets`.
  void Schedule(std::uint32_t sets, std::uint64_t now_ms) {
    is_sweep_ = now_ms >= sweep_due_ms_;
    if (!is_sweep_) {
      scheduled_ = marked_;
      return;
    }
    sweep_due_ms_ = now_ms + std::max(kSweepIntervalMs, sets / kSweptSetsPerMs);
    marked_.clear();
    is_marked_.assign(sets, 0);
    scheduled_.resize(sets);
    std::iota(scheduled_.begin(), scheduled_.end(), 0U);
  }
  [[nodiscard]] std::span<const std::uint32_t> scheduled() const { return scheduled_; }
  [[nodiscard]] bool is_sweep() const { return is_sweep_; }
  [[nodiscard]] std::uint64_t sweep_due_ms() const { return sweep_due_ms_; }
  // A set was marked too late for this turn, so the next one should follow at once.
  [[nodiscard]] bool has_unscheduled() const { return marked_.size() > scheduled_.size(); }

 private:
  std::vector<std::uint8_t> is_marked_;
  std::vector<std::uint32_t> marked_;
  std::vector<std::uint32_t> scheduled_;
  std::uint64_t sweep_due_ms_ = 0;
  bool is_sweep_ = true;
};

}  // namespace tern::replica
