// Runs adaptive group commit (README.md) on a shard thread. Sporadic publishes wait twice:
//
//   reactor -> held here -> request tick -> leader, on any node -> lazy proposal -> commit tick
//
// Any other request releases the held ones first, so requests keep their order.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "broker/net/loop.h"
#include "broker/store/leader/commit_pacer.h"

namespace tern::replica {

// Ticks at multiples of `interval_ns` on the wall clock, so that the nodes of a cluster tick
// together. If their clocks differ, a publish waits up to one interval longer.
[[nodiscard]] PacingOptions AlignToWallClock(std::uint64_t interval_ns);

class GroupCommit {
 public:
  // With so many, waiting for more saves nothing.
  static constexpr std::size_t kHeldPublishesMax = 256;
  static constexpr std::size_t kHeldAcknowledgementsMax = 256;

  // The requests of a batch if all of them may wait, else zeros.
  struct Delayable {
    std::size_t publishes = 0;
    std::size_t acknowledgements = 0;  // They wait for ticks that publishes have started.

    [[nodiscard]] std::size_t total() const { return publishes + acknowledgements; }
  };

  GroupCommit(net::Loop& loop, const PacingOptions& options, bool is_clustered);

  // Any thread.
  [[nodiscard]] const PacingOptions& options() const { return options_; }
  [[nodiscard]] const Counter& delayed() const { return pacer_.delayed(); }
  [[nodiscard]] const Gauge& held_publishes() const { return held_publishes_; }
  [[nodiscard]] const Gauge& held_acknowledgements() const { return held_acknowledgements_; }
  // Any thread: runs a batch of requests on the loop. `is_brief`: see Loop::PostBrief().
  void Post(std::unique_ptr<net::Task> batch, Delayable delayable, bool is_brief);

  [[nodiscard]] CommitPacer& pacer() { return pacer_; }
  // After the inbox, and before the leaders run.
  void BeginTurn();
  // After the leaders have proposed. Returns true if lazy proposals are to be submitted now.
  [[nodiscard]] bool EndTurn();

 private:
  void TakeBatch(std::unique_ptr<net::Task> batch, Delayable delayable);
  void ReleaseHeld();

  net::Loop& loop_;
  const PacingOptions options_;
  const bool is_clustered_;
  BatchTicker ticker_;  // of requests
  CommitPacer pacer_;
  std::vector<std::unique_ptr<net::Task>> held_;
  Gauge held_publishes_;
  Gauge held_acknowledgements_;
  bool has_ticked_ = false;  // in this turn
  std::uint64_t alarm_ns_ = BatchTicker::kNever;
  std::atomic<bool> is_ticking_{false};  // the loop wakes up within an interval
};

}  // namespace tern::replica
