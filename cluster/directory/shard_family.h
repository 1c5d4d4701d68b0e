// How shards descend from those of the bootstrap. Pure.
//
// A doubling of N shards splits them in the order of their numbers, and the child of shard n is
// n + N. So the number of shards at bootstrap and the number today describe every split so far.

#pragma once

#include <bit>
#include <cstdint>

namespace tern::directory {

// The number of shards after the last complete doubling.
[[nodiscard]] constexpr std::uint32_t GetLastDoubling(std::uint32_t bootstrap,
                                                      std::uint32_t shards) {
  return bootstrap * std::bit_floor(shards / bootstrap);
}

// Whether none, one or several doublings of `bootstrap` give `shards`.
[[nodiscard]] constexpr bool IsDoubling(std::uint32_t bootstrap, std::uint32_t shards) {
  return shards >= bootstrap && GetLastDoubling(bootstrap, shards) == shards;
}

// `child` is at least `bootstrap`.
[[nodiscard]] constexpr std::uint32_t GetParent(std::uint32_t bootstrap, std::uint32_t child) {
  return child - GetLastDoubling(bootstrap, child);
}

// Where the sessions of `shard` are while there are only `shards` shards.
[[nodiscard]] constexpr std::uint32_t GetAncestor(std::uint32_t bootstrap, std::uint32_t shard,
                                                  std::uint32_t shards) {
  while (shard >= shards) shard = GetParent(bootstrap, shard);
  return shard;
}

// Among `shards` shards; 0 if there is none.
[[nodiscard]] constexpr std::uint32_t GetNewestChild(std::uint32_t bootstrap, std::uint32_t parent,
                                                     std::uint32_t shards) {
  std::uint32_t newest = 0;
  for (std::uint32_t count = bootstrap; parent + count < shards; count *= 2) {
    if (parent < count) newest = parent + count;
  }
  return newest;
}

}  // namespace tern::directory
