// Keeps a cluster node unready from each registration until it has caught up (life::CatchUp).
//
// A follower that waits for a snapshot cannot tell that it lags, so this asks the shards' leaders.
// It does so on a thread that exists only during the wait.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <future>
#include <mutex>
#include <optional>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/admin/server.h"
#include "broker/net/licence.h"
#include "broker/store/loop/shard_loops.h"
#include "cluster/life/catch_up.h"

namespace tern::node {

class CatchUpWatch {
 public:
  CatchUpWatch(replica::ShardLoops& store, const admin::Cluster& cluster,
               const net::Licence& lease);

  // The main thread, about once a second while the store runs.
  void Poll();
  void Stop();

  // Has a reason while the node catches up, and is then ok only if no other node is ready. Any
  // thread.
  [[nodiscard]] admin::Health Check() const;

 private:
  struct State {
    std::uint64_t generation = 0;  // earlier incarnations of this process
    std::size_t pending = 0;       // shards
    bool is_last_resort = false;
  };

  [[nodiscard]] State GetState() const;
  void Run(State state);
  [[nodiscard]] std::optional<std::vector<life::ReplicaProgress>> ReadProgress(
      const directory::Nodes& members);

  replica::ShardLoops& store_;
  const life::Member& member_;
  const admin::Cluster& cluster_;
  const net::Licence& lease_;
  std::atomic<bool> is_stopping_{false};
  mutable std::mutex mutex_;
  State state_;  // under mutex_
  std::future<void> thread_;
};

}  // namespace tern::node
