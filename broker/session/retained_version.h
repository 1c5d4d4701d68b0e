// The order of retained writes, which keeps a delayed live copy of an old value from following a
// new subscription's replay (G7). broker/store/README.md explains the protocol.
#pragma once

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <vector>

namespace tern::session {

// A position among the retained writes of one shard. All zero: unknown.
struct RetainedVersion {
  std::uint64_t sequence = 0;  // counts the shard's logged writes
  // Order the writes of QoS 0 that follow `sequence` and are not logged yet; 0 for a logged write.
  std::uint32_t term = 0;
  std::uint16_t step = 0;
  std::uint16_t shard = 0;

  [[nodiscard]] bool known() const noexcept { return sequence != 0 || term != 0 || step != 0; }
  // Both must be of the same shard.
  [[nodiscard]] bool IsAfter(const RetainedVersion& other) const noexcept {
    return std::tie(sequence, term, step) > std::tie(other.sequence, other.term, other.step);
  }
  bool operator==(const RetainedVersion&) const = default;
};

// The newest version of each shard at some moment, sorted by shard. A shard is left out if it has
// had no write for kFloorKeepMs.
using RetainedFloor = std::vector<RetainedVersion>;

// A live copy that is delayed for longer than this is no longer recognised as old.
inline constexpr std::uint64_t kFloorKeepMs = 120'000;

// A retained message of QoS 0 waits this long for its version, and is then routed without one.
inline constexpr std::uint64_t kVersionWaitMs = 500;

// Null if the floor leaves the shard out.
[[nodiscard]] inline const RetainedVersion* FindVersion(const RetainedFloor& floor,
                                                        std::uint32_t shard) {
  const auto found = std::ranges::lower_bound(floor, shard, {}, &RetainedVersion::shard);
  return found != floor.end() && found->shard == shard ? &*found : nullptr;
}

// Whether the write was stored when the floor was read.
[[nodiscard]] inline bool IsCovered(const RetainedVersion& version, const RetainedFloor& floor) {
  const RetainedVersion* const newest = FindVersion(floor, version.shard);
  return newest != nullptr && !version.IsAfter(*newest);
}

}  // namespace tern::session
