// What a recovery would keep of a node's data, and what may be lost.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/recovery/replay.h"
#include "storage/home/identity.h"

namespace tern::recovery {

struct Report {
  std::vector<std::string> other_members;
  std::uint32_t shards = 0;                    // as far as this node's data shows their splits
  std::vector<std::uint32_t> lost_shards;      // the node has nothing of them
  std::vector<std::uint32_t> outdated_shards;  // it has data, but was no voter
  std::vector<std::uint64_t> last_outbox;      // by shard: the last number that its outbox gave
  std::uint64_t sessions = 0;
  std::uint64_t queued = 0;
  std::uint64_t retained = 0;
  std::uint64_t users = 0;
  std::uint64_t stream_count = 0;
  streams::Id last_stream_id = 0;  // the highest that group 0 or any shard knows
  std::uint64_t log_position = 0;  // the sum of the groups' last indexes
  std::uint64_t uncommitted = 0;
};

// Verifies and replays everything. Writes nothing.
Status MakeReport(const StoredGroups& stored, const home::Identity& identity,
                  const replica::ShardLimits& limits, Report& report);

// For the operator.
[[nodiscard]] std::string FormatReport(const home::Identity& identity, const Report& report);

}  // namespace tern::recovery
