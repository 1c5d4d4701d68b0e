#include "cluster/directory/rebalancer.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "storage/base/log.h"

namespace tern::directory {
namespace {

std::string_view DescribeReason(MoveReason reason) {
  switch (reason) {
    case MoveReason::kNodeLeaves:
      return "a node is leaving the cluster or was replaced";
    case MoveReason::kLearnerDown:
      return "the node went down during the copy";
    case MoveReason::kRepair:
      return "repair: a node has been down for longer than cluster.replace_after";
    case MoveReason::kTooFew:
      return "fewer replicas than the replication factor";
    case MoveReason::kSurplus:
      return "more replicas than the replication factor";
    case MoveReason::kZone:
      return "two replicas are in the same zone";
    case MoveReason::kArbiter:
      return "a server can take the place of an arbiter";
    case MoveReason::kBalance:
      return "other nodes host more replicas";
  }
  return "unknown";
}

std::string_view DescribeObstacle(RepairObstacle obstacle) {
  switch (obstacle) {
    case RepairObstacle::kNone:
      break;
    case RepairObstacle::kNoSpareNode:
      return "every node that is up already hosts a replica; start the down nodes, or add a node";
    case RepairObstacle::kLargeOutage:
      return "a third of the nodes or more are down; start them, add nodes, or remove them with "
             "ternctl cluster leave if the others have room for their data";
    case RepairObstacle::kNoQuorum:
      return "a shard has lost its quorum; start the down nodes, or see recovery.md in the manual";
  }
  return "unknown";
}

// Its zone and role are not known yet.
bool AwaitsProfile(const Directory& directory) {
  return std::ranges::any_of(directory.nodes().all(), [](const auto& entry) {
    return entry.second.life == Node::Life::kUp && !entry.second.profile.IsReported();
  });
}

}  // namespace

std::vector<PlannedChange> Rebalancer::Plan(std::span<const Candidate> candidates,
                                            raft::LogIndex applied) {
  Input input{{candidates.begin(), candidates.end()}, applied};
  if (input == idle_ || AwaitsProfile(directory_)) return {};
  PlacementPlan plan = PlanPlacement(directory_.placement(), directory_.replicas(), candidates);
  if (std::exchange(obstacle_, plan.obstacle) != plan.obstacle) LogObstacle(candidates);
  if (plan.changes.empty()) idle_ = std::move(input);
  return std::move(plan.changes);
}

void Rebalancer::LogProposed(const PlannedChange& planned) const {
  const SectionChange& change = planned.change;
  log::Info(change.keeps ? "adding a replica" : "removing a replica",
            {{"shard", change.section.number},
             {"node", directory_.nodes().Find(change.node)->name},
             {"why", DescribeReason(planned.reason)},
             {"shard_set", change.section.number}});  // the name in release 0.7
}

void Rebalancer::LogObstacle(std::span<const Candidate> candidates) const {
  if (obstacle_ == RepairObstacle::kNone) return;
  std::string down;
  for (const Candidate& candidate : candidates) {
    if (candidate.up || directory_.placement().SeatsOn(candidate.node) == 0) continue;
    down += (down.empty() ? "" : ", ") + directory_.nodes().Find(candidate.node)->name;
  }
  log::Warn("cannot rebuild the replicas of down nodes",
            {{"nodes", down}, {"why", DescribeObstacle(obstacle_)}});
}

}  // namespace tern::directory
