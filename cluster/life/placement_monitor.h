// Each node's view of replica placement: how long other nodes have been down, how many shards lack
// replicas, and the warnings about a cluster's shape. Runs on every node, so that the downtimes
// survive a change of the directory's leader. Home: the thread of group 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "cluster/directory/directory.h"
#include "storage/base/counter.h"

namespace tern::life {

// From this node's configuration.
struct PlacementOptions {
  std::string zone;
  bool arbiter = false;
  std::uint64_t replace_after_ms = 600'000;  // 0: never
  // Otherwise a new cluster has a replica on every founder, if that is more.
  bool is_factor_exact = false;
};

class PlacementMonitor {
 public:
  explicit PlacementMonitor(const directory::Directory& directory) : directory_(directory) {}

  // After each change of the directory. `registered`: it is not being replayed from an old state.
  void Update(bool registered, std::uint64_t now_ms);
  // Since this process saw the node up, or since it started. 0 for a node that is up.
  [[nodiscard]] std::uint64_t GetDowntimeMs(directory::NodeId node, std::uint64_t now_ms) const;

  // Any thread.
  [[nodiscard]] const Gauge& under_replicated() const { return under_replicated_; }
  [[nodiscard]] const Gauge& replication_factor() const { return replication_factor_; }

 private:
  void LogFactor();

  const directory::Directory& directory_;
  std::map<directory::NodeId, std::uint64_t> down_since_ms_;
  std::size_t logged_members_ = 0;
  std::size_t logged_factor_ = 0;
  std::string logged_disagreement_;
  Gauge under_replicated_;
  Gauge replication_factor_;
};

// Shards with a voter that is down, or with fewer voters than the cluster can and should have.
[[nodiscard]] std::size_t CountUnderReplicated(const directory::Directory& directory);

}  // namespace tern::life
