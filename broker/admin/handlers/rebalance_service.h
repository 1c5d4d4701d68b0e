// The calls of rebalance.proto, and the rebalance that this node coordinates.
// See ../README.md#rebalancing.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

#include "broker/admin/handlers/rebalance_planner.h"
#include "broker/admin/nodes/cluster.h"

namespace tern::admin {

class RebalanceService {
 public:
  // Adds its calls.
  explicit RebalanceService(Cluster& cluster);

  // Takes one step of a running rebalance. Main thread, at most once a second.
  void Poll();

 private:
  struct Run {
    const std::uint32_t id;
    const std::chrono::steady_clock::time_point start;
    RebalancePlanner planner;
  };

  // These require the mutex.
  [[nodiscard]] bool is_running() const { return run_ != nullptr && run_->planner.is_running(); }
  void Start(const ternmq::admin::v1::CoordinateRebalanceRequest& request);
  void Report(ternmq::admin::v1::Rebalance& status) const;

  const Cluster& cluster_;
  std::mutex mutex_;          // guards the pointer and the planner; not held during calls to nodes
  std::shared_ptr<Run> run_;  // the latest
};

}  // namespace tern::admin
