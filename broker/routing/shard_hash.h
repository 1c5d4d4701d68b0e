// The hash that assigns client IDs and retained topics to shards. Stored data is looked for where
// it says, so it can never change.
#pragma once

#include <cstdint>
#include <string_view>

namespace tern::routing {

// FNV-1a with MurmurHash3's finalizer, because FNV leaves the upper bits of short texts poor.
[[nodiscard]] constexpr std::uint64_t HashText(std::string_view text) {
  std::uint64_t hash = 0xCBF29CE484222325U;
  for (const char c : text) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001B3U;
  }
  hash = (hash ^ (hash >> 33)) * 0xFF51AFD7ED558CCDU;
  hash = (hash ^ (hash >> 33)) * 0xC4CEB9FE1A85EC53U;
  return hash ^ (hash >> 33);
}

// In [0, shards).
[[nodiscard]] constexpr std::uint32_t ShardOf(std::string_view text, std::uint32_t shards) {
  return static_cast<std::uint32_t>(((HashText(text) >> 32) * shards) >> 32);
}

// The shard of a client ID among `shards` shards that descend from `bootstrap` ones. Each split
// gives the upper half of a shard's hashes to its child (cluster/directory/shard_family.h).
[[nodiscard]] constexpr std::uint32_t ShardOfClient(std::string_view client_id,
                                                    std::uint32_t bootstrap, std::uint32_t shards) {
  const std::uint64_t hash = HashText(client_id) >> 32;
  auto shard = static_cast<std::uint32_t>(hash * bootstrap >> 32);
  for (std::uint32_t count = bootstrap; shard + count < shards; count *= 2) {
    if ((hash * count >> 31 & 1U) != 0) shard += count;
  }
  return shard;
}

}  // namespace tern::routing
