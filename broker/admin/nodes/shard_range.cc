#include "broker/admin/nodes/shard_range.h"

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/nodes/cluster_calls.h"
#include "storage/base/fields.h"

namespace tern::admin {

std::uint32_t GetShardOfCursor(std::string_view cursor) {
  const auto bytes = ParseCursor(cursor);
  return bytes ? FieldReader(*bytes).Get<std::uint32_t>() : 0;
}

Outcome FindShardRange(Nodes& nodes, std::string_view cursor, ShardRange& range) {
  const auto leaders = nodes.ListShardLeaders();
  if (!leaders) return TooSlow();
  range.shards = static_cast<std::uint32_t>(leaders->size());
  range.end = std::min(GetShardOfCursor(cursor), range.shards - 1);
  range.leader = (*leaders)[range.end];
  if (range.leader.empty()) return NobodyLeads();
  while (range.end < range.shards && (*leaders)[range.end] == range.leader) ++range.end;
  return {};
}

}  // namespace tern::admin
