// The shards that one of a node's shard loops owns: consecutive ones among the first `period`, and
// all their descendants. A shard that splits therefore shares its loop with its child.

#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace tern::life {

struct ShardRange {
  static constexpr std::uint32_t kLoopsMax = 64;

  // `all_shards` is `first_shards` after some doublings, by default none.
  constexpr explicit ShardRange(std::uint32_t first_shards, std::uint32_t all_loops = 1,
                                std::uint32_t number = 0, std::uint32_t all_shards = 0)
      : period(first_shards),
        shards(all_shards == 0 ? period : all_shards),
        loops(all_loops),
        loop(number),
        first((loop * period + loops - 1) / loops),
        end(((loop + 1) * period + loops - 1) / loops) {}

  [[nodiscard]] constexpr ShardRange OfLoop(std::uint32_t number) const {
    return ShardRange(period, loops, number, shards);
  }
  [[nodiscard]] constexpr bool Contains(std::uint32_t shard) const {
    return shard < shards && Fold(shard) >= first && Fold(shard) < end;
  }
  // Whatever is no shard belongs to the first loop.
  [[nodiscard]] constexpr std::uint32_t LoopOf(std::uint64_t shard) const {
    if (loops == 1 || shard >= shards) return 0;
    return Fold(static_cast<std::uint32_t>(shard)) * loops / period;
  }
  // Those below `limit`, in rising order.
  [[nodiscard]] std::vector<std::uint32_t> List(std::size_t limit = SIZE_MAX) const {
    std::vector<std::uint32_t> list;
    for (std::uint32_t shard = first; shard < shards && shard < limit; shard = GetNext(shard)) {
      list.push_back(shard);
    }
    return list;
  }
  // The size of List(limit).
  [[nodiscard]] constexpr std::uint32_t Count(std::uint32_t limit) const {
    limit = std::min(limit, shards);
    return limit / period * (end - first) + std::clamp(limit % period, first, end) - first;
  }
  // For a shard of this range: the one after it, and its position in List().
  [[nodiscard]] constexpr std::uint32_t GetNext(std::uint32_t shard) const {
    return Fold(shard) + 1 < end ? shard + 1 : shard + 1 + period - (end - first);
  }
  [[nodiscard]] constexpr std::uint32_t GetPosition(std::uint32_t shard) const {
    return shard < period ? shard - first : shard / period * (end - first) + shard % period - first;
  }
  // That loop also does the work of the node as a whole.
  [[nodiscard]] constexpr bool is_first() const { return loop == 0; }

  std::uint32_t period;
  std::uint32_t shards;  // that the process has room for
  std::uint32_t loops;   // at most `period`
  std::uint32_t loop;
  std::uint32_t first;
  std::uint32_t end;

 private:
  [[nodiscard]] constexpr std::uint32_t Fold(std::uint32_t shard) const {
    return shard < period ? shard : shard % period;
  }
};

}  // namespace tern::life
