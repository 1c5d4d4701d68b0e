// Cluster-wide figures on every node: the overview calls, and periodic samples of the same overview
// for the history, the problems, $SYS and the ternmq_clusterwide_* metrics.
//
// Each node records the whole cluster's history, so a node's past outlives it. A node that starts
// copies the history from the others.
//
// Life: made by the node before its metrics and calls; outlives the admin port. Poll() runs on the
// main thread, and the const methods on any.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/admin/handlers/node_reporter.h"
#include "broker/admin/handlers/problem_service.h"
#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/metrics.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admin/overview/history.h"
#include "broker/admin/sys_topics.h"

namespace tern::admin {

class OverviewService {
 public:
  // Adds its calls. `quorum` is null on a standalone node. A `sys_interval` of 0 turns $SYS off.
  OverviewService(NodeReporter reporter, const QuorumWatch* quorum, Cluster& cluster,
                  std::chrono::seconds sys_interval);

  void AddClusterMetrics(Metrics& metrics) const;
  void AddClusterSysTopics(SysTopics& topics) const;

  // Call about once a second. Takes a sample if one is due, and then waits up to a second for a
  // node that is silent.
  void Poll();

 private:
  using Clock = std::chrono::steady_clock;
  using Overview = ternmq::admin::v1::GetOverviewResponse;
  using Totals = ternmq::admin::v1::Totals;

  [[nodiscard]] Outcome ReadOwnNode(ternmq::admin::v1::OverviewNode& node) const;
  [[nodiscard]] Outcome CollectOverview(std::chrono::seconds patience, Overview& overview) const;
  Outcome CollectReports(std::chrono::seconds patience, Overview& overview) const;
  [[nodiscard]] Outcome CollectHistory(std::uint32_t duration_s, std::chrono::seconds patience,
                                       ternmq::admin::v1::GetHistoryResponse& response) const;

  void StoreTotals(const Overview& overview, Clock::time_point taken);
  void RecordStep(Overview overview, std::int64_t step_s, Clock::time_point taken);
  void CopyHistoryFromPeers();
  // Of the last sample; empty if that is too old, or this node has no lease.
  [[nodiscard]] Totals GetFreshTotals() const;

  const NodeReporter reporter_;
  const QuorumWatch* const quorum_;
  const std::chrono::seconds sample_interval_;
  const Cluster& cluster_;
  ProblemService problems_;

  mutable std::mutex totals_mutex_;  // of the next four; a reactor takes it for $SYS
  Totals totals_;
  Clock::time_point totals_taken_;
  std::uint64_t peak_sessions_ = 0;
  std::optional<double> cpu_;

  mutable std::mutex history_mutex_;
  History history_;

  // The main thread's.
  Clock::time_point next_sample_;
  int history_copy_attempts_left_ = 3;
  struct Step {
    std::int64_t time_s = 0;
    Clock::time_point taken;
    double cpu_s = 0;
    Overview overview;
  } last_step_;
};

}  // namespace tern::admin
