// Entries that go to a quorum first, and to the spare followers later.
#include <gtest/gtest.h>

#include <set>

#include "tests/raft/harness.h"

namespace tern::raft {
namespace {

using ReplicaSet = std::set<std::uint64_t>;

// Replica 1 leads, and replica 2 was the last to answer.
Harness MakeGroupWithSlowFollower(std::size_t size) {
  Harness group(size, [](Config& config) { config.piggybacks_commit = true; });
  group.Elect(1);
  group.at(2).hold_sync = true;
  group.Propose(1, "first");
  group.Settle();
  group.Sync(2);
  group.at(2).hold_sync = false;
  group.Settle();
  return group;
}

ReplicaSet ListLagging(Harness& group) {
  group.Settle();
  ReplicaSet lagging;
  for (const auto& [id, replica] : group.replicas()) {
    if (replica.core->GetStatus().last < group.core(1).GetStatus().last) lagging.insert(id);
  }
  return lagging;
}

// Returns the replicas that do not get the entry.
ReplicaSet ProposeToQuorum(Harness& group) {
  const LogIndex last = group.core(1).GetStatus().last;
  const SharedBytes command = Bytes("x");
  EXPECT_EQ(group.core(1).Propose({&command, 1}).refusal, Refusal::kNone);
  group.core(1).SkipSpareFollowers(last);
  return ListLagging(group);
}

TEST(RaftSpareFollower, TheFastestQuorumCommits) {
  for (std::size_t size = 2; size <= 7; ++size) {
    SCOPED_TRACE(size);
    Harness group = MakeGroupWithSlowFollower(size);
    for (std::size_t entries = 2; entries < 5; ++entries) {
      const ReplicaSet spares = ProposeToQuorum(group);
      EXPECT_EQ(spares.size(), (size - 1) / 2);
      EXPECT_EQ(spares.contains(2), size > 2);
      EXPECT_EQ(group.at(1).state.size(), entries);
    }
  }
}

TEST(RaftSpareFollower, CatchesUpWithAProposalAnAnnouncementOrAHeartbeat) {
  Harness group = MakeGroupWithSlowFollower(3);
  ASSERT_EQ(ProposeToQuorum(group).size(), 1U);
  group.Propose(1, "urgent");
  EXPECT_EQ(ListLagging(group), ReplicaSet{});
  ASSERT_EQ(ProposeToQuorum(group).size(), 1U);
  group.core(1).AnnounceCommit();
  EXPECT_EQ(ListLagging(group), ReplicaSet{});
  ASSERT_EQ(ProposeToQuorum(group).size(), 1U);
  group.Run(1);
  EXPECT_EQ(ListLagging(group), ReplicaSet{});
}

TEST(RaftSpareFollower, StandsInForAStalledFollowerOrLeader) {
  for (const std::uint64_t stalled : {1, 3}) {
    Harness group = MakeGroupWithSlowFollower(3);
    group.at(stalled).hold_sync = true;
    EXPECT_EQ(ProposeToQuorum(group), ReplicaSet{2});
    const raft::Status before = group.core(1).GetStatus();
    EXPECT_LT(before.committed, before.last) << "one disk is no quorum";
    EXPECT_EQ(ProposeToQuorum(group), ReplicaSet{});
    EXPECT_EQ(group.core(1).GetStatus().committed, before.last.Next());
  }
}

TEST(RaftSpareFollower, TakesOverTheLeadershipWithoutWaitingForATick) {
  Harness group = MakeGroupWithSlowFollower(3);
  ASSERT_EQ(ProposeToQuorum(group), ReplicaSet{2});
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  group.Settle();
  EXPECT_EQ(group.Leader(), 2U);
}

TEST(RaftSpareFollower, GetsCommittedEntriesFromTheNextLeader) {
  Harness group = MakeGroupWithSlowFollower(3);
  ASSERT_EQ(ProposeToQuorum(group), ReplicaSet{2});
  group.Crash(1);
  group.Run(60);
  EXPECT_EQ(group.Leader(), 3U);
  EXPECT_EQ(group.at(2).state, (std::vector<std::string>{"first", "x"}));
}

}  // namespace
}  // namespace tern::raft
