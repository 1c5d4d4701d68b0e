// The leader of the directory in a world of nodes: all on one clock, messages at once,
// confirmations and commits when the test lets them.
#include "cluster/directory/leader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include "tests/directory/disks.h"

namespace tern::directory {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using Life = Node::Life;

// A cluster of three founders whose directory commits what is proposed at once, unless it is held.
class DirectoryLeader : public testing::Test, public Leader::Duties {
 protected:
  struct Answered {
    NodeId node;
    LeaseAnswer answer;
  };

  DirectoryLeader() {
    FoundEntry found;
    found.shards = 4;
    found.replicas = 3;
    for (std::uint64_t i = 1; i <= 3; ++i) {
      found.founders.push_back({names[i - 1], Disk(i), "host:1", FormatVersion(1)});
    }
    Commit(found);
    for (std::uint64_t i = 1; i <= 3; ++i) {
      Commit(RegisterEntry{{names[i - 1], Disk(i), "host:1", {1, i}, FormatVersion(1)}});
    }
    for (std::uint64_t i = 1; i <= 3; ++i) Commit(UpEntry{NodeId(i), Incarnation(1)});
    Elect();
  }

  // Node 1 leads from now on, and knows nothing of before.
  void Elect() {
    leader.emplace(options, directory, NodeId(1), *this, now_ms);
    leader->OnApplied(index, index, now_ms);
  }
  void Commit(const Entry& entry) {
    Applied applied;
    ASSERT_TRUE(directory.Apply(EncodeEntry(entry), applied).ok());
    ++index;
    if (leader) leader->OnApplied(index, index, now_ms);
  }

  // Leader::Duties
  std::optional<raft::LogIndex> Propose(const Entry& entry) override {
    if (refusing) return std::nullopt;
    proposed.push_back(EncodeEntry(entry));
    return index.Next(proposed.size());
  }
  void Confirm(std::uint64_t round) override { asked_round = round; }
  void Answer(NodeId node, const LeaseAnswer& answer) override {
    answers.push_back({node, answer});
  }

  void StepAside() override { stepped_aside = true; }
  [[nodiscard]] std::uint64_t GetDowntimeMs(NodeId) const override { return 0; }

  void CommitProposed() {
    for (const auto& bytes : std::exchange(proposed, {})) {
      Entry entry;
      ASSERT_TRUE(DecodeEntry(bytes, entry).ok());
      Commit(entry);
    }
  }
  // No replica moves before all nodes have done this.
  void ReportProfiles() {
    for (const auto& [id, node] : directory.nodes().all())
      Commit(ProfileEntry{id, node.incarnation, {"", false, 3}});
  }
  // The shards' leaders report that learners vote, or that leaving replicas have left.
  void Report(PlaceChange::Kind kind) {
    for (std::uint16_t shard = 0; shard < 4; ++shard) {
      for (const Seat& seat : directory.placement().shards()[shard].seats) {
        leader->OnSeated({kind, ShardNumber(shard), seat.node, seat.replica});
      }
    }
    CommitProposed();
  }
  LeaseQuestion Question(NodeId node, Incarnation incarnation = Incarnation(1)) {
    return {node, incarnation, ++number, index, unreachable[node]};
  }
  // Every `step_ms`, for a while: those of `asking` ask, the leader ticks, a majority confirms,
  // what was proposed is committed.
  void Run(std::uint64_t for_ms, const std::vector<NodeId>& asking,
           Incarnation incarnation = Incarnation(1)) {
    constexpr std::uint64_t kStepMs = 100;
    for (const std::uint64_t end_ms = now_ms + for_ms; now_ms < end_ms;) {
      now_ms += kStepMs;
      for (const NodeId node : asking) leader->OnQuestion(Question(node, incarnation), now_ms);
      leader->Tick(now_ms);
      if (asked_round) leader->Confirmed(*std::exchange(asked_round, {}), index, now_ms);
      CommitProposed();
    }
  }
  [[nodiscard]] Life LifeOf(std::uint64_t node) const {
    return directory.nodes().Find(NodeId(node))->life;
  }

  const std::string names[3] = {"tern-1", "tern-2", "tern-3"};
  const std::vector<NodeId> all{NodeId(1), NodeId(2), NodeId(3)};
  Leader::Options options;
  Directory directory;
  std::uint64_t now_ms = 1'000'000;
  raft::LogIndex index;
  std::optional<Leader> leader;
  bool refusing = false;
  bool stepped_aside = false;
  std::vector<std::vector<std::uint8_t>> proposed;
  std::optional<std::uint64_t> asked_round;
  std::vector<Answered> answers;
  std::map<NodeId, std::vector<NodeId>> unreachable;
  std::uint64_t number = 0;
};

// Rule 8: nothing is answered on the leader's own word.
TEST_F(DirectoryLeader, AnAnswerWaitsForAMajorityThatWasAskedAfterTheQuestion) {
  leader->OnQuestion(Question(NodeId(2)), now_ms);
  leader->Tick(now_ms);
  ASSERT_EQ(asked_round, 1U);
  leader->OnQuestion(Question(NodeId(3)), now_ms);
  EXPECT_THAT(answers, IsEmpty());
  leader->Confirmed(1, index, now_ms);
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].node, NodeId(2));
  EXPECT_EQ(answers[0].answer.refusal, LeaseRefusal::kNone);
  leader->Tick(now_ms);
  EXPECT_EQ(asked_round, 2U) << "the one that came meanwhile";
}

TEST_F(DirectoryLeader, ManyQuestionsOfATurnAreOneRound) {
  for (const NodeId node : all) leader->OnQuestion(Question(node), now_ms);
  leader->Tick(now_ms);
  leader->Confirmed(*asked_round, index, now_ms);
  EXPECT_EQ(answers.size(), 3U);
  EXPECT_EQ(asked_round, 1U);
}

TEST_F(DirectoryLeader, ANodeThatGoesSilentIsDeclaredDownAfterItsLease) {
  Run(1000, all);
  Run(1900, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kUp);
  Run(200, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kDown);
  EXPECT_EQ(LifeOf(2), Life::kUp);
}

TEST_F(DirectoryLeader, ANewLeaderDeclaresNobodyDownEarly) {
  Run(1000, all);
  Run(1900, {NodeId(1), NodeId(2)});
  Elect();
  Run(1900, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kUp);
  Run(200, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kDown);
}

TEST_F(DirectoryLeader, OnlyHalfASecondOfItsOwnPauseCountsAgainstANode) {
  Run(1000, all);
  now_ms += 8000;
  Run(300, {});
  Run(1200, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kUp);
  Run(100, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(1), Life::kUp);
  EXPECT_EQ(LifeOf(2), Life::kUp);
  EXPECT_EQ(LifeOf(3), Life::kDown);
}

TEST_F(DirectoryLeader, WithoutAQuorumItProposesNobodyAsDown) {
  Run(1000, all);
  for (int tick = 0; tick < 60; ++tick) {
    now_ms += 100;
    leader->OnQuestion(Question(NodeId(1)), now_ms);
    leader->Tick(now_ms);
  }
  EXPECT_THAT(proposed, IsEmpty());
  Run(1000, {NodeId(1)});
  Run(3000, all);
  for (const NodeId node : all) EXPECT_EQ(LifeOf(node.raw()), Life::kUp);
}

TEST_F(DirectoryLeader, ALeaderThatKeepsPausingStillDeclaresASilentNodeDown) {
  Run(1000, all);
  for (int pause = 0; pause < 4; ++pause) {
    now_ms += 1200;
    Run(100, {NodeId(1), NodeId(2)});
  }
  EXPECT_EQ(LifeOf(2), Life::kUp);
  EXPECT_EQ(LifeOf(3), Life::kDown);
}

TEST_F(DirectoryLeader, LeasesExpireAlthoughNoNodeAsks) {
  Run(1000, all);
  Run(2500, {});
  EXPECT_EQ(LifeOf(3), Life::kDown);
}

TEST_F(DirectoryLeader, AProposalThatCouldNotBeMadeIsMadeLater) {
  Run(1000, all);
  refusing = true;
  Run(2500, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kUp);
  refusing = false;
  Run(200, all);
  EXPECT_EQ(LifeOf(3), Life::kDown) << "once condemned there is no way back";
}

TEST_F(DirectoryLeader, WhoSaysFarewellIsDownAtOnce) {
  Run(1000, all);
  leader->OnFarewell(NodeId(3), Incarnation(1));
  CommitProposed();
  EXPECT_EQ(LifeOf(3), Life::kDown);
  leader->OnFarewell(NodeId(3), Incarnation(1));
  EXPECT_THAT(proposed, IsEmpty());
}

TEST_F(DirectoryLeader, ADeadIncarnationIsToldAtOnce) {
  Commit(DownEntry{NodeId(3), Incarnation(1), DownEntry::Why::kLease});
  leader->OnQuestion(Question(NodeId(3)), now_ms);
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].answer.refusal, LeaseRefusal::kNotAlive);
}

// ATTACKS 3: join-during-barrier. Up only with everything applied that was committed when it asked.
TEST_F(DirectoryLeader, AJoinerComesUpWhenItHasAppliedWhatWasCommitted) {
  Run(1000, all);
  Commit(DownEntry{NodeId(3), Incarnation(1), DownEntry::Why::kLease});
  Commit(RegisterEntry{{"tern-3", Disk(3), "host:1", {2, 3}, FormatVersion(1)}});
  const auto ask = [&](raft::LogIndex applied) {
    LeaseQuestion question = Question(NodeId(3), Incarnation(2));
    question.applied = applied;
    leader->OnQuestion(question, now_ms);
    Run(100, {NodeId(1), NodeId(2)});
  };
  for (int i = 0; i < 10; ++i) ask(raft::LogIndex(index.raw() - 1));
  EXPECT_EQ(LifeOf(3), Life::kJoining);
  ask(index);
  ask(index);
  EXPECT_EQ(LifeOf(3), Life::kUp);
}

TEST_F(DirectoryLeader, OfTwoJoinersThatAreNotLinkedOnlyOneComesUp_G3) {
  for (const std::uint64_t i : {2U, 3U}) {
    Commit(RegisterEntry{{names[i - 1], Disk(i), "host:1", {2, i}, FormatVersion(1)}});
  }
  const auto renew = [&](int rounds) {
    for (int round = 0; round < rounds; ++round) {
      for (const std::uint64_t i : {2U, 3U}) {
        leader->OnQuestion(Question(NodeId(i), Incarnation(2)), now_ms);
      }
      Run(100, {NodeId(1)});
    }
  };
  unreachable[NodeId(2)] = {NodeId(3)};
  renew(10);
  EXPECT_EQ(LifeOf(2), Life::kUp);
  EXPECT_EQ(LifeOf(3), Life::kJoining);
  unreachable.clear();
  renew(10);
  EXPECT_EQ(LifeOf(3), Life::kUp);
}

TEST_F(DirectoryLeader, AJoinerWaitsForReportsThatKnowOfIt_G3) {
  Run(1000, all);
  Commit(RegisterEntry{{"tern-3", Disk(3), "host:1", {2, 3}, FormatVersion(1)}});
  for (int round = 0; round < 6; ++round) {
    leader->OnQuestion(Question(NodeId(3), Incarnation(2)), now_ms);
    Run(100, {NodeId(1)});
  }
  EXPECT_EQ(LifeOf(3), Life::kJoining);
  Run(600, {NodeId(1), NodeId(2)});
  EXPECT_EQ(LifeOf(3), Life::kUp);
}

// ATTACKS 4: cut-one-link-of-three.
TEST_F(DirectoryLeader, OfAPairThatStaysApartOneGoesAndComesBackWhenLinked) {
  Run(1000, all);
  unreachable[NodeId(2)] = {NodeId(3)};
  Run(2000, all);
  EXPECT_EQ(LifeOf(3), Life::kUp) << "one second of patience, then the rest of its lease";
  Run(1500, all);
  EXPECT_EQ(LifeOf(3), Life::kDown);
  EXPECT_EQ(LifeOf(2), Life::kUp);
  Commit(RegisterEntry{{"tern-3", Disk(3), "host:1", {2, 3}, FormatVersion(1)}});
  const auto both = [&](std::uint64_t for_ms) {
    for (const std::uint64_t end_ms = now_ms + for_ms; now_ms < end_ms;) {
      leader->OnQuestion(Question(NodeId(3), Incarnation(2)), now_ms);
      Run(100, {NodeId(1), NodeId(2)});
    }
  };
  both(3000);
  EXPECT_EQ(LifeOf(3), Life::kJoining) << "still not linked";
  unreachable.clear();
  both(3000);
  EXPECT_EQ(LifeOf(3), Life::kUp);
}

TEST_F(DirectoryLeader, ANodeOutsideTheServingSetGoesUnlessItReturnsWithinItsLease) {
  leader->SetServingSet(NodeSet(0b101));
  Run(1500, all);
  leader->SetServingSet(NodeSet(0b111));
  Run(3000, all);
  EXPECT_EQ(LifeOf(2), Life::kUp);
  unreachable[NodeId(2)] = {NodeId(3)};
  leader->SetServingSet(NodeSet(0b101));
  Run(5000, all);
  EXPECT_EQ(LifeOf(2), Life::kDown);
  EXPECT_EQ(LifeOf(3), Life::kUp);
}

// SUBACKs wait for a joining node, so it must not stay behind a bad link.
TEST_F(DirectoryLeader, AJoiningNodeOutsideTheServingSetGoesAndRegistersOnlyFromInside) {
  const Registration process{names[1], Disk(2), "host:1", {1, 2}, FormatVersion(1)};
  Commit(DownEntry{NodeId(2), Incarnation(1), DownEntry::Why::kLease});
  Commit(RegisterEntry{process});
  leader->SetServingSet(NodeSet(0b101));
  const auto run = [this](int steps) {
    while (steps-- > 0) {
      leader->OnQuestion(Question(NodeId(2), Incarnation(2)), now_ms);
      Run(100, {NodeId(1), NodeId(3)});
    }
  };
  run(50);
  EXPECT_EQ(LifeOf(2), Life::kJoining);
  run(20);
  EXPECT_EQ(LifeOf(2), Life::kDown);

  EXPECT_TRUE(leader->DefersRegistration(process));
  EXPECT_FALSE(leader->DefersRegistration({names[1], Disk(2), "new:1", {2, 2}, FormatVersion(1)}));
  leader->SetServingSet(NodeSet(0b111));
  EXPECT_FALSE(leader->DefersRegistration(process));
}

TEST_F(DirectoryLeader, ANewLeaderGivesAJoiningNodeLessTime) {
  Commit(DownEntry{NodeId(2), Incarnation(1), DownEntry::Why::kLease});
  Commit(RegisterEntry{{names[1], Disk(2), "host:1", {1, 2}, FormatVersion(1)}});
  Elect();
  leader->SetServingSet(NodeSet(0b101));
  for (int step = 0; step < 45; ++step) {
    if (step == 30) {
      EXPECT_EQ(LifeOf(2), Life::kJoining);
    }
    leader->OnQuestion(Question(NodeId(2), Incarnation(2)), now_ms);
    Run(100, {NodeId(1), NodeId(3)});
  }
  EXPECT_EQ(LifeOf(2), Life::kDown);
}

// Rule 5: what every up node has applied, and no less because somebody is new.
TEST_F(DirectoryLeader, AllAppliedIsTheLowestOfThoseThatAreUp) {
  Run(500, all);
  EXPECT_EQ(leader->AllApplied(), index);
  const raft::LogIndex before = index;
  Commit(SettingEntry{"key", "value"});
  EXPECT_EQ(leader->AllApplied(), before) << "nobody has said that it has applied it";
  leader->OnQuestion(Question(NodeId(2)), now_ms);
  EXPECT_EQ(leader->AllApplied(), before);
  leader->OnQuestion(Question(NodeId(3)), now_ms);
  EXPECT_EQ(leader->AllApplied(), index);
}

TEST_F(DirectoryLeader, WhoIsDownIsNotWaitedFor) {
  Run(500, all);
  Commit(DownEntry{NodeId(3), Incarnation(1), DownEntry::Why::kLease});
  Run(200, {NodeId(1), NodeId(2)});
  EXPECT_EQ(leader->AllApplied(), index);
}

// ATTACKS 5: hung-apply-live-heartbeat.
TEST_F(DirectoryLeader, ANodeThatDoesNotApplyLosesItsLease) {
  Run(500, all);
  const raft::LogIndex stuck = index;
  Commit(SettingEntry{"key", "value"});
  for (int i = 0; i < 60 && LifeOf(3) == Life::kUp; ++i) {
    LeaseQuestion question = Question(NodeId(3));
    question.applied = stuck;
    leader->OnQuestion(question, now_ms);
    leader->OnApplied(index, index, now_ms);
    Run(100, {NodeId(1), NodeId(2)});
  }
  EXPECT_EQ(LifeOf(3), Life::kDown);
}

TEST_F(DirectoryLeader, WhoLeavesIsReplacedFirstThenGoesForGood) {
  Commit(RegisterEntry{{"tern-4", Disk(4), "host:1", {1, 4}, FormatVersion(2)}});
  Commit(UpEntry{NodeId(4), Incarnation(1)});
  std::vector<NodeId> four = all;
  four.emplace_back(4);
  ReportProfiles();
  Commit(DrainEntry{NodeId(2), Node::Duty::kLeaving});
  Run(2000, four);
  EXPECT_TRUE(directory.placement().Keeps(NodeId(2))) << "nobody can take its place yet";
  for (int shard = 0; shard < 4; ++shard) {
    Report(PlaceChange::Kind::kPromote);
    Run(500, four);
  }
  EXPECT_TRUE(directory.placement().Keeps(NodeId(4)));
  EXPECT_EQ(directory.placement().SeatsOn(NodeId(2)), 4U) << "the groups count on its votes (G1)";
  Report(PlaceChange::Kind::kWithdraw);
  EXPECT_EQ(directory.placement().SeatsOn(NodeId(2)), 0U);
  EXPECT_TRUE(directory.placement().Keeps(NodeId(4)));
  EXPECT_EQ(LifeOf(2), Life::kUp);
  leader->OnFarewell(NodeId(2), Incarnation(1));
  Run(500, {NodeId(1), NodeId(3), NodeId(4)});
  EXPECT_EQ(LifeOf(2), Life::kLeft);
}

TEST_F(DirectoryLeader, TheLeaderItselfStepsAsideBeforeItGivesItsDirectoryReplicaAway) {
  ReportProfiles();
  Commit(DrainEntry{NodeId(1), Node::Duty::kLeaving});
  Run(500, all);
  EXPECT_TRUE(stepped_aside);
  // The first shard's replicas are the directory's voters. Other shards have leaders of their own.
  const Seat* const own = directory.placement().shards().front().Find(raft::ReplicaId(1));
  ASSERT_NE(own, nullptr);
  EXPECT_EQ(own->node, NodeId(1));
  EXPECT_FALSE(own->leaving);
}

// What the leaders of the shards report is logged, unless it is out of date.
TEST_F(DirectoryLeader, ALaterNodeGetsItsShareOfShards) {
  for (std::uint64_t i = 1; i <= 3; ++i) {
    Commit(RegisterEntry{{names[i - 1], Disk(i), "host:1", {2, i}, kOldestWrittenFormat}});
    Commit(UpEntry{NodeId(i), Incarnation(2)});
  }
  Commit(RegisterEntry{{"tern-4", Disk(4), "host:1", {1, 4}, kOldestWrittenFormat}});
  Commit(UpEntry{NodeId(4), Incarnation(1)});
  ReportProfiles();
  Elect();
  for (int i = 0; i < 40; ++i) {
    now_ms += 100;
    leader->Tick(now_ms);
    CommitProposed();
    for (std::uint16_t shard = 0; shard < 4; ++shard) {
      for (const Seat& seat : directory.placement().shards()[shard].seats) {
        const auto kind = seat.leaving ? PlaceChange::Kind::kWithdraw : PlaceChange::Kind::kPromote;
        leader->OnSeated({kind, ShardNumber(shard), seat.node, seat.replica});
      }
    }
    CommitProposed();
  }
  EXPECT_EQ(directory.placement().SeatsOn(NodeId(4)), 3U);
  for (const ShardPlace& place : directory.placement().shards()) EXPECT_EQ(place.Voters(), 3U);
  leader->OnSeated({PlaceChange::Kind::kWithdraw, ShardNumber(0), NodeId(1), raft::ReplicaId(1)});
  EXPECT_THAT(proposed, IsEmpty()) << "nobody has asked it to leave";
}

}  // namespace
}  // namespace tern::directory
