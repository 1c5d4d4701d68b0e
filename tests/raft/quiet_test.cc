// Groups that have nothing to do and need no ticks: when they fall silent, and what wakes them.
#include <gtest/gtest.h>

#include "tests/raft/harness.h"
#include "tests/raft/messages.h"

namespace tern::raft {
namespace {

constexpr std::uint32_t kQuietTicks = 3;

// Led by 1, and idle for one tick.
Harness QuietGroup(std::size_t size) {
  Harness group(size, [](Config& config) { config.quiet_ticks = kQuietTicks; });
  group.Elect(1);
  group.Run(1);
  return group;
}

bool AllQuiet(Harness& group) {
  for (const auto& [id, replica] : group.replicas()) {
    if (replica.core && !replica.core->Quiet()) return false;
  }
  return true;
}

TEST(RaftQuiet, FallsSilentAfterSoManyIdleTicksAndNoSooner) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks - 2);
  EXPECT_FALSE(group.core(1).Quiet());
  group.Run(1);
  EXPECT_TRUE(AllQuiet(group));
  EXPECT_EQ(group.core(1).counters().times_quiet, 1u);
  EXPECT_EQ(group.core(2).counters().times_quiet, 1u);
}

TEST(RaftCommit, APiggybackedIndexGoesWithAnAppendAnAnnouncementOrAHeartbeat) {
  Harness group(3, [](Config& config) { config.piggybacks_commit = true; });
  group.Elect(1);
  const auto commit = [&group] {
    EXPECT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
    group.Settle();
  };
  commit();
  EXPECT_EQ(group.at(1).state.size(), 1u);
  EXPECT_EQ(group.at(2).state.size(), 0u);
  commit();
  EXPECT_EQ(group.at(2).state.size(), 1u);
  group.core(1).AnnounceCommit();
  group.Settle();
  EXPECT_EQ(group.at(2).state.size(), 2u);
  commit();
  group.Run(1);
  EXPECT_EQ(group.at(2).state.size(), 3u);
}

TEST(RaftQuiet, NeverWithoutBeingToldTo) {
  Harness group(3);
  group.Elect(1);
  group.Run(500);
  EXPECT_FALSE(group.core(1).Quiet());
}

TEST(RaftQuiet, TicksDoNothingAndKeepNoMemory) {
  Harness group = QuietGroup(3);
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Run(10);
  ASSERT_TRUE(AllQuiet(group));
  group.Run(1000);
  EXPECT_TRUE(AllQuiet(group));
  for (std::uint64_t id = 1; id <= 3; ++id) {
    EXPECT_FALSE(group.core(id).HasReady()) << id;
    EXPECT_EQ(Of(group, id).window_bytes, 0u) << "what the log holds is not kept in memory too";
  }
}

TEST(RaftQuiet, AProposalAChangeAReadATransferWakesTheLeaderAndItTheOthers) {
  const std::vector<std::function<void(Core&)>> asks{
      [](Core& core) {
        const SharedBytes bytes = Bytes("x");
        (void)core.Propose({&bytes, 1});
      },
      [](Core& core) {
        (void)core.Change({MembershipChange::Kind::kAddLearner, ReplicaId(4)});
      },
      [](Core& core) { (void)core.Read(ReadId(1)); },
      [](Core& core) { (void)core.Transfer(ReplicaId(2)); },
      [](Core& core) { core.Wake(); },
  };
  for (std::size_t i = 0; i < asks.size(); ++i) {
    Harness group = QuietGroup(3);
    group.Run(kQuietTicks);
    ASSERT_TRUE(AllQuiet(group));
    asks[i](group.core(1));
    group.Settle();
    for (std::uint64_t id = 1; id <= 3; ++id)
      EXPECT_FALSE(group.core(id).Quiet()) << i << ' ' << id;
  }
}

TEST(RaftQuiet, ARefusedRequestWakesNobody) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  EXPECT_EQ(group.core(1).Transfer(ReplicaId(9)), Refusal::kInvalidTarget);
  EXPECT_EQ(group.core(1).Change({MembershipChange::Kind::kPromote, ReplicaId(2)}).refusal,
            Refusal::kInvalidChange);
  EXPECT_EQ(group.Propose(2, "x").refusal, Refusal::kNotLeader);
  EXPECT_TRUE(AllQuiet(group));
}

TEST(RaftQuiet, StaysAwakeWhileAMemberLacksSomething) {
  Harness group = QuietGroup(3);
  group.Crash(3);
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Run(50);
  EXPECT_FALSE(group.core(1).Quiet());
  group.Restart(3);
  group.Run(10);
  EXPECT_TRUE(AllQuiet(group));
}

TEST(RaftQuiet, StaysAwakeWhileSomethingIsNotAppliedOrAReadIsNotAnswered) {
  Harness group = QuietGroup(3);
  group.at(1).hold_apply = true;
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Run(20);
  EXPECT_FALSE(group.core(1).Quiet()) << "not applied by the leader";
  group.at(1).hold_apply = false;
  group.Apply(1);
  group.Run(kQuietTicks + 1);
  EXPECT_TRUE(AllQuiet(group));
  group.DropIf(
      [](const Message& message) { return message.type == MessageType::kHeartbeatAnswer; });
  ASSERT_EQ(group.core(1).Read(ReadId(1)), Refusal::kNone);
  group.Run(kQuietTicks + 1);
  EXPECT_FALSE(group.core(1).Quiet()) << "a read waits";
}

// Thesis 6.2: a leader that hears nobody steps down. A quiet one hears nobody and stays, because
// nobody expects anything of it; once woken it has to be heard again.
TEST(RaftQuiet, AWokenLeaderWithoutAMajorityStepsDown) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  group.Isolate(1);
  group.Run(100);
  EXPECT_EQ(Of(group, 1).role, Role::kLeader);
  EXPECT_EQ(group.core(1).Read(ReadId(1)), Refusal::kNone);
  group.Run(25);
  EXPECT_EQ(Of(group, 1).role, Role::kFollower);
  EXPECT_TRUE(group.at(1).reads.empty()) << "asleep or not, no answer without a majority";
  EXPECT_EQ(group.at(1).aborted_reads.size(), 1u);
}

TEST(RaftQuiet, ADeadLeaderOfAQuietGroupIsReplacedWhenThatIsKnown) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  group.Crash(1);
  group.Run(100);
  EXPECT_EQ(group.Leader(), 0u) << "nobody looks";
  group.core(2).PeerDown(ReplicaId(1));
  group.core(3).PeerDown(ReplicaId(1));
  group.Run(25);
  EXPECT_NE(group.Leader(), 0u);
}

TEST(RaftQuiet, NewsOfAnotherPeerWakesAndDeposesNobody) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  group.core(2).PeerDown(ReplicaId(3));
  EXPECT_FALSE(group.core(2).Quiet());
  group.Run(60);
  EXPECT_EQ(group.Leader(), 1u);
  EXPECT_EQ(Of(group, 2).term, Term(1));
}

TEST(RaftQuiet, AVoteRequestWakesAndIsJudgedAsAlways) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  Message vote = VoteFor(3, 9, 99, 9);
  EXPECT_EQ(group.core(1).Step(vote), Refusal::kLeaderAlive);
  EXPECT_FALSE(group.core(1).Quiet());
  EXPECT_EQ(Of(group, 1).term, Term(1));
}

TEST(RaftQuiet, LateAnswersWakeNobody) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  Message answer = From(2, MessageType::kAppendAnswer, 1);
  answer.index = LogIndex(1);
  group.core(1).Step(answer);
  group.core(1).Step(From(2, MessageType::kHeartbeatAnswer, 1));
  EXPECT_TRUE(group.core(1).Quiet());
}

TEST(RaftQuiet, OneThatIsNotReadySaysSoAndTheLeaderStaysAwakeForIt) {
  Harness group = QuietGroup(2);
  group.at(2).hold_sync = true;
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Settle();
  Message quiet = From(1, MessageType::kHeartbeat, 1);
  quiet.to = ReplicaId(2);
  quiet.commit = LogIndex(1);
  quiet.quiet = true;
  group.net().clear();
  group.core(2).Step(quiet);
  EXPECT_FALSE(group.core(2).Quiet());
  group.Process(2);
  ASSERT_EQ(group.net().size(), 1u);
  EXPECT_EQ(group.net().front().type, MessageType::kHeartbeatAnswer);
  EXPECT_TRUE(group.net().front().refused) << "not quiet";
}

TEST(RaftQuiet, OneMemberKeepsTheGroupAwakeWithoutAnElection) {
  for (const std::uint64_t id : {1U, 2U}) {
    Harness group = QuietGroup(3);
    const Term term = Of(group, 1).term;
    group.core(id).AllowQuiet(false);
    for (int tick = 0; tick < 50; ++tick) {
      group.Run(1);
      ASSERT_FALSE(group.core(1).Quiet() || group.core(2).Quiet()) << id;
    }
    group.core(id).AllowQuiet(true);
    group.Run(kQuietTicks);
    EXPECT_TRUE(AllQuiet(group));
    EXPECT_EQ(Of(group, 1).term, term);
    group.core(id).AllowQuiet(false);
    EXPECT_FALSE(group.core(id).Quiet());
  }
}

TEST(RaftQuiet, AWokenFollowerRemembersTheSilenceUntilItHearsTheLeader) {
  Harness group = QuietGroup(3);
  group.Run(kQuietTicks);
  group.core(2).Wake();
  EXPECT_TRUE(group.core(2).IsLeaderQuiet());
  group.core(1).Wake();
  group.Settle();
  EXPECT_FALSE(group.core(2).IsLeaderQuiet());
}

TEST(RaftQuiet, AGroupOfOneIsQuietToo) {
  Harness group = QuietGroup(1);
  group.Run(kQuietTicks);
  EXPECT_TRUE(AllQuiet(group));
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Process(1);
  EXPECT_EQ(group.at(1).state.size(), 1u);
}

}  // namespace
}  // namespace tern::raft
