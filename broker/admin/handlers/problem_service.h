// The list of problems. Each node keeps the whole cluster's, from the overview's periodic samples,
// so the call waits for nobody and a node's past outlives it.
//
// The Check functions run on the main thread, and the call on any.
#pragma once

#include <chrono>
#include <mutex>

#include "broker/admin/handlers/node_reporter.h"
#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/nodes/cluster.h"
#include "broker/admin/overview/problem_detector.h"
#include "broker/admin/overview/problem_log.h"

namespace tern::admin {

class ProblemService {
 public:
  // Adds its call. The arguments outlive the service; `quorum` is null on a standalone node.
  ProblemService(const NodeReporter& reporter, const QuorumWatch* quorum, Cluster& cluster);

  void CheckSample(const ternmq::admin::v1::GetOverviewResponse& overview,
                   std::chrono::seconds patience);
  // In place of a sample that could not be taken.
  void CheckLocalView();
  // Does nothing unless this node has started or been cut off since the last copy.
  void MaybeCopyFromPeers(std::chrono::seconds patience);

 private:
  using Response = ternmq::admin::v1::ListProblemsResponse;
  static constexpr int kCopyAttempts = 3;

  void RecordCheck(ProblemCheck check, Response header);

  const NodeReporter& reporter_;
  const QuorumWatch* const quorum_;
  const Cluster& cluster_;
  ProblemDetector detector_;
  int copy_attempts_left_ = kCopyAttempts;

  mutable std::mutex mutex_;  // of the next two
  ProblemLog log_;
  Response header_;  // `time` and `missing` of the latest check
};

}  // namespace tern::admin
