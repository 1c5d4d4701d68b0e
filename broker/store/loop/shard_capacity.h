// How many shards a process starts with, and how many it makes room for.

#pragma once

#include <cstdint>

#include "storage/home/data_directory.h"

namespace tern::replica {

// All 0: the shards of the bootstrap, and no room for more.
struct ShardCapacity {
  std::uint32_t at_start = 0;  // see ShardMap
  std::uint32_t capacity = 0;
  std::uint32_t stored = 0;  // see life::MemberOptions
};

// `configured` is cluster.shards. It adds room if it is the next doubling, or any doubling on a new
// node. Room is never taken back, because a split may have begun to use it.
[[nodiscard]] ShardCapacity PlanShardCapacity(home::DataDirectory& data, std::uint32_t configured,
                                              bool is_standalone);

}  // namespace tern::replica
