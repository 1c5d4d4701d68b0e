// The shards that one of a node's shard loops owns. They are consecutive.
#pragma once

#include <cstdint>

namespace tern::life {

struct ShardRange {
  static constexpr std::uint32_t kLoopsMax = 64;

  constexpr explicit ShardRange(std::uint32_t all_shards, std::uint32_t all_loops = 1,
                                std::uint32_t number = 0)
      : shards(all_shards),
        loops(all_loops),
        loop(number),
        first((loop * shards + loops - 1) / loops),
        end(((loop + 1) * shards + loops - 1) / loops) {}

  [[nodiscard]] constexpr bool Contains(std::uint32_t shard) const {
    return shard >= first && shard < end;
  }
  // Whatever is no shard belongs to the first loop.
  [[nodiscard]] constexpr std::uint32_t LoopOf(std::uint64_t shard) const {
    return loops == 1 || shard >= shards ? 0 : static_cast<std::uint32_t>(shard) * loops / shards;
  }
  // That loop also does the work of the node as a whole.
  [[nodiscard]] constexpr bool is_first() const { return loop == 0; }

  std::uint32_t shards;
  std::uint32_t loops;  // at most `shards`
  std::uint32_t loop;
  std::uint32_t first;
  std::uint32_t end;
};

}  // namespace tern::life
