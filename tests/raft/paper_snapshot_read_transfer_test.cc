// One test per claim of the Raft paper ("In Search of an Understandable Consensus Algorithm",
// extended version, 2014) and of Ongaro's thesis (2014). The section stands at each test.
#include <gtest/gtest.h>

#include <array>

#include "tests/raft/harness.h"
#include "tests/raft/messages.h"

namespace tern::raft {
namespace {

// --- 7 / thesis 5: snapshots

TEST(RaftPaper, S7_AFollowerTooFarBehindGetsASnapshot) {
  Harness group(3);
  group.Elect(1);
  group.Crash(3);
  for (int i = 0; i < 5; ++i)
    ASSERT_EQ(group.Propose(1, "x" + std::to_string(i)).refusal, Refusal::kNone);
  group.Settle();
  group.Compact(1, 6);
  group.Restart(3);
  group.Run(5);
  EXPECT_EQ(group.core(3).counters().snapshots_restored, 1u);
  EXPECT_EQ(group.at(3).state, group.at(1).state);
  ASSERT_EQ(group.Propose(1, "after").refusal, Refusal::kNone);
  group.Run(2);
  EXPECT_EQ(group.at(3).state.back(), "after");
}

TEST(RaftPaper, S7_EntriesAfterASnapshotThatIsAPrefixOfTheLogAreKept) {
  Harness group(3);
  const std::array<std::uint64_t, 4> terms{1, 1, 1, 1};
  group.Preload(1, terms, 1);
  Message message = From(2, MessageType::kSnapshot, 2);
  message.snapshot = std::make_shared<const SnapshotMeta>(
      SnapshotMeta{LogIndex(2), Term(1), group.core(1).LatestMembership()});
  const auto answers = Reply(group, message);
  ASSERT_EQ(answers.size(), 1u);
  EXPECT_EQ(answers[0].index, LogIndex(2));
  EXPECT_EQ(Of(group, 1).last, LogIndex(4));
  EXPECT_EQ(Of(group, 1).committed, LogIndex(2));
}

TEST(RaftPaper, S7_AnOldSnapshotIsIgnored) {
  Harness group(3);
  group.Elect(2);
  for (int i = 0; i < 5; ++i) ASSERT_EQ(group.Propose(2, "x").refusal, Refusal::kNone);
  group.Run(2);
  Message message = From(2, MessageType::kSnapshot, 1);
  message.snapshot = std::make_shared<const SnapshotMeta>(
      SnapshotMeta{LogIndex(3), Term(1), group.core(1).LatestMembership()});
  Reply(group, message);
  EXPECT_EQ(Of(group, 1).last, LogIndex(6));
  EXPECT_EQ(group.at(1).state.size(), 5u);
}

// Found by the simulator, seed 202235: a host that compacts cannot see that a snapshot has come in
// and waits for its turn to be stored.
TEST(RaftPaper, S7_ThereIsNothingToNameWhileASnapshotWaitsToBeRestored) {
  Harness group(3);
  group.Elect(2);
  group.Run(2);
  ASSERT_TRUE(group.core(1).AppliedMeta().has_value());
  Message message = From(2, MessageType::kSnapshot, 1);
  message.snapshot = std::make_shared<const SnapshotMeta>(
      SnapshotMeta{LogIndex(30), Term(1), group.core(1).LatestMembership()});
  ASSERT_EQ(group.core(1).Step(message), Refusal::kNone);
  EXPECT_FALSE(group.core(1).AppliedMeta().has_value());
  group.Process(1);
  ASSERT_TRUE(group.core(1).AppliedMeta().has_value());
  EXPECT_EQ(group.core(1).AppliedMeta()->index, LogIndex(30));
}

// --- 8, thesis 6.4: reads

TEST(RaftPaper, S8_AReadIsAnsweredAfterAMajorityConfirmsTheLeader) {
  Harness group(3);
  group.Elect(1);
  ASSERT_EQ(group.core(1).Read(ReadId(7)), Refusal::kNone);
  group.Process(1);
  EXPECT_TRUE(group.at(1).reads.empty());
  group.Settle();
  ASSERT_EQ(group.at(1).reads.size(), 1u);
  EXPECT_EQ(group.at(1).reads[0], (ConfirmedRead{ReadId(7), LogIndex(1)}));
}

TEST(RaftPaper, S8_NoReadBeforeTheLeadersFirstEntryIsCommitted) {
  Harness group(3);
  group.DropIf([](const Message& message) { return message.type == MessageType::kAppend; });
  group.core(1).Campaign();
  group.Settle();
  ASSERT_EQ(group.core(1).Read(ReadId(1)), Refusal::kNone);
  group.Run(3);
  EXPECT_TRUE(group.at(1).reads.empty());
  group.DropIf({});
  group.Run(3);
  EXPECT_EQ(group.at(1).reads.size(), 1u);
}

TEST(RaftPaper, S8_ADeposedLeaderAnswersNoRead) {
  Harness group(3);
  group.Elect(1);
  group.Isolate(1);
  ASSERT_EQ(group.core(1).Read(ReadId(1)), Refusal::kNone);
  group.Run(60);
  EXPECT_TRUE(group.at(1).reads.empty());
  EXPECT_EQ(group.at(1).aborted_reads, (std::vector{ReadId(1)}));
}

// --- thesis 3.10: transfer

TEST(RaftPaper, T3_10_TheTargetTakesOverAtOnce) {
  Harness group(3);
  group.Elect(1);
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  EXPECT_EQ(group.Propose(1, "x").refusal, Refusal::kTransferring);
  group.Settle();
  EXPECT_EQ(group.Leader(), 2u);
  EXPECT_EQ(Of(group, 1).leader, ReplicaId(2));
}

TEST(RaftPaper, T3_10_NothingFollowsTheWordToStand) {
  Harness group(3);
  group.Elect(1);
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  group.Process(1);
  ASSERT_EQ(group.net().size(), 1u) << "an append would only be told of the new term";
  EXPECT_EQ(group.net().front().type, MessageType::kTimeoutNow);
}

TEST(RaftPaper, T3_10_ATargetThatLagsGetsEverythingFirst) {
  Harness group(3);
  group.Elect(1);
  group.Isolate(2);
  ASSERT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  group.Settle();
  group.Heal();
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  group.Run(5);
  EXPECT_EQ(group.Leader(), 2u);
  EXPECT_EQ(group.at(2).state, (std::vector<std::string>{"x"}));
}

TEST(RaftPaper, T3_10_ATargetWhoseTermIsSpentTriesTheNextWithoutATimeout) {
  Harness group(3);
  group.Elect(1);
  // Replica 3 votes for itself in term 2, and nobody hears of it.
  Message stand = From(1, MessageType::kTimeoutNow, 1);
  stand.to = ReplicaId(3);
  group.Isolate(3);
  ASSERT_EQ(group.core(3).Step(stand), Refusal::kNone);
  group.Settle();
  ASSERT_EQ(Of(group, 3).term, Term(2));
  group.Heal();
  group.DropIf([](const Message& message) { return message.to == ReplicaId(1); });
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  group.Settle();
  EXPECT_EQ(Of(group, 2).role, Role::kLeader);
  EXPECT_EQ(Of(group, 2).term, Term(3));
}

TEST(RaftPaper, T3_10_ATransferThatTakesTooLongIsGivenUp) {
  Harness group(3);
  group.Elect(1);
  group.Crash(2);
  ASSERT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone);
  EXPECT_EQ(group.core(1).Transfer(ReplicaId(3)), Refusal::kTransferring);
  EXPECT_EQ(group.core(1).Transfer(ReplicaId(2)), Refusal::kNone) << "asked twice";
  group.Run(group.at(1).config.election_ticks);
  EXPECT_EQ(group.Propose(1, "x").refusal, Refusal::kNone);
  EXPECT_EQ(group.Leader(), 1u);
}

// --- thesis 6.2, 9.6

TEST(RaftPaper, T6_2_ALeaderWithoutAMajorityStepsDown) {
  Harness group(3);
  group.Elect(1);
  group.Isolate(1);
  group.Tick(1, 2 * group.at(1).config.election_ticks);
  group.Process(1);
  EXPECT_NE(Of(group, 1).role, Role::kLeader);
}

TEST(RaftPaper, T9_6_APartitionedReplicaDoesNotRaiseTheTerm) {
  Harness group(3);
  group.Elect(1);
  group.Isolate(3);
  group.Run(100);
  EXPECT_EQ(Of(group, 3).term, Term(1));
  EXPECT_EQ(Of(group, 3).role, Role::kPreCandidate);
  group.Heal();
  group.Run(5);
  EXPECT_EQ(group.Leader(), 1u);
  EXPECT_EQ(Of(group, 1).term, Term(1));
  EXPECT_EQ(Of(group, 3).leader, ReplicaId(1));
}

}  // namespace
}  // namespace tern::raft
