// What a node counts for each tenant. The cluster's figures are the sums over its nodes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace tern::tenancy {

// In the order of struct Quotas. Room in the first three is reserved before it is used.
enum Quota : std::uint8_t {
  kConnections,
  kSessions,
  kSubscriptions,
  kMessageRate,
  kByteRate,
  kStoredBytes,
};
inline constexpr std::size_t kCountQuotas = 3;
inline constexpr std::array<std::string_view, 6> kQuotaKeys = {
    "max_connections", "max_sessions",       "max_subscriptions",
    "publish_rate",    "publish_bytes_rate", "max_stored_bytes"};

// Indexes into Figures; part of the format. A pair is messages, then bytes.
namespace figure {
inline constexpr std::size_t kOnReactors = 0;  // by Quota: connections, 0, ephemeral subscriptions
inline constexpr std::size_t kReserved = 3;    // by Quota
inline constexpr std::size_t kInShards = 6;    // ShardUsage's first members, of the led shards
inline constexpr std::size_t kCoverage = 9;    // the sum of WeighShard() of those shards
inline constexpr std::size_t kPaused = 10;     // publishers that wait for the rate
inline constexpr std::size_t kPerSecond = 11;  // pair
// These only grow.
inline constexpr std::size_t kDrawn = 13;     // pair, from the RateBucket
inline constexpr std::size_t kReceived = 15;  // pair
inline constexpr std::size_t kSent = 17;      // pair
inline constexpr std::size_t kDropped = 19;
inline constexpr std::size_t kRejected = 20;  // by Quota
inline constexpr std::size_t kTotalsEnd = 26;
// Bytes, which are reported from format 13 on.
inline constexpr std::size_t kShardKinds = 26;     // the last members of ShardUsage
inline constexpr std::size_t kClientBacklog = 29;  // messages that wait for ephemeral clients
inline constexpr std::size_t kClientTexts = 30;    // see WeighText()
inline constexpr std::size_t kCount = 31;
}  // namespace figure

// Also a change of them, modulo 2^64.
using Figures = std::array<std::uint64_t, figure::kCount>;
// Messages, then bytes.
using Tokens = std::array<std::uint64_t, 2>;

struct ShardUsage {
  std::uint64_t sessions = 0;
  std::uint64_t subscriptions = 0;
  std::uint64_t bytes = 0;
  // Parts of `bytes`.
  std::uint64_t retained_bytes = 0;
  std::uint64_t global_bytes = 0;  // in global sessions and streams
  std::uint64_t text_bytes = 0;    // see WeighText()

  bool operator==(const ShardUsage&) const = default;
};
// Its members, and their indexes into Figures.
inline constexpr std::array<std::pair<std::uint64_t ShardUsage::*, std::size_t>, 6> kShardFigures{{
    {&ShardUsage::sessions, figure::kInShards},
    {&ShardUsage::subscriptions, figure::kInShards + 1},
    {&ShardUsage::bytes, figure::kInShards + 2},
    {&ShardUsage::retained_bytes, figure::kShardKinds},
    {&ShardUsage::global_bytes, figure::kShardKinds + 1},
    {&ShardUsage::text_bytes, figure::kShardKinds + 2},
}};

// A sum of these has the number of shards in its upper bits, and a checksum of them in the rest.
[[nodiscard]] constexpr std::uint64_t WeighShard(std::uint64_t shard) {
  return (std::uint64_t{1} << 44U) + shard * shard * shard % 1'000'003;
}

// What counts towards max_stored_bytes. The API uses these names.
inline constexpr std::array<std::string_view, 5> kStoredKinds = {"sessions", "retained", "streams",
                                                                 "clients", "global_copies"};

// Of the whole cluster.
struct Usage {
  std::uint64_t connections = 0;
  std::uint64_t sessions = 0;
  std::uint64_t subscriptions = 0;
  std::uint64_t stored_bytes = 0;
  Figures totals = {};
  std::array<std::uint64_t, kStoredKinds.size()> stored_by_kind = {};
  Quota scarce_rate = kMessageRate;  // the one for which its paused publishers wait
};

// Room in a quota. `reserved` counts against it until the reservation is settled.
struct Reservation {
  std::uint32_t granted = 0;
  std::uint32_t reserved = 0;
};

}  // namespace tern::tenancy
