// Groups whose replicas are on several nodes: elections, restarts, leaders that stop, followers
// that are slow. (promise G1: nothing that was answered is lost)
#include <gtest/gtest.h>

#include "storage/base/fields.h"
#include "tests/group/nodes.h"

namespace tern::group {
namespace {

using disk::MemoryFiles;
using raft::GroupId;
using raft::ReplicaId;

ClusterOptions Options(std::uint32_t groups = 1) {
  ClusterOptions options;
  options.groups = groups;
  options.host.checkpoints.log_bytes_max = UINT64_MAX;
  options.host.checkpoints.young_bytes_max = UINT64_MAX;
  options.host.checkpoints.interval_ms = 0;
  return options;
}

std::uint64_t SnapshotsWanted(Cluster& cluster, std::uint32_t group) {
  std::uint64_t sent = 0;
  for (const auto& node : cluster.nodes()) {
    if (!node->Up()) continue;
    sent += node->host().Find(GroupId(group))->core().counters().snapshots_sent;
  }
  return sent;
}

// All replicas are given the same seed here, and still do not stand at the same moment for ever.
TEST(SeveralVoters, ElectOneLeaderForEachGroup) {
  Cluster cluster(Options(5));
  cluster.StartAll();
  for (std::uint32_t group = 1; group <= 5; ++group) {
    EXPECT_TRUE(cluster.Commit(group, "a=1"));
    EXPECT_TRUE(cluster.Agree(group));
  }
}

TEST(SeveralVoters, LazyProposalsSkipTheSpareFollowerUntilItIsNeeded) {
  ClusterOptions options = Options();
  options.piggybacks_commit = true;
  options.host.tick_ms = 1000;
  options.host.announce_ms = 20;
  options.host.spare_follower_ms = 1000;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "a=1"));
  Node& leader = *cluster.Leader(1);
  std::uint64_t tag = 1000;
  const auto commit_lazily = [&] {
    const SharedBytes command = SharedBytes::Copy(AsBytes("a=2"));
    ASSERT_EQ(leader.host().Propose(GroupId(1), {&command, 1}, Tag(++tag), Urgency::kLazy),
              raft::Refusal::kNone);
    leader.host().HastenLazy();
    ASSERT_TRUE(cluster.Until([&] { return leader.board(1).answered.contains(tag); }));
  };
  const auto get_last = [](Node* node) {
    return node->host().Find(GroupId(1))->core().GetStatus().last;
  };
  commit_lazily();
  cluster.Pass(50);
  commit_lazily();
  cluster.Pass(5);
  Node* fast = &cluster.node(1 + leader.number() % 3);
  Node* spare = &cluster.node(1 + fast->number() % 3);
  if (get_last(fast) < get_last(spare)) std::swap(fast, spare);
  EXPECT_LT(get_last(spare), get_last(&leader));
  cluster.Pass(50);
  EXPECT_EQ(get_last(spare), get_last(&leader));

  fast->Crash(MemoryFiles::Survivors::kRandom, 1);
  const std::uint64_t start_ms = cluster.now_ms();
  commit_lazily();
  EXPECT_LT(cluster.now_ms() - start_ms, 50U) << "it waits for no heartbeat";
}

TEST(SeveralVoters, AnEarlyCheckpointWaitsForALaggingMember) {
  ClusterOptions options = Options();
  options.host.checkpoints.early_log_bytes = 1000;
  options.host.checkpoints.keep_bytes_max = 0;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "a=1"));
  Node& leader = *cluster.Leader(1);
  Node& absent = cluster.node(1 + leader.number() % 3);
  absent.Crash(MemoryFiles::Survivors::kRandom, 1);
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(cluster.Commit(1, "a=2"));
  const Counter& rounds = leader.host().checkpoint_counters().rounds;
  EXPECT_EQ(rounds.Value(), 0u);
  absent.Start(cluster.Founders());
  ASSERT_TRUE(cluster.Agree(1));
  EXPECT_EQ(SnapshotsWanted(cluster, 1), 0u);
  EXPECT_TRUE(cluster.Until([&] { return rounds.Value() > 0; }));
}

TEST(SeveralVoters, WhoeverIsKilledComesBackAndHasEverything) {
  Cluster cluster(Options());
  cluster.StartAll();
  for (std::uint64_t round = 1; round <= 6; ++round) {
    ASSERT_TRUE(cluster.CommitMany(1, "before" + std::to_string(round) + ".", 0, 50));
    Node& victim = cluster.node(1 + round % 3);
    victim.Crash(MemoryFiles::Survivors::kRandom, round);
    ASSERT_TRUE(cluster.CommitMany(1, "without" + std::to_string(round) + ".", 0, 50));
    victim.Start(cluster.Founders());
    ASSERT_TRUE(cluster.Agree(1));
    EXPECT_EQ(victim.board(1).rows.size(), round * 100);
  }
}

TEST(SeveralVoters, WhatWasAnsweredOutlivesAPowerLossOfAll) {
  Cluster cluster(Options(2));
  cluster.StartAll();
  for (std::uint64_t round = 1; round <= 4; ++round) {
    ASSERT_TRUE(cluster.CommitMany(1, std::to_string(round) + ".", 0, 100));
    for (const auto& node : cluster.nodes()) node->Crash(MemoryFiles::Survivors::kRandom, round);
    cluster.StartAll();
    ASSERT_TRUE(cluster.Commit(1, "after=" + std::to_string(round)));
    ASSERT_TRUE(cluster.Agree(1));
    EXPECT_EQ(cluster.node(1).board(1).rows.size(), round * 100 + 1);
  }
}

TEST(SeveralVoters, AFollowerWithAStuckCheckpointBoundsItsLogAndCatchesUpAfterwards) {
  ClusterOptions options = Options();
  options.host.checkpoints.log_bytes_max = 20'000;
  options.host.checkpoints.stall_bytes = 100'000;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "a=1"));
  Node& leader = *cluster.Leader(1);
  Node& follower = cluster.node(leader.number() % 3 + 1);
  const raft::Term term = leader.host().Find(GroupId(1))->core().GetStatus().term;
  follower.SetIoGate([] { return false; });
  for (int first = 0; first < 600; first += 10) {
    ASSERT_TRUE(cluster.CommitMany(1, "row", first, first + 10, 1000));
  }
  cluster.Pass(5000);
  EXPECT_EQ(follower.host().write_stalls().Value(), 1U);
  EXPECT_LT(follower.host().log_bytes().Value(), 200'000);
  follower.SetIoGate(nullptr);
  ASSERT_TRUE(cluster.Agree(1));
  EXPECT_EQ(follower.board(1).rows.size(), 601U);
  EXPECT_EQ(follower.host().Find(GroupId(1))->core().GetStatus().term, term);
}

TEST(SeveralVoters, ALeaderThatStopsHandsItsOfficeOver) {
  Cluster cluster(Options());
  cluster.StartAll();
  ASSERT_TRUE(cluster.CommitMany(1, "k", 0, 200));
  Node* const leader = cluster.Leader(1);
  ASSERT_NE(leader, nullptr);
  const std::uint64_t begun_ms = cluster.now_ms();
  leader->Stop();
  ASSERT_TRUE(cluster.Until([&] { return cluster.Leader(1) != nullptr; }));
  // Without that it takes an election timeout, nearly 10 ticks at least.
  EXPECT_LT(cluster.now_ms() - begun_ms, 5 * cluster.options().host.tick_ms);
  ASSERT_TRUE(cluster.Commit(1, "after=1"));
  leader->Start(cluster.Founders());
  EXPECT_TRUE(cluster.Agree(1));
}

TEST(SeveralVoters, AFollowerStopsThoughItsLeaderGoesOnSending) {
  Cluster cluster(Options());
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "first=1"));
  Node* const leader = cluster.Leader(1);
  Node& follower = cluster.node(leader->number() % 3 + 1);
  std::uint64_t tag = 1'000'000;
  follower.host().BeginStop();
  ASSERT_TRUE(cluster.Until([&] {
    const std::string text = "k=" + std::to_string(++tag);
    const SharedBytes command[] = {
        SharedBytes::Copy({reinterpret_cast<const std::uint8_t*>(text.data()), text.size()})};
    static_cast<void>(leader->host().Propose(GroupId(1), command, Tag(tag)));
    return follower.host().Stopped();
  }));
  follower.Stop();
  follower.Start(cluster.Founders());
  EXPECT_TRUE(cluster.Agree(1));
}

TEST(SeveralVoters, AllCanStopAtTheSameTime) {
  Cluster cluster(Options(3));
  cluster.StartAll();
  for (std::uint32_t group = 1; group <= 3; ++group) ASSERT_TRUE(cluster.Commit(group, "a=1"));
  for (const auto& node : cluster.nodes()) node->host().BeginStop();
  for (const auto& node : cluster.nodes()) node->Stop();
  cluster.StartAll();
  for (std::uint32_t group = 1; group <= 3; ++group) {
    ASSERT_TRUE(cluster.Commit(group, "b=1"));
    EXPECT_TRUE(cluster.Agree(group));
    EXPECT_EQ(cluster.node(1).board(group).rows.size(), 2u);
  }
}

// What a checkpoint covers is not taken from under a follower that is a little behind.
TEST(SeveralVoters, AShortAbsenceCostsNoSnapshot) {
  ClusterOptions options = Options(2);
  options.host.checkpoints.interval_ms = 100;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.CommitMany(1, "k", 0, 100));
  Node* const leader = cluster.Leader(1);
  Node& absent = cluster.node(leader->number() % 3 + 1);
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  for (int round = 1; round <= 3; ++round) {
    ASSERT_TRUE(cluster.CommitMany(1, "k", round * 100, round * 100 + 100));
    const std::uint64_t checkpoints = leader->board(1).checkpoints;
    ASSERT_TRUE(cluster.Until([&] { return leader->board(1).checkpoints > checkpoints; }));
  }
  absent.Start(cluster.Founders());
  EXPECT_TRUE(cluster.Agree(1));
  EXPECT_EQ(SnapshotsWanted(cluster, 1), 0u);
  // When everybody has everything, nothing is kept.
  ASSERT_TRUE(cluster.Commit(1, "last=1"));
  EXPECT_TRUE(cluster.Until([&] { return cluster.Leader(1)->host().log_bytes().Value() == 0; }));
}

// What is kept for an absent one has bounds, in bytes and in segments of the journal.
TEST(SeveralVoters, ALongAbsenceKeepsNoJournal) {
  ClusterOptions options = Options(2);
  options.host.checkpoints.log_bytes_max = 1U << 20U;
  options.segment_bytes = 256 * 1024;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "first=1"));
  ASSERT_TRUE(cluster.Commit(2, "first=1"));
  Node& absent = cluster.node(cluster.Leader(1)->number() % 3 + 1);
  absent.Crash(MemoryFiles::Survivors::kAll, 1);
  // One small entry that it lacks, and then much of the other group.
  ASSERT_TRUE(cluster.Commit(1, "second=1"));
  for (int i = 0; i < 12; ++i) {
    ASSERT_TRUE(cluster.CommitMany(2, "k", 0, 600, 1000));
    for (const auto& node : cluster.nodes()) {
      if (node->Up()) {
        EXPECT_LE(node->segments(), 4 + 3 * 4 + 4);
      }
    }
  }
}

// [G1] `storage.sync: interval` may lose what the power took, and starts all the same.
TEST(SeveralVoters, TablesMayBeAheadOfAJournalThatWasNotSynced) {
  ClusterOptions options = Options();
  options.voters = 1;
  options.sync = false;
  options.host.checkpoints.interval_ms = 100;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.CommitMany(1, "k", 0, 100));
  Node& node = cluster.node(1);
  ASSERT_TRUE(cluster.Until([&] { return node.host().log_bytes().Value() == 0; }));
  node.Crash(MemoryFiles::Survivors::kNone, 1);
  node.Start(cluster.Founders());
  ASSERT_TRUE(cluster.Commit(1, "after=1"));
  EXPECT_EQ(node.board(1).rows.size(), 101u);
  node.Crash(MemoryFiles::Survivors::kAll, 1);
  node.Start(cluster.Founders());
  ASSERT_TRUE(cluster.Commit(1, "again=1"));
  EXPECT_EQ(node.board(1).rows.size(), 102u);
}

TEST(SeveralVoters, AChangeOfMembersIsCarriedOutAtOnce) {
  ClusterOptions options = Options();
  options.host.tick_ms = 50;
  Cluster cluster(options);
  cluster.StartAll();
  ASSERT_TRUE(cluster.Commit(1, "a=1"));
  Node* const leader = cluster.Leader(1);
  const ReplicaId other(leader->number() % 3 + 1);
  EXPECT_EQ(leader->host().Core(GroupId(9)), nullptr);
  ASSERT_EQ(leader->host().Core(GroupId(1))->Transfer(other), raft::Refusal::kNone);
  ASSERT_TRUE(cluster.Until(
      [&] { return cluster.Leader(1) != nullptr && cluster.Leader(1)->number() == other.raw(); }));
  Node& joined = cluster.Join();
  const auto change = [&](raft::MembershipChange::Kind kind) {
    return cluster.Until([&] {
      return cluster.Leader(1)
                 ->host()
                 .Core(GroupId(1))
                 ->Change({kind, ReplicaId(joined.number())})
                 .refusal == raft::Refusal::kNone;
    });
  };
  ASSERT_TRUE(change(raft::MembershipChange::Kind::kAddLearner));
  EXPECT_TRUE(cluster.Agree(1));
  ASSERT_TRUE(change(raft::MembershipChange::Kind::kPromote));
  ASSERT_TRUE(cluster.Commit(1, "b=1"));
  EXPECT_TRUE(cluster.Agree(1));
}

}  // namespace
}  // namespace tern::group
