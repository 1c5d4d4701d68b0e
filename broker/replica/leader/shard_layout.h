// Which shard stores a client's session or a topic's retained message, and which shard set a shard
// belongs to. Pure.
//
// `shards` and `retained_stride` are fixed at bootstrap, so stored data never moves. `sets` only
// groups shards under leaders: set n has the shards whose numbers leave n when divided by it.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/replica/leader/placement.h"

namespace tern::replica {

// Valid if the stride is 1, or `sets` is the stride or `shards`.
struct ShardLayout {
  std::uint32_t shards = 1;
  std::uint32_t sets = 1;
  // Retained messages are in the shards whose numbers are multiples of this. Above 1 only in a
  // cluster that was bootstrapped with that many sets before cluster format 10.
  std::uint32_t retained_stride = 1;

  [[nodiscard]] constexpr std::uint32_t ShardOfClient(std::string_view client_id) const {
    return ShardOf(client_id, shards);
  }
  [[nodiscard]] constexpr std::uint32_t ShardOfRetained(std::string_view topic) const {
    return ShardOf(topic, CountRetainedShards()) * retained_stride;
  }

  [[nodiscard]] constexpr std::uint32_t SetOfShard(std::uint32_t shard) const {
    return shard % sets;
  }
  // The shard's position among those of its set.
  [[nodiscard]] constexpr std::uint32_t IndexInSet(std::uint32_t shard) const {
    return shard / sets;
  }
  [[nodiscard]] constexpr std::uint32_t SetOfClient(std::string_view client_id) const {
    return sets == 1 ? 0 : SetOfShard(ShardOfClient(client_id));
  }
  [[nodiscard]] constexpr std::uint32_t SetOfRetained(std::string_view topic) const {
    return CountRetainedSets() == 1 ? 0 : SetOfShard(ShardOfRetained(topic));
  }

  // Either all shards of a set hold retained messages, or none does.
  [[nodiscard]] constexpr bool SetHoldsRetained(std::uint32_t set) const {
    return set % retained_stride == 0;
  }
  [[nodiscard]] constexpr std::uint32_t CountRetainedShards() const {
    return (shards + retained_stride - 1) / retained_stride;
  }
  [[nodiscard]] constexpr std::uint32_t CountRetainedSets() const {
    return (sets + retained_stride - 1) / retained_stride;
  }

  // A filter without a wildcard can match only in ShardOfRetained(filter); any other in every shard
  // that holds retained messages.
  [[nodiscard]] static constexpr bool IsExactFilter(std::string_view filter) {
    return filter.find_first_of("+#") == std::string_view::npos;
  }

  friend bool operator==(const ShardLayout&, const ShardLayout&) = default;
};

}  // namespace tern::replica
