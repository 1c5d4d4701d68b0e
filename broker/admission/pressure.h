// How near the node is to its memory budget: one word that the watch writes and that every reactor
// reads once per turn. Beside it, what the watch, the store and the reactors tell each other about
// the store's memory.
#pragma once

#include <atomic>
#include <cstdint>

#include "storage/base/counter.h"

namespace tern::admission {

enum class Pressure : std::uint8_t {
  kNone,
  kHigh,  // Publishers are read one message at a time.
  kFull,  // They are read hardly at all, and only clients that resume a session are let in.
};

class PressureGauge {
 public:
  [[nodiscard]] Pressure level() const noexcept { return level_.load(std::memory_order_relaxed); }
  void Set(Pressure level) noexcept { level_.store(level, std::memory_order_relaxed); }

  // Written by the watch: the size that the store's buffers must shrink to. 0: no limit.
  [[nodiscard]] std::uint64_t reclaim_bytes() const noexcept {
    return reclaim_bytes_.load(std::memory_order_relaxed);
  }
  void SetReclaimBytes(std::uint64_t bytes) noexcept {
    reclaim_bytes_.store(bytes, std::memory_order_relaxed);
  }

  Gauge budget_bytes;  // written by the watch; 0: none

  // Written by the store.
  Gauge log_bytes;       // Raft log in memory
  Gauge backlog_bytes;   // queued messages and their index: what subscribers can free
  Gauge log_backlogged;  // shard threads whose proposals wait for room in the log

  // Written by reactors and store: retained QoS 0 messages between the two. Nobody waits for these.
  [[nodiscard]] std::int64_t retained_in_transit() const noexcept {
    return retained_in_transit_.load(std::memory_order_relaxed);
  }
  void AddRetainedInTransit(std::int64_t bytes) noexcept {
    retained_in_transit_.fetch_add(bytes, std::memory_order_relaxed);
  }

 private:
  std::atomic<Pressure> level_{Pressure::kNone};
  std::atomic<std::uint64_t> reclaim_bytes_{0};
  std::atomic<std::int64_t> retained_in_transit_{0};
};

}  // namespace tern::admission
