// Turns a copy of a node's tables into the data of a cluster with that node as its only member.
#pragma once

#include <cstdint>
#include <string>

#include "broker/recovery/report.h"
#include "storage/home/data_directory.h"

namespace tern::recovery {

struct RebuildOptions {
  std::string address;  // of the node's cluster port
  replica::ShardLimits limits;
  std::uint64_t wall_time_ms = 0;  // for presence events
};

// `target` has the new identity, the copy of the tables and an empty journal. `logs` and `report`
// are of the original. On success `target` is durable and closed.
Status Rebuild(const std::map<journal::GroupId, journal::RecoveredGroup>& logs,
               const Report& report, const RebuildOptions& options, home::DataDirectory& target);

}  // namespace tern::recovery
