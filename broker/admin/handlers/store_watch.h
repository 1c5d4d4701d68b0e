// Measures how long this node's requests have waited for each shard and for each other node.
//
// Poll() posts a probe to each shard thread. The probe counts as a request, so the age also grows
// while that thread hangs. Calls that wait for new records or jobs (OpenCalls) do not count.
//
// Outlives the store's last turn. Any thread may call the const methods, which never wait for it.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "broker/admin/metrics.h"
#include "broker/admin/overview/node_problems.h"
#include "broker/admin/overview/request_age.h"
#include "broker/store/loop/shard_loops.h"

namespace tern::admin {

class StoreWatch {
 public:
  explicit StoreWatch(replica::ShardLoops& store)
      : store_(store), shard_ages_(store.map().capacity), probes_(store.all().size()) {}

  // The main thread, about once a second while the store runs.
  void Poll();

  // The longest first.
  [[nodiscard]] std::vector<NodeFacts::Wait> ListWaits() const;
  void RegisterMetrics(Metrics& metrics) const;

 private:
  struct Probe {
    std::optional<double> posted_s;  // while it is unanswered
    std::vector<NodeFacts::Wait> waits;
  };

  // These run on a shard thread.
  void RunProbe(replica::ShardLoop& loop);
  void AddPeerWaits(replica::Store& store, double now_s, std::vector<NodeFacts::Wait>& waits);

  replica::ShardLoops& store_;
  std::vector<RequestAge> shard_ages_;             // each is used by its shard's thread
  std::map<std::uint64_t, RequestAge> peer_ages_;  // by stream epoch; the first shard thread's
  bool is_stuck_ = false;                          // the main thread's

  mutable std::mutex mutex_;
  std::vector<Probe> probes_;  // by shard thread
};

}  // namespace tern::admin
