// Finds the cluster's problems in a sample of the overview, and says how long each must last to be
// more than a step of a start, a drain or a failover. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/admin/overview/problem_log.h"
#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

class ProblemDetector {
 public:
  // An election or a reconnect takes less.
  static constexpr std::int64_t kTransientSeconds = 8;
  // For a node that may still be starting, as in the alert TernmqNodeDown.
  static constexpr std::int64_t kStartSeconds = 60;
  // For replicas that move while all nodes are up, as in TernmqShardsUnderReplicated.
  static constexpr std::int64_t kReplicaMoveSeconds = 1200;
  // For a change that reaches the nodes one by one, as in TernmqBridgeDefinitionsDiffer.
  static constexpr std::int64_t kRolloutSeconds = 900;

  // The own lists of nodes that respond although they are not up, by node.
  using Excluded = std::map<std::string, ternmq::admin::v1::ListProblemsResponse>;
  [[nodiscard]] ProblemCheck CheckCluster(const ternmq::admin::v1::GetOverviewResponse& overview,
                                          std::uint64_t under_replicated_shards,
                                          const Excluded& excluded = {});

  // All that a node knows which cannot take a sample.
  struct LocalView {
    std::string node;
    bool has_lease = false;
    std::string lost_quorum;               // empty unless the directory's quorum is lost
    std::vector<std::string> unreachable;  // members without a link
    ternmq::admin::v1::NodeFindings findings;
  };
  [[nodiscard]] ProblemCheck CheckLocalView(const LocalView& view) const;

 private:
  // Of the latest sample's members.
  std::set<std::string> seen_running_;
  std::set<std::string> down_;
  std::map<std::string, double> uptimes_;
  std::uint32_t shards_ = 0;  // at the last check
};

}  // namespace tern::admin
