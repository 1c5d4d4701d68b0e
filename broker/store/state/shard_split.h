// How far a shard has come with its latest split. Part of its replicated state.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/routing/shard_hash.h"

namespace tern::replica {

struct ShardSplit {
  // In the table of ShardCounts.
  static constexpr std::string_view kRowKey = "p";

  enum class Stage : std::uint8_t {
    kFrozen = 1,      // The state is as it was at the split, and has both halves.
    kForgetting = 2,  // The child's sessions up to `last_seen` are gone.
    kDone = 3,
  };

  [[nodiscard]] static constexpr bool IsValid(std::uint32_t bootstrap_shards, std::uint32_t child) {
    return bootstrap_shards != 0 && child >= bootstrap_shards && child < UINT16_MAX;
  }
  [[nodiscard]] bool Moves(std::string_view client_id) const {
    return routing::ShardOfClient(client_id, bootstrap_shards, child + 1) == child;
  }

  std::uint32_t bootstrap_shards = 0;
  std::uint32_t child = 0;
  std::uint64_t term = 0;  // The child's terms begin after it, so its body IDs are new.
  Stage stage = Stage::kFrozen;
  std::string last_seen = {};  // a client ID
};

}  // namespace tern::replica
