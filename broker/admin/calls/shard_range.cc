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
  std::vector<std::uint32_t> shards(range.shards);
  std::iota(shards.begin(), shards.end(), 0U);
  std::vector<std::string> leaders;
  if (Outcome found = cluster.nodes().FindLeaders(shards, leaders); !found.done()) return found;
  range.end = std::min(GetShardOfCursor(cursor), range.shards - 1);
  range.leader = leaders[range.end];
  if (range.leader.empty()) return ReportNoShardLeader();
  while (range.end < range.shards && leaders[range.end] == range.leader) ++range.end;
  return {};
}

}  // namespace tern::admin
