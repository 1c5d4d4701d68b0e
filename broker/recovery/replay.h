// Brings the Raft groups of a stopped node to the end of their logs, in memory. Writes nothing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "broker/auth/accounts.h"
#include "broker/store/state/shard.h"
#include "broker/streams/catalog.h"
#include "cluster/directory/directory.h"
#include "storage/base/status.h"
#include "storage/journal/replay.h"
#include "storage/table/engine.h"

namespace tern::recovery {

// What a node has stored.
struct StoredGroups {
  const table::Engine& tables;
  const std::map<journal::GroupId, journal::RecoveredGroup>& logs;
};

// Where a group's log ends.
struct LogEnd {
  std::uint64_t index = 0;        // 0: the node has nothing of this group
  std::uint64_t term = 0;         // the highest that the node has seen
  std::uint64_t uncommitted = 0;  // commands that are not known to be committed
};

// The state of group 0.
struct Metadata {
  directory::Directory directory;
  std::shared_ptr<const auth::Accounts> accounts;
  std::set<std::string> changed_account_keys;  // since the checkpoint
  streams::Definitions definitions;
};

Status ReplayMetadata(const StoredGroups& stored, Metadata& metadata, LogEnd& end);
// `shard` is empty; `number` counts from 0.
Status ReplayShard(const StoredGroups& stored, std::uint32_t number, replica::Shard& shard,
                   LogEnd& end);

// Removes the sessions that the shard's children among `shards` shards have taken over, whether its
// own log has come so far or not.
Status FinishSplits(std::uint32_t number, std::uint32_t bootstrap_shards, std::uint32_t shards,
                    replica::Shard& shard);

// Reads every row, including those that a start leaves on disk, to verify the checksums.
Status VerifyTables(const table::Engine& tables);

}  // namespace tern::recovery
