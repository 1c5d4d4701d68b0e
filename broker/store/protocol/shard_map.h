// Maps client IDs and retained topics to shards, and shards to Raft groups. Pure.
//
// Stored data is looked for where this says, so none of it can ever change. The hash has no secret
// key, because all nodes must agree. Client IDs that are chosen to collide fill only one shard,
// which has limits of its own.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/routing/shard_hash.h"
#include "cluster/directory/shard_family.h"

namespace tern::replica {

using routing::HashText;
using routing::ShardOf;

// Stands for a verified user name in 8 bytes; 0 for an anonymous client.
[[nodiscard]] constexpr std::uint64_t HashUserName(std::string_view user_name) {
  return user_name.empty() ? 0 : HashText(user_name);
}

// What is fixed for a process. Splits raise the current number of shards, from `at_start` up to
// `capacity`.
struct ShardMap {
  std::uint32_t shards = 1;  // at bootstrap; only these hold retained messages and streams
  // Retained messages are in the shards whose numbers are multiples of this. Above 1 only in some
  // clusters that were bootstrapped before cluster format 10.
  std::uint32_t retained_stride = 1;
  std::uint32_t at_start = shards;
  std::uint32_t capacity = at_start;

  [[nodiscard]] constexpr bool may_split() const { return capacity > at_start; }
  [[nodiscard]] constexpr std::uint32_t ShardOfClient(std::string_view client_id,
                                                      std::uint32_t count) const {
    return routing::ShardOfClient(client_id, shards, count);
  }
  [[nodiscard]] constexpr std::uint32_t GetAncestor(std::uint32_t shard,
                                                    std::uint32_t count) const {
    return directory::GetAncestor(shards, shard, count);
  }
  [[nodiscard]] constexpr std::uint32_t ShardOfRetained(std::string_view topic) const {
    return ShardOf(topic, CountRetainedShards()) * retained_stride;
  }
  [[nodiscard]] constexpr bool HoldsRetained(std::uint32_t shard) const {
    return shard < shards && shard % retained_stride == 0;
  }
  [[nodiscard]] constexpr std::uint32_t CountRetainedShards() const {
    return (shards + retained_stride - 1) / retained_stride;
  }
  // A filter without a wildcard can match only in ShardOfRetained(filter).
  [[nodiscard]] static constexpr bool IsExactFilter(std::string_view filter) {
    return filter.find_first_of("+#") == std::string_view::npos;
  }
  // Group 0 is the cluster directory.
  [[nodiscard]] static constexpr std::uint64_t GroupOf(std::uint32_t shard) { return shard + 1ULL; }

  friend bool operator==(const ShardMap&, const ShardMap&) = default;
};

}  // namespace tern::replica
