// Numbers that one thread counts and any thread reads: the hot path pays a plain load and store.
//
// A counter belongs to one loop (a reactor, a worker). Each loop has its own set, and whoever
// exports them adds the sets up when asked, so counting needs no atomic read-modify-write.
#pragma once

#include <atomic>
#include <cstdint>

namespace tern {

// Counts up. Add() from the owning thread only; Value() from any.
class Counter {
 public:
  void Add(std::uint64_t n = 1) noexcept {
    value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
  }
  [[nodiscard]] std::uint64_t Value() const noexcept {
    return value_.load(std::memory_order_relaxed);
  }

 private:
  std::atomic<std::uint64_t> value_{0};
};

// Goes up and down. Add() and Set() from the owning thread only; Value() from any. One loop's part
// of a sum may be negative (what one loop made, another destroyed); only the sum means something.
class Gauge {
 public:
  void Add(std::int64_t n = 1) noexcept {
    value_.store(value_.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
  }
  // For a gauge that several threads add to at the same time.
  void AddShared(std::int64_t n) noexcept { value_.fetch_add(n, std::memory_order_relaxed); }
  void Set(std::int64_t value) noexcept { value_.store(value, std::memory_order_relaxed); }
  [[nodiscard]] std::int64_t Value() const noexcept {
    return value_.load(std::memory_order_relaxed);
  }

 private:
  std::atomic<std::int64_t> value_{0};
};

}  // namespace tern
