// Measures how long a shard thread has been silent while the control thread was running. A pause
// of the whole process is not a stall. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace tern::life {

class StallDetector {
 public:
  // From then on other nodes lead this node's shards.
  static constexpr std::uint64_t kStalledMs = 1000;
  // From then on the lease is not renewed. Clients of other nodes may be waiting for this one, and
  // it must be declared down well before their publishes time out.
  static constexpr std::uint64_t kHungMs = 3000;

  // Once per turn of the control thread.
  void Update(bool has_reported, std::uint64_t now_ms) {
    const std::uint64_t gap_ms = now_ms - std::exchange(updated_ms_, now_ms);
    silent_ms_ = has_reported ? 0 : silent_ms_ + std::min(gap_ms, kTurnGapMaxMs);
  }

  [[nodiscard]] std::uint64_t silent_ms() const { return silent_ms_; }
  [[nodiscard]] bool is_stalled() const { return silent_ms_ >= kStalledMs; }
  [[nodiscard]] bool is_hung() const { return silent_ms_ >= kHungMs; }

 private:
  static constexpr std::uint64_t kTurnGapMaxMs = 200;

  std::uint64_t updated_ms_ = 0;
  std::uint64_t silent_ms_ = 0;
};

}  // namespace tern::life
