// One test per claim of the Raft paper ("In Search of an Understandable Consensus Algorithm",
// extended version, 2014) and of Ongaro's thesis (2014). The section stands at each test.
#include <gtest/gtest.h>

#include <set>

#include "tests/raft/harness.h"
#include "tests/raft/messages.h"

namespace tern::raft {
namespace {

using Kind = MembershipChange::Kind;

// --- 5.1 Basics

TEST(RaftPaper, S5_1_AStaleLeaderStepsDownWhenItMeetsAHigherTerm) {
  Harness group(3);
  group.Elect(1);
  Message beat = From(2, MessageType::kHeartbeat, Of(group, 1).term.raw() + 1);
  group.core(1).Step(beat);
  EXPECT_EQ(Of(group, 1).role, Role::kFollower);
  EXPECT_EQ(Of(group, 1).term, beat.term);
  EXPECT_EQ(Of(group, 1).leader, ReplicaId(2));
}

TEST(RaftPaper, S5_1_RequestsOfAnOlderTermAreRejected) {
  Harness group(3);
  Reply(group, From(2, MessageType::kHeartbeat, 5));
  Message late = From(3, MessageType::kAppend, 4);
  late.entries.push_back({Term(4), LogIndex(1), EntryKind::kNoop, {}});
  const auto answers = Reply(group, late);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_TRUE(answers[0].refused);
  EXPECT_EQ(answers[0].term, Term(5));
  EXPECT_EQ(Of(group, 1).last, LogIndex(0)) << "nothing of it was kept";
  EXPECT_TRUE(Reply(group, VoteFor(3, 4, 9, 4)).empty());
  EXPECT_EQ(group.core(1).counters().Refused(Refusal::kStaleTerm), 2u);
}

// --- 5.2 Leader election

TEST(RaftPaper, S5_2_ReplicasStartAsFollowers) {
  Harness group(3);
  for (std::uint64_t id = 1; id <= 3; ++id) EXPECT_EQ(Of(group, id).role, Role::kFollower);
}

TEST(RaftPaper, S5_2_ALeaderSendsHeartbeatsToAll) {
  Harness group(3);
  group.Elect(1);
  group.Tick(1);
  group.Process(1);
  std::set<std::uint64_t> told;
  for (const Message& message : group.net()) {
    if (message.type == MessageType::kHeartbeat) told.insert(message.to.raw());
  }
  EXPECT_EQ(told, (std::set<std::uint64_t>{2, 3}));
}

TEST(RaftPaper, S5_2_AFollowerThatHearsNothingStandsForElection) {
  Harness group(3);
  group.Tick(1, 2 * group.at(1).config.election_ticks);
  EXPECT_EQ(Of(group, 1).role, Role::kPreCandidate);
  group.Settle();
  EXPECT_EQ(Of(group, 1).role, Role::kLeader);
  EXPECT_EQ(Of(group, 1).term, Term(1));
  EXPECT_EQ(Of(group, 1).vote, ReplicaId(1));
}

TEST(RaftPaper, S5_2_AFollowerThatHearsItsLeaderStaysOne) {
  Harness group(3);
  group.Elect(1);
  group.Run(200);
  EXPECT_EQ(Of(group, 1).term, Term(1));
  EXPECT_EQ(group.Leader(), 1u);
}

TEST(RaftPaper, S5_2_AReplicaVotesOnceATermFirstComeFirstServed) {
  Harness group(3);
  auto answers = Reply(group, VoteFor(2, 1, 0, 0));
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_FALSE(answers[0].refused);
  answers = Reply(group, VoteFor(3, 1, 0, 0));
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_TRUE(answers[0].refused);
  answers = Reply(group, VoteFor(2, 1, 0, 0));
  ASSERT_EQ(answers.size(), 1u) << "the same candidate may ask again";
  EXPECT_FALSE(answers[0].refused);
}

TEST(RaftPaper, S5_2_AVoteSurvivesACrash) {
  Harness group(3);
  Reply(group, VoteFor(2, 1, 0, 0));
  group.Crash(1);
  group.Restart(1);
  const auto answers = Reply(group, VoteFor(3, 1, 0, 0));
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_TRUE(answers[0].refused);
}

TEST(RaftPaper, S5_2_NoVoteLeavesBeforeItIsDurable) {
  Harness group(3);
  group.at(1).hold_sync = true;
  EXPECT_TRUE(Reply(group, VoteFor(2, 1, 0, 0)).empty());
  group.Sync(1);
  ASSERT_EQ(group.net().size(), 1u);
  EXPECT_EQ(group.net().front().type, MessageType::kVoteAnswer);
}

TEST(RaftPaper, S5_2_ACandidateCountsItsOwnVoteOnlyWhenItIsDurable) {
  Harness group(1);
  group.at(1).hold_sync = true;
  group.core(1).Campaign();
  group.Process(1);
  EXPECT_EQ(Of(group, 1).role, Role::kCandidate);
  group.Sync(1);
  EXPECT_EQ(Of(group, 1).role, Role::kLeader);
}

TEST(RaftPaper, S5_2_RequestsForVotesLeaveOnlyWhenTheTermIsDurable) {
  Harness group(3);
  group.at(1).hold_sync = true;
  group.core(1).Campaign();
  group.Settle();
  EXPECT_EQ(Of(group, 1).role, Role::kCandidate);
  EXPECT_EQ(Of(group, 2).term, Term(0)) << "nobody was asked yet";
  group.Sync(1);
  group.Settle();
  EXPECT_EQ(Of(group, 2).term, Term(1));
}

TEST(RaftElection, AReplicaWhoseDiskHangsStartsNoElection_G14) {
  Harness group(3);
  group.Crash(3);
  group.at(1).hold_sync = true;
  for (int tick = 0; tick < 200; ++tick) {
    group.core(1).Tick();
    group.core(2).Tick();
    group.Settle();
  }
  EXPECT_EQ(Of(group, 1).term, Term(1));
  EXPECT_LE(Of(group, 2).term, Term(1));
  group.at(1).hold_sync = false;
  group.Sync(1);
  group.core(2).Campaign();
  group.Settle();
  EXPECT_TRUE(Of(group, 1).role == Role::kLeader || Of(group, 2).role == Role::kLeader);
}

TEST(RaftPaper, S5_2_AMajorityElects) {
  for (std::size_t size : {1u, 2u, 3u, 4u, 5u, 7u}) {
    for (std::size_t down = 0; down < size; ++down) {
      Harness group(size);
      for (std::size_t id = size - down + 1; id <= size; ++id) group.Crash(id);
      group.core(1).Campaign();
      group.Settle();
      EXPECT_EQ(Of(group, 1).role == Role::kLeader, (size - down) * 2 > size)
          << size << " members, " << down << " down";
    }
  }
}

TEST(RaftPaper, S5_2_ACandidateFollowsTheLeaderOfItsTerm) {
  Harness group(3);
  group.at(1).hold_sync = true;
  group.core(1).Campaign();
  group.Process(1);
  for (Message& message : group.net()) {
    if (message.type != MessageType::kPreVote) continue;
    Message grant = From(message.to.raw(), MessageType::kPreVoteAnswer, message.term.raw());
    group.core(1).Step(grant);
  }
  ASSERT_EQ(Of(group, 1).role, Role::kCandidate);
  group.core(1).Step(From(2, MessageType::kHeartbeat, 1));
  EXPECT_EQ(Of(group, 1).role, Role::kFollower);
  EXPECT_EQ(Of(group, 1).leader, ReplicaId(2));
  EXPECT_EQ(Of(group, 1).term, Term(1));
}

// "At most one leader can be elected in a given term": one who claims the same is not believed.
TEST(RaftPaper, S5_2_ASecondLeaderOfATermIsRefused) {
  Harness group(3);
  group.Elect(2);
  for (MessageType type : {MessageType::kHeartbeat, MessageType::kAppend}) {
    Message claim = From(3, type, 1);
    EXPECT_EQ(group.core(1).Step(claim), Refusal::kSecondLeader) << "a follower";
    claim.to = ReplicaId(2);
    EXPECT_EQ(group.core(2).Step(claim), Refusal::kSecondLeader) << "the leader itself";
  }
  EXPECT_EQ(Of(group, 1).leader, ReplicaId(2));
  EXPECT_EQ(Of(group, 2).role, Role::kLeader);
  EXPECT_EQ(group.core(1).counters().Refused(Refusal::kSecondLeader), 2u);
}

TEST(RaftPaper, S5_2_TimeoutsAreSpreadSoThatSplitVotesAreRare) {
  int single = 0;
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    Harness group(5, [&](Config& config) { config.jitter_seed = seed * 31 + config.self.raw(); });
    group.Run(22);
    if (group.Leader() != 0 && Of(group, group.Leader()).term == Term(1)) ++single;
  }
  EXPECT_GT(single, 150) << "of 200 groups";
}

TEST(RaftPaper, S5_2_ASplitVoteIsFollowedByAnotherElection) {
  Harness group(4);
  group.DropIf([](const Message& message) {
    const bool low = message.from.raw() <= 2;
    return low != (message.to.raw() <= 2);
  });
  group.Run(40);
  EXPECT_EQ(group.Leader(), 0u);
  group.DropIf({});
  group.Run(60);
  EXPECT_NE(group.Leader(), 0u);
}

}  // namespace
}  // namespace tern::raft
