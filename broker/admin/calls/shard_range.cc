#include "broker/admin/calls/shard_range.h"

#include <numeric>

#include "broker/admin/calls/page.h"
#include "storage/base/fields.h"

namespace tern::admin {

std::uint32_t GetShardOfCursor(std::string_view cursor) {
  const auto bytes = ParseCursor(cursor);
  return bytes ? FieldReader(*bytes).Get<std::uint32_t>() : 0;
}

Outcome FindShardRange(const Cluster& cluster, std::string_view cursor, ShardRange& range) {
  range.shards = cluster.shards();
  range.map = cluster.map();
  const std::uint32_t first = std::min(GetShardOfCursor(cursor), range.shards - 1);
  std::vector<std::uint32_t> shards(range.shards - first);
  std::iota(shards.begin(), shards.end(), first);
  std::vector<std::string> leaders;
  if (Outcome found = cluster.AwaitLeaders(shards, 1, leaders); !found.done()) return found;
  range.leader = leaders.front();
  range.end = first;
  while (range.end < range.shards && leaders[range.end - first] == range.leader) ++range.end;
  return {};
}

}  // namespace tern::admin
