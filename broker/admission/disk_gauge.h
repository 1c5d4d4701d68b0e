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

  // The deletion of a retained message is always accepted.
  [[nodiscard]] bool Rejects(std::uint64_t payload_bytes, bool retain) const noexcept {
    if (retain && payload_bytes == 0) return false;
    return full() || payload_bytes > payload_bytes_max();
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
  std::atomic<std::uint64_t> payload_bytes_max_{UINT64_MAX};
};

}  // namespace tern::admission
