#include "broker/store/loop/shard_capacity.h"

#include <algorithm>
#include <string>

#include "cluster/directory/directory.h"
#include "cluster/life/directory_machine.h"

namespace tern::replica {
namespace {

// As of the last checkpoint. Whoever loads the directory reports it if it is damaged.
std::uint32_t CountShardsOfDirectory(const table::Engine& tables) {
  std::string row;
  directory::Directory directory;
  const bool is_read =
      tables.Get(table::ShardId(0), table::Table::kShard, life::kDirectoryRowKey, row).ok() &&
      directory.Decode(AsBytes(row)).ok();
  return is_read ? directory.placement().CountServingShards() : 0;
}

}  // namespace

// The group of shard n has the number n + 1, so the highest group is a number of shards.
ShardCapacity PlanShardCapacity(home::DataDirectory& data, std::uint32_t configured,
                                bool is_standalone) {
  const std::uint32_t bootstrap = data.identity().shards;
  const auto states = data.tables().Shards();
  const auto& logs = data.recovery().groups;
  ShardCapacity plan;
  plan.stored = std::max(bootstrap, states.empty() ? 0 : states.rbegin()->first.raw());
  plan.at_start =
      is_standalone ? plan.stored : std::max(bootstrap, CountShardsOfDirectory(data.tables()));
  const std::uint32_t logged = logs.empty() ? 0 : logs.rbegin()->first.raw();
  const std::uint32_t used = std::max({plan.at_start, plan.stored, logged});
  plan.capacity = directory::IsDoubling(bootstrap, used)
                      ? used
                      : 2 * directory::GetLastDoubling(bootstrap, used);
  if (directory::IsDoubling(bootstrap, configured) &&
      (configured == 2 * plan.capacity || logged == 0)) {
    plan.capacity = configured;
  }
  return plan;
}

}  // namespace tern::replica
