// The write timer, the slow-write detector and the demotion policy, on a modelled disk.
#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "cluster/group/write_latency.h"
#include "cluster/life/demotion_policy.h"
#include "cluster/life/words.h"

namespace tern::life {
namespace {

constexpr std::uint64_t kForeverMs = 1'000'000'000;

// A node whose clients submit a write whenever the last one is durable.
struct ModelledNode {
  void RunTurn(std::uint64_t gap_ms) {
    now_ms += gap_ms;
    if (submitted > durable && now_ms >= submitted_ms + sync_ms) durable = submitted;
    timer.RecordTurn(durable, now_ms);
    detector.Update(timer.sample(), now_ms);
    const bool was_demoted = policy.is_demoted();
    policy.Update(timer.sample(), quorum_ms, now_ms);
    if (policy.is_demoted() && !was_demoted) ++demotions;
    if (submitted > durable || now_ms < submitted_ms + write_interval_ms) return;
    submitted_ms = now_ms;
    timer.RecordSubmission(++submitted, now_ms);
  }

  void Run(std::uint64_t duration_ms) {
    for (const std::uint64_t end_ms = now_ms + duration_ms; now_ms < end_ms;) RunTurn(turn_ms);
  }

  void RunWithSyncs(std::uint64_t each_ms, std::uint64_t duration_ms) {
    sync_ms = each_ms;
    Run(duration_ms);
  }

  std::uint64_t sync_ms = 1;
  std::uint64_t turn_ms = 50;
  std::uint64_t write_interval_ms = 0;
  std::optional<std::uint64_t> quorum_ms = 5;

  std::uint64_t now_ms = 1000;
  std::uint64_t submitted_ms = 0;
  journal::Ticket submitted;
  journal::Ticket durable;
  group::WriteTimer timer;
  group::SlowWriteDetector detector;
  DemotionPolicy policy;
  int demotions = 0;
};

TEST(Demotion, SlowOrHungSyncsDemoteWithinEightSeconds) {
  for (const std::uint64_t sync_ms : std::vector<std::uint64_t>{500, 1000, 4900, kForeverMs}) {
    ModelledNode node;
    node.turn_ms = 100;
    node.Run(1000);
    EXPECT_FALSE(node.policy.needs_reports());
    node.RunWithSyncs(sync_ms, 3500);
    EXPECT_FALSE(node.policy.is_demoted()) << sync_ms;
    EXPECT_TRUE(node.policy.needs_reports()) << sync_ms;
    node.Run(4500);
    EXPECT_TRUE(node.policy.is_demoted()) << sync_ms;
  }
}

TEST(Demotion, RareWritesAddUp) {
  ModelledNode node;
  node.write_interval_ms = 60'000;
  node.RunWithSyncs(1000, 6 * node.write_interval_ms);
  EXPECT_TRUE(node.policy.is_demoted());
  EXPECT_EQ(node.timer.GetRecentLatencyMs(), 1000U);
}

TEST(Demotion, HiccupsDoNotDemote) {
  ModelledNode node;
  for (int round = 0; round < 10; ++round) {
    node.RunWithSyncs(kForeverMs, 4500);
    node.RunWithSyncs(1, 3000);
    EXPECT_FALSE(node.policy.needs_reports());
  }
  EXPECT_EQ(node.demotions, 0);
}

TEST(Demotion, EquallySlowDisksOnlyWarn) {
  for (const std::uint64_t sync_ms : std::vector<std::uint64_t>{400, 1000, 8000}) {
    ModelledNode node;
    node.quorum_ms = sync_ms / 2;
    node.RunWithSyncs(sync_ms, 120'000);
    EXPECT_TRUE(node.detector.is_slow()) << sync_ms;
    EXPECT_EQ(node.demotions, 0) << sync_ms;
  }
}

TEST(Demotion, AHiccupAmongSlowDisksDoesNotDemote) {
  ModelledNode node;
  node.quorum_ms = 400;
  node.RunWithSyncs(400, 20'000);
  node.RunWithSyncs(kForeverMs, 4000);
  node.RunWithSyncs(400, 20'000);
  EXPECT_EQ(node.demotions, 0);
}

TEST(Demotion, ANodeWithoutPeersOnlyWarns) {
  ModelledNode node;
  node.quorum_ms.reset();
  node.RunWithSyncs(1000, 60'000);
  EXPECT_TRUE(node.detector.is_slow());
  node.RunWithSyncs(1, 5000);
  EXPECT_FALSE(node.detector.is_slow());
  EXPECT_EQ(node.demotions, 0);
}

TEST(Demotion, ABusyEventLoopIsNoSlowDisk) {
  ModelledNode node;
  for (int round = 0; round < 100; ++round) {
    node.sync_ms = 5;
    node.RunTurn(1);  // too early for the write of the turn before
    node.RunTurn(1500);
    EXPECT_FALSE(node.policy.needs_reports());
  }
  EXPECT_GE(node.timer.GetRecentLatencyMs(), 1500U);
}

TEST(Demotion, APausedProcessIsNoHungDisk) {
  ModelledNode node;
  node.RunWithSyncs(kForeverMs, 100);
  node.RunTurn(60'000);
  node.RunWithSyncs(1, 1000);
  EXPECT_EQ(node.demotions, 0);
}

TEST(Demotion, AWriteQueuedBehindTheTimedOneIsTimedNext) {
  group::WriteTimer timer;
  timer.RecordSubmission(journal::Ticket(1), 0);
  timer.RecordSubmission(journal::Ticket(2), 0);
  for (std::uint64_t now_ms = 100; now_ms <= 1000; now_ms += 100) {
    timer.RecordTurn(journal::Ticket(1), now_ms);
  }
  EXPECT_FALSE(timer.sample().done);
  EXPECT_EQ(timer.sample().pending_ms, 800U);
  EXPECT_EQ(timer.GetRecentLatencyMs(), 900U);
}

TEST(Demotion, ProbationDoublesWithARelapseAndIsForgottenLater) {
  ModelledNode node;
  for (const std::uint64_t probation_ms : std::vector<std::uint64_t>{30'000, 60'000, 120'000}) {
    node.RunWithSyncs(1000, 60'000);
    node.RunWithSyncs(1, probation_ms);
    EXPECT_TRUE(node.policy.is_demoted()) << probation_ms;
    node.Run(5000);
    EXPECT_FALSE(node.policy.is_demoted()) << probation_ms;
  }
  EXPECT_EQ(node.demotions, 3);
  node.Run(DemotionPolicy::kProbationMaxMs);
  node.RunWithSyncs(1000, 10'000);
  EXPECT_EQ(node.policy.probation_ms(), DemotionPolicy::kProbationMs);
}

TEST(Demotion, LosingAPeerOrAllTrafficIsNoRecovery) {
  ModelledNode node;
  node.RunWithSyncs(1000, 10'000);
  node.write_interval_ms = kForeverMs;
  node.Run(120'000);
  node.write_interval_ms = 0;
  node.quorum_ms.reset();
  node.Run(120'000);
  EXPECT_TRUE(node.policy.is_demoted());
  node.RunWithSyncs(1, 35'000);
  EXPECT_FALSE(node.policy.is_demoted());
  EXPECT_EQ(node.demotions, 1);
}

TEST(PeerDiskReports, AQuorumNeedsAFreshMajorityWithASuccessor) {
  using Id = directory::NodeId;
  const std::vector<Id> three = {Id(1), Id(2), Id(3)};
  const std::vector<Id> five = {Id(1), Id(2), Id(3), Id(4), Id(5)};
  PeerDisks peers;
  peers.Record({Id(2), 5, true, false}, 0);
  EXPECT_EQ(peers.GetQuorumLatencyMs(three, Id(1), 0), std::nullopt);
  peers.Record({Id(3), 900, false, false}, 0);
  EXPECT_EQ(peers.GetQuorumLatencyMs(three, Id(1), 0), 900U);
  EXPECT_EQ(peers.GetQuorumLatencyMs(five, Id(1), 0), std::nullopt);
  peers.Record({Id(4), 7, false, false}, 0);
  peers.Record({Id(5), 6, false, false}, 0);
  EXPECT_EQ(peers.GetQuorumLatencyMs(five, Id(1), 0), 7U);
  EXPECT_EQ(peers.GetQuorumLatencyMs(five, Id(1), PeerDisks::kReportLifetimeMs), std::nullopt);
  EXPECT_TRUE(peers.IsDemoted(Id(2), 0));
  EXPECT_FALSE(peers.IsDemoted(Id(2), PeerDisks::kReportLifetimeMs));
  peers.Record({Id(3), 5, true, false}, 0);
  EXPECT_EQ(peers.GetQuorumLatencyMs(three, Id(1), 0), std::nullopt);
}

TEST(PeerDiskReports, HaveTheDocumentedEncoding) {
  std::vector<std::uint8_t> bytes = {8, 3, 0, 0, 0, 0, 0, 0, 0, 0xe8, 3, 0, 0, 1};
  const SharedBytes encoded = EncodeWord(DiskReport{directory::NodeId(3), 1000, true, false});
  EXPECT_EQ(std::vector<std::uint8_t>(encoded.bytes().begin(), encoded.bytes().end()), bytes);
  bytes.back() = 2;
  const Word word = DecodeWord(SharedBytes::Copy(bytes)).value_or(Denial{});
  ASSERT_TRUE(std::holds_alternative<DiskReport>(word));
  const auto& report = std::get<DiskReport>(word);
  EXPECT_EQ(report.node, directory::NodeId(3));
  EXPECT_EQ(report.latency_ms, 1000U);
  EXPECT_TRUE(report.wants_reply && !report.demoted);
  bytes.back() = 4;
  EXPECT_FALSE(DecodeWord(SharedBytes::Copy(bytes)).has_value());
  bytes.pop_back();
  EXPECT_FALSE(DecodeWord(SharedBytes::Copy(bytes)).has_value());
}

}  // namespace
}  // namespace tern::life
