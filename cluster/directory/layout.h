// How shards are grouped under leaders: in the shard sets of the bootstrap, or one set per shard.
//
//   founding(a - 1) -> preparing(a) -> per shard, for good
//                      preparing(a) -> founding(a), if the attempt is aborted
//
// Stored as a setting of the directory (FORMAT.md). Only the directory's leader changes it, one
// entry at a time (cluster/life/layout_coordinator.h). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/directory/directory.h"

namespace tern::directory {

inline constexpr std::string_view kLayoutKey = "layout";

struct Layout {
  enum class Phase : std::uint8_t { kFounding, kPreparing, kPerShard };

  Phase phase = Phase::kFounding;
  std::uint32_t attempt = 0;  // the latest one, counted from 1

  [[nodiscard]] bool is_preparing() const { return phase == Phase::kPreparing; }
  [[nodiscard]] bool is_per_shard() const { return phase == Phase::kPerShard; }
  // No attempt up to this one will ever be committed.
  [[nodiscard]] std::uint32_t GetAbortedAttempt() const {
    return phase == Phase::kFounding ? attempt : attempt - 1;
  }

  friend bool operator==(const Layout&, const Layout&) = default;
};

// The value of kLayoutKey. `layout.attempt` is not 0.
[[nodiscard]] std::string FormatLayout(const Layout& layout);
[[nodiscard]] Layout GetLayout(const Directory& directory);

// The current number of shard sets of a cluster that was bootstrapped with `founding_sets`.
[[nodiscard]] std::uint16_t CountShardSets(const Directory& directory, std::uint16_t founding_sets);

}  // namespace tern::directory
