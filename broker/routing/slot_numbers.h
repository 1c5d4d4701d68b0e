// Gives out slot numbers: fresh ones, or ones whose former owner is gone for so long that no reader
// can hold a match of it.
//
// Numbers are reused a generation at a time, and each generation moves the stamp on. Whoever
// carries a list of slots out of its turn carries the stamp too: a match of the former owner was
// stamped before the new owner's birth, because the number became free only after the matching
// loop's quiet point.
//
// Used under the index's mutex, except Now().
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <vector>

#include "broker/routing/destination.h"
#include "broker/routing/epoch.h"

namespace tern::routing {

class SlotNumbers {
 public:
  struct Numbered {
    Slot slot;
    Stamp birth;
  };

  // Nothing when all 2^32 - 1 numbers are in use or waiting.
  std::optional<Numbered> Take() {
    if (ready_.empty()) StartGeneration();
    if (!ready_.empty()) {
      const Numbered numbered{ready_.back(), Stamp(stamp_.load(std::memory_order_relaxed))};
      ready_.pop_back();
      return numbered;
    }
    if (fresh_ == kEnd) return std::nullopt;
    return Numbered{Slot(fresh_++), Stamp(0)};
  }

  // The owner of `slot` was unlinked.
  void Release(Slot slot) {
    waiting_.push_back({slot, kOpen});
    ++open_;
  }
  [[nodiscard]] bool open() const noexcept { return open_ != 0; }

  // As Limbo::Close and Limbo::Collect.
  void Close(Period period) {
    for (auto at = waiting_.end() - static_cast<std::ptrdiff_t>(open_); at != waiting_.end();
         ++at) {
      at->period = period;
    }
    open_ = 0;
  }
  void Collect(Period horizon) {
    while (!waiting_.empty() && waiting_.front().period < horizon) {
      ripe_.push_back(waiting_.front().slot);
      waiting_.pop_front();
    }
  }

  // Moves the stamp on without reusing a number.
  Stamp Advance() noexcept {
    const std::uint32_t stamp = stamp_.load(std::memory_order_relaxed);
    if (stamp != kEnd) stamp_.store(stamp + 1, std::memory_order_release);
    return Now();
  }

  // Any thread.
  [[nodiscard]] Stamp Now() const noexcept { return Stamp(stamp_.load(std::memory_order_acquire)); }

  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_.size(); }
  // All numbers ever given out are below.
  [[nodiscard]] std::size_t end() const noexcept { return fresh_; }

  // Fewer ripe numbers than this do not make a generation, so that the stamp moves slowly: 2^32 of
  // them are good for 4 * 10^12 reuses. After that only fresh numbers are given out.
  static constexpr std::size_t kGeneration = 1024;

 private:
  static constexpr std::uint32_t kEnd = std::numeric_limits<std::uint32_t>::max();
  static constexpr Period kOpen{~std::uint64_t{0}};

  void StartGeneration() {
    if (ripe_.size() < kGeneration && (fresh_ != kEnd || ripe_.empty())) return;
    const std::uint32_t stamp = stamp_.load(std::memory_order_relaxed);
    if (stamp == std::numeric_limits<std::uint32_t>::max()) return;
    stamp_.store(stamp + 1, std::memory_order_release);
    ready_.swap(ripe_);
  }

  struct Waiting {
    Slot slot;
    Period period;
  };

  std::uint32_t fresh_ = 0;
  std::vector<Slot> ready_;      // the generation being given out
  std::vector<Slot> ripe_;       // the next one
  std::deque<Waiting> waiting_;  // for their grace period
  std::size_t open_ = 0;         // of these, not marked with a period yet
  std::atomic<std::uint32_t> stamp_{0};
};

}  // namespace tern::routing
