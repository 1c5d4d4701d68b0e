// The placement planner: which nodes host the replicas of which shard.
//
//   a move:  the target becomes a learner -> it votes -> the replica that fits worst is removed
//
// The goals, by priority: each shard has as many voters as the replication factor, on nodes that
// stay and are not overdue; its replicas are in different zones; they are on servers rather than on
// arbiters; no node hosts two shards more than another that could take one. The first shard, whose
// replicas are the directory's voters, is never moved for the last goal.
//
// A shard makes one change at a time, and a node receives one shard at a time. The plan is a pure
// function of its arguments, so a new leader of the directory continues where the old one stopped.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "cluster/directory/placement.h"

namespace tern::directory {

enum class MoveReason : std::uint8_t {
  kNodeLeaves,   // or has left, or was replaced by a new disk
  kLearnerDown,  // the target of a copy went down
  kRepair,
  kTooFew,
  kSurplus,
  kZone,
  kArbiter,
  kBalance,
};

// Why replicas on an overdue node are not being rebuilt.
enum class RepairObstacle : std::uint8_t { kNone, kNoSpareNode, kLargeOutage, kNoQuorum };

struct PlannedChange {
  SectionChange change;
  MoveReason reason = MoveReason::kBalance;
};

struct PlacementPlan {
  // At most one per shard. Any subset may be applied, in any order.
  std::vector<PlannedChange> changes;
  RepairObstacle obstacle = RepairObstacle::kNone;
};

// No changes: the goals are met as far as possible, or a copy, a removal or a node is awaited.
[[nodiscard]] PlacementPlan PlanPlacement(const Placement& placement,
                                          std::size_t replication_factor,
                                          std::span<const Candidate> candidates);

}  // namespace tern::directory
