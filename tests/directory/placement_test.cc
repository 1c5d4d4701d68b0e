// Where the replicas of shards are, and which changes are refused.
#include "cluster/directory/placement.h"

#include <gtest/gtest.h>

namespace tern::directory {
namespace {

using Kind = PlaceChange::Kind;

std::vector<NodeId> NodeIds(std::size_t count) {
  std::vector<NodeId> ids;
  for (std::size_t i = 1; i <= count; ++i) ids.emplace_back(i);
  return ids;
}

class DirectoryPlacement : public testing::Test {
 protected:
  void Found(std::size_t nodes) { placement.Found(16, NodeIds(nodes)); }

  Placement placement;
};

TEST_F(DirectoryPlacement, TheLastVoterIsNeverWithdrawn) {
  Found(1);
  PlaceChange change{Kind::kWithdraw, ShardNumber(0), NodeId(1), raft::ReplicaId(1)};
  EXPECT_FALSE(placement.Apply(change));
}

TEST_F(DirectoryPlacement, AReplicaIdIsNeverUsedAgain) {
  Found(3);
  PlaceChange assign{Kind::kAssign, ShardNumber(0), NodeId(5), raft::kNoReplica};
  ASSERT_TRUE(placement.Apply(assign));
  EXPECT_EQ(assign.replica, raft::ReplicaId(5));
  PlaceChange withdraw{Kind::kWithdraw, ShardNumber(0), NodeId(5), raft::ReplicaId(5)};
  ASSERT_TRUE(placement.Apply(withdraw));
  EXPECT_FALSE(placement.Apply(assign));
}

TEST_F(DirectoryPlacement, WhatDoesNotFitChangesNothing) {
  Found(3);
  const std::vector<ShardPlace> before = placement.shards();
  for (PlaceChange change :
       {PlaceChange{Kind::kAssign, ShardNumber(0), NodeId(1), {}},
        PlaceChange{Kind::kAssign, ShardNumber(99), NodeId(9), {}},
        PlaceChange{Kind::kPromote, ShardNumber(0), NodeId(1), raft::ReplicaId(1)},
        PlaceChange{Kind::kPromote, ShardNumber(0), NodeId(1), raft::ReplicaId(77)},
        PlaceChange{Kind::kWithdraw, ShardNumber(0), NodeId(1), raft::ReplicaId(77)}}) {
    EXPECT_FALSE(placement.Apply(change));
  }
  EXPECT_EQ(placement.shards(), before);
}

}  // namespace
}  // namespace tern::directory
