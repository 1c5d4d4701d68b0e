// Lists that go through all shards: durable sessions, their subscriptions, and wills.
//
// A node lists from its own replicas and takes a shard that it does not host for an empty one. So
// each page comes from the leader of the cursor's shard, and ends before the first shard that
// another node leads. The cursors of these lists begin with the shard and are valid on every node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/admin/api/outcome.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/store/protocol/shard_map.h"

namespace tern::admin {

// Consecutive shards with the same leader.
struct ShardRange {
  std::string leader;
  std::uint32_t end = 0;     // the first shard after the range
  std::uint32_t shards = 0;  // of the cluster
  replica::ShardMap map;
};

// 0 for an empty or invalid cursor.
[[nodiscard]] std::uint32_t GetShardOfCursor(std::string_view cursor);

// Finds the range that begins at the cursor. Fails if its shard has no leader.
Outcome FindShardRange(const Cluster& cluster, std::string_view cursor, ShardRange& range);

// Removes the rows after the range from a page of its leader. If the page reached the end of the
// range, `next` becomes `cursor_of_end`.
template <typename Rows>
void ClipPage(const ShardRange& range, const std::string& cursor_of_end, Rows& rows,
              std::string& next) {
  if (range.end == range.shards) return;
  const auto is_beyond = [&range](const auto& row) {
    return range.map.ShardOfClient(row.client_id(), range.shards) >= range.end;
  };
  rows.erase(std::find_if(rows.begin(), rows.end(), is_beyond), rows.end());
  if (next.empty() || GetShardOfCursor(next) >= range.end) next = cursor_of_end;
}

}  // namespace tern::admin
