// Which shard of a cluster has a client's session, and which one a topic's retained message.
//
// Part of what is stored: a shard is looked for where this says, so it never changes. FNV-1a (64
// bits) over the bytes, mixed once more because FNV leaves its upper bits poor on short texts
// (murmur's finalizer), and the upper half scaled to the number of shards. No secret key: all nodes
// must agree. Who chooses client identifiers to meet in one shard fills that shard only, and each
// shard has limits of its own.
#pragma once

#include <cstdint>
#include <string_view>

namespace tern::replica {

[[nodiscard]] constexpr std::uint64_t HashText(std::string_view text) {
  std::uint64_t hash = 0xCBF29CE484222325U;
  for (const char c : text) {
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001B3U;
  }
  hash = (hash ^ (hash >> 33)) * 0xFF51AFD7ED558CCDU;
  hash = (hash ^ (hash >> 33)) * 0xC4CEB9FE1A85EC53U;
  return hash ^ (hash >> 33);
}

// In [0, shards). Pure.
[[nodiscard]] constexpr std::uint32_t ShardOf(std::string_view text, std::uint32_t shards) {
  return static_cast<std::uint32_t>(((HashText(text) >> 32) * shards) >> 32);
}

// Stands for a verified user name in 8 bytes; 0 for an anonymous client.
[[nodiscard]] constexpr std::uint64_t HashUserName(std::string_view user_name) {
  return user_name.empty() ? 0 : HashText(user_name);
}

}  // namespace tern::replica
