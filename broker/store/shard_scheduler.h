// Chooses the shards that a turn of the store runs, so that an idle shard costs a turn nothing.
//
// A shard is *due* from an input until it has run. It then stays *active* until the next *sweep*,
// so that its streams are flushed in every turn. A sweep runs all shards, for their deadlines and
// for the state that they poll. It follows any other turn within the interval.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "cluster/life/shard_range.h"

namespace tern::replica {

class ShardScheduler {
 public:
  static constexpr std::uint64_t kSweepIntervalMs = 10;
  // With many shards the interval grows, so that sweeps take a fixed share of the thread.
  static constexpr std::uint64_t kSweptShardsPerMs = 10;

  explicit ShardScheduler(const life::ShardRange& range)
      : shards_(range.List()), states_(range.shards) {}

  void MarkDue(std::uint32_t shard) {
    if (states_[shard].is_due) return;
    states_[shard].is_due = true;
    due_.push_back(shard);
    if (!std::exchange(states_[shard].is_active, true)) active_.push_back(shard);
  }
  // For an active shard: it stays so beyond this sweep.
  void KeepActive(std::uint32_t shard) { states_[shard].is_kept = true; }
  // The first turn from `due_ms` on is a sweep.
  void RequestSweep(std::uint64_t due_ms = 0) { deadline_ms_ = std::min(deadline_ms_, due_ms); }

  void BeginTurn(std::uint64_t now_ms) {
    if (is_sweep_) {
      std::erase_if(active_, [this](std::uint32_t shard) {
        State& state = states_[shard];
        state.is_active = std::exchange(state.is_kept, false) || state.is_due;
        return !state.is_active;
      });
    }
    is_sweep_ = now_ms >= std::min(deadline_ms_, next_sweep_ms_);
    if (!is_sweep_) return;
    deadline_ms_ = UINT64_MAX;
    next_sweep_ms_ = now_ms + std::max(kSweepIntervalMs, shards_.size() / kSweptShardsPerMs);
    for (const std::uint32_t shard : shards_) MarkDue(shard);
  }
  // The shards to run now. Each stays due until MarkDone(). Valid until the next call.
  [[nodiscard]] std::span<const std::uint32_t> TakeDue() {
    running_.swap(due_);
    due_.clear();
    return running_;
  }
  void MarkDone(std::uint32_t shard) { states_[shard].is_due = false; }

  [[nodiscard]] bool has_due() const { return !due_.empty(); }
  [[nodiscard]] const std::vector<std::uint32_t>& active() const { return active_; }
  [[nodiscard]] bool is_sweep() const { return is_sweep_; }
  // When the next turn has to come at the latest; UINT64_MAX if never.
  [[nodiscard]] std::uint64_t GetNextTurnMs() const {
    return is_sweep_ ? deadline_ms_ : std::min(deadline_ms_, next_sweep_ms_);
  }

 private:
  struct State {
    bool is_due = false;
    bool is_active = false;
    bool is_kept = false;
  };

  const std::vector<std::uint32_t> shards_;
  std::vector<State> states_;
  std::vector<std::uint32_t> due_;
  std::vector<std::uint32_t> running_;
  std::vector<std::uint32_t> active_;
  std::uint64_t deadline_ms_ = 0;
  std::uint64_t next_sweep_ms_ = 0;
  bool is_sweep_ = false;
};

}  // namespace tern::replica
