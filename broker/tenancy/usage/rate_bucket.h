// A node's copy of a tenant's token buckets for messages and bytes. Every copy fills at the whole
// rate and pays for what all nodes draw, so no share lies unused. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "broker/tenancy/usage/figures.h"

namespace tern::tenancy {

// What one reactor has drawn and not spent.
struct Credit {
  Tokens tokens = {};
  std::uint64_t paused = 0;  // its publishers that wait, as the Ledger knows them
  double next_draw_ms = 0;   // by its share
  Quota exhausted = kMessageRate;
  std::uint32_t batch_ms = 5;  // A batch is what the rate yields in this time.
};

class RateBucket {
 public:
  // Per second; 0: unlimited. New rates start with a full bucket.
  void SetRates(const Tokens& rates);
  // Before the two below. Every node may draw the burst before it hears of the others.
  void Fill(std::uint64_t now_ms, std::size_t nodes);
  // Adds at least a batch to each part of `credit` that is below `wanted`, and returns 0; or
  // returns the milliseconds to wait. A reactor gets `share` of the rate while tokens are scarce.
  [[nodiscard]] std::uint64_t Draw(Credit& credit, const Tokens& wanted, double share,
                                   Tokens& drawn_us);
  // Draws travel as the time that yields them, so that a lowered rate does not reprice them.
  void ChargeRemote(const Tokens& drawn_us);
  // The rate that had less left after the last draw, on any node.
  [[nodiscard]] Quota scarce_rate() const { return scarce_rate_; }

 private:
  void NoteScarceRate();

  Quota scarce_rate_ = kMessageRate;
  Tokens rates_ = {};
  std::array<double, 2> levels_ms_ = {};  // as the time that yields them; negative: a debt
  double capacity_ms_ = 0;
  std::uint64_t now_ms_ = 0;
};

}  // namespace tern::tenancy
