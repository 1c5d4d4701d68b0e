// Whether the node may take messages that have to be stored. The watch writes it, and every
// reactor reads it for each such message.
#pragma once

#include <atomic>
#include <cstdint>

namespace tern::admission {

class DiskGauge {
 public:
  [[nodiscard]] bool full() const noexcept { return full_.load(std::memory_order_relaxed); }
  void Set(bool full) noexcept { full_.store(full, std::memory_order_relaxed); }

  // Every node rejects what a full peer would have to replicate (cluster/life/README.md).
  void SetLimitsCluster(bool limits) noexcept {
    limits_cluster_.store(limits, std::memory_order_relaxed);
  }
  [[nodiscard]] bool limits_cluster() const noexcept {
    return limits_cluster_.load(std::memory_order_relaxed);
  }
  void SetPeerFull(bool full) noexcept { peer_full_.store(full, std::memory_order_relaxed); }
  [[nodiscard]] bool any_full() const noexcept {
    return full() || peer_full_.load(std::memory_order_relaxed);
  }

  // The deletion of a retained message is always accepted.
  [[nodiscard]] bool Rejects(std::uint64_t payload_bytes, bool retain) const noexcept {
    if (retain && payload_bytes == 0) return false;
    return any_full() || payload_bytes > payload_bytes_max();
  }
  [[nodiscard]] std::uint64_t payload_bytes_max() const noexcept {
    return payload_bytes_max_.load(std::memory_order_relaxed);
  }
  void LimitPayloads(std::uint64_t bytes) noexcept {
    payload_bytes_max_.store(bytes, std::memory_order_relaxed);
  }

  // A payload is stored once in each shard with a subscriber. Call this before other threads run.
  void SetFanOut(std::uint64_t shards, std::uint64_t reactors) noexcept {
    fan_out_ = shards * reactors;
    reactors_ = reactors;
  }
  // Whether this much on each reactor could overrun the reserve before the disk is sampled as full.
  [[nodiscard]] bool MayOverrun(std::uint64_t payload_bytes) const noexcept {
    return payload_bytes * fan_out_ > payload_bytes_max();
  }
  // What one reactor's unanswered payloads add to the size of the next. Backpressure, which
  // MayOverrun() starts, must come before a rejection.
  [[nodiscard]] std::uint64_t WeighUnanswered(std::uint64_t payload_bytes) const noexcept {
    return reactors_ == 1 ? payload_bytes / 2 : payload_bytes;
  }

 private:
  std::uint64_t reactors_ = 1;
  std::uint64_t fan_out_ = 1;
  std::atomic<bool> full_{false};
  std::atomic<bool> limits_cluster_{false};
  std::atomic<bool> peer_full_{false};
  std::atomic<std::uint64_t> payload_bytes_max_{UINT64_MAX};
};

}  // namespace tern::admission
