// Decides when a node that has come up has caught up, so that another node may be stopped. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "cluster/life/control_state.h"

namespace tern::life {

// This node's replica of one shard.
struct ReplicaProgress {
  std::uint64_t last = 0;  // log indexes, read after `behind`
  std::uint64_t applied = 0;
  std::optional<std::uint64_t> behind;  // entries, as the leader reports; absent without a report
};

class CatchUp {
 public:
  explicit CatchUp(directory::NodeId self) : self_(self) {}

  // Takes a sample, with one element for each shard. Returns how many shards are still awaited.
  [[nodiscard]] std::size_t CountPending(const DirectoryView& view,
                                         std::span<const ReplicaProgress> replicas);

 private:
  [[nodiscard]] bool IsLagging(std::size_t shard, const ReplicaProgress& replica);

  const directory::NodeId self_;
  // By shard, the index to reach. It never rises, so steady writes do not prolong the wait.
  std::map<std::size_t, std::uint64_t> targets_;
};

}  // namespace tern::life
