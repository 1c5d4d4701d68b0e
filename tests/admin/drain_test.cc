#include <gtest/gtest.h>

#include "broker/admin/calls/cluster_drain.h"

namespace tern::admin {
namespace {

// Each letter is a replica on the node of that name. The marks behind it are * for lagging, ^ for
// receiving a snapshot and ? for a learner. Node x is down, and node a is to be drained.
std::string ExplainDrainOfA(std::string_view replicas) {
  ternmq::admin::v1::Shard shard;
  shard.set_shard(7);
  ternmq::admin::v1::ShardCopy* copy = nullptr;
  for (const char letter : replicas) {
    if (letter == '*') {
      copy->set_lagging(true);
    } else if (letter == '^') {
      copy->set_copying(true);
    } else if (letter == '?') {
      copy->set_votes(false);
    } else {
      copy = shard.add_copies();
      copy->set_node(std::string(1, letter));
      copy->set_votes(true);
    }
  }
  return ExplainQuorumRisk(shard, {"a", "b", "c", "d", "e"}, "a");
}

TEST(DrainTest, IsRefusedIfTheQuorumWouldNeedALaggingReplica) {
  EXPECT_EQ(ExplainDrainOfA("abc"), "");
  EXPECT_EQ(ExplainDrainOfA("abc*"), "node c is catching up with shard 7");
  EXPECT_NE(ExplainDrainOfA("abc^"), "") << "a leader of 0.8 reports only snapshots";
  EXPECT_NE(ExplainDrainOfA("abc*d?"), "");
  EXPECT_NE(ExplainDrainOfA("abc*c"), "") << "the replica of a replaced disk still votes";
  EXPECT_NE(ExplainDrainOfA("abcd*e*"), "");
  EXPECT_NE(ExplainDrainOfA("abcd*x"), "");
}

TEST(DrainTest, IsAllowedIfTheQuorumCanSpareBothNodes) {
  EXPECT_EQ(ExplainDrainOfA("abcde*"), "");
  EXPECT_EQ(ExplainDrainOfA("abcd?*"), "");
}

TEST(DrainTest, IsAllowedIfTheNodeAddsNothingToTheQuorum) {
  EXPECT_EQ(ExplainDrainOfA("bcd*"), "");
  EXPECT_EQ(ExplainDrainOfA("a*bc*"), "");
}

TEST(DrainTest, LeavesSmallClustersAndDownNodesToTheDirectory) {
  EXPECT_EQ(ExplainDrainOfA("ab"), "");
  EXPECT_EQ(ExplainDrainOfA("abx*"), "");
}

}  // namespace
}  // namespace tern::admin
