// Runs of the simulated cluster: a fixed set of seeds, and some that TestSeed() selects.
#include "tests/sim/cluster/run.h"

#include <gtest/gtest.h>

#include "storage/base/log.h"
#include "tests/sim/cluster/wide_plan.h"
#include "tests/sim/sanitized.h"
#include "tests/support/seed.h"

namespace tern::sim::cluster {
namespace {

constexpr std::uint64_t kSeedsPerCase = kSanitized ? 1 : 4;
constexpr int kGroup = 5;  // of the kinds of clients

void RunSeeds(std::uint64_t first, std::uint64_t count, Plan (*draw)(std::uint64_t) = &Plan::Draw) {
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Plan plan = draw(seed);
    const auto verdicts = RunPlan(plan);
    ASSERT_TRUE(verdicts.empty()) << Describe(plan) << "\n"
                                  << verdicts.front().promise << " " << verdicts.front().kind
                                  << ": " << verdicts.front().text << "\nsee it with: cluster_sim "
                                  << (draw == &Plan::DrawMoving ? "--moving " : "")
                                  << (draw == &Plan::DrawBrief ? "--brief " : "")
                                  << (draw == &Plan::DrawChunked ? "--chunked " : "")
                                  << (draw == &Plan::DrawWithSlowDisks ? "--slow-disks " : "")
                                  << (draw == &Plan::DrawBridged ? "--bridge " : "")
                                  << (draw == &Plan::DrawWithPresence ? "--presence " : "")
                                  << "--trace --log --seed " << seed;
  }
}

class ClusterRuns : public ::testing::TestWithParam<std::uint64_t> {
 protected:
  void SetUp() override { log::SetLevel(log::Level::kError); }
};

TEST_P(ClusterRuns, KeepAllPromises) {
  RunSeeds(GetParam() * 100, kSeedsPerCase);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ClusterRuns, ::testing::Range<std::uint64_t>(0, 3));

TEST(ClusterSimulation, NodesJoinAndLeaveAndAllPromisesAreKept) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 1 : 3, &Plan::DrawMoving);
}

TEST(ClusterSimulation, BriefRunsKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 3 : 20, &Plan::DrawBrief);
}

TEST(ClusterSimulation, RunsThatConvertOldDataKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 2U : 16U); ++seed) {
    const Plan plan = AddUpgrade(Plan::DrawBrief(seed));
    const auto verdicts = RunPlan(plan);
    ASSERT_TRUE(verdicts.empty())
        << Describe(plan) << "\n"
        << verdicts.front().text
        << "\nsee it with: cluster_sim --brief --upgrading --trace --log --seed " << seed;
  }
}

TEST(ClusterSimulation, RunsWithRouteTemplatesKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 2U : 20U); ++seed) {
    Plan plan = Plan::DrawBrief(seed);
    plan.cast |= mqtt::kCastOfDevices;
    const auto verdicts = RunPlan(plan);
    ASSERT_TRUE(verdicts.empty())
        << Describe(plan) << "\n"
        << verdicts.front().text
        << "\nsee it with: cluster_sim --brief --templates --trace --log --seed " << seed;
  }
}

TEST(ClusterSimulation, RunsWithSplitsKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 3U : 40U); ++seed) {
    Plan plan = Plan::DrawBrief(seed);
    plan.cast |= mqtt::kCastOfDevices;
    const auto verdicts = RunPlan(AddWorkers(AddSplits(plan), /*has_threads=*/false));
    ASSERT_TRUE(verdicts.empty())
        << verdicts.front().text
        << "\nsee it with: cluster_sim --brief --templates --splits --workers --trace --log --seed "
        << seed;
  }
}

TEST(ClusterSimulation, RunsWithChunkedBodiesKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 2 : 8, &Plan::DrawChunked);
}

TEST(ClusterSimulation, RunsWithSlowDisksKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 1 : 8, &Plan::DrawWithSlowDisks);
}

TEST(ClusterSimulation, RunsWithABridgeKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 2 : 8, &Plan::DrawBridged);
}

TEST(ClusterSimulation, RunsWithPresenceKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  RunSeeds(1, kSanitized ? 2 : 8, &Plan::DrawWithPresence);
}

// What a sanitizer would see in them it sees above.
#ifndef TERN_SIM_SANITIZED
TEST(ClusterSimulation, SelectedSeedsKeepAllPromises) {
  constexpr std::uint64_t kSelectedSeeds = 2;
  log::SetLevel(log::Level::kError);
  const std::uint64_t first = std::uint64_t{1'000'000} + TestSeed();
  RunSeeds(first, kSelectedSeeds);
  RunSeeds(first, kSelectedSeeds, &Plan::DrawBrief);
}
#endif

// A node that has led both sections gives the members' one back, and knows its filters no more,
// while messages that it has picked for them are on their way.
TEST(ClusterSimulation, AGroupInAnotherSectionGetsEachMessageOnce_G2) {
  log::SetLevel(log::Level::kError);
  Plan plan;
  plan.cast = 1U << kGroup;
  plan.trouble = 1U << static_cast<unsigned>(Trouble::kEnd);
  plan.calm_max = 8 * kSecond;
  plan.length = 25 * kSecond;
  plan.shards = 8;
  plan.pace.publish = 0.5;
  plan.seed = 13;  // shows it
  const auto verdicts = RunPlan(plan);
  ASSERT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text;
}

// A node stands still while another one joins, takes a keeper's place and comes to lead.
TEST(ClusterSimulation, ANodeComesBackToALeaderThatItHasNeverHeardOf) {
  log::SetLevel(log::Level::kError);
  const Plan plan = Plan::DrawBrief(30634);
  const auto verdicts = RunPlan(plan);
  ASSERT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text;
}

// The first: a node returns to a leader that joined in its absence, and has to poll its seeds. The
// second: a will's delay ends while its client is still connected to a paused node.
TEST(ClusterSimulation, WideRunsWithRareSchedulesKeepAllPromises) {
  log::SetLevel(log::Level::kError);
  for (const std::uint64_t seed : {1'168'758'604U, 2'089'115'593U}) {
    const auto verdicts = RunPlan(LimitShards(Widen(Plan::DrawBrief(seed))));
    ASSERT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text;
  }
}

TEST(ClusterSimulation, TheSameSeedIsTheSameRun) {
  log::SetLevel(log::Level::kError);
  mqtt::Tallies first;
  mqtt::Tallies second;
  for (mqtt::Tallies* const tallies : {&first, &second}) {
    static_cast<void>(RunPlan(Plan::Draw(3), tallies));
    for (std::uint64_t seed = 1; seed <= kSeedsPerCase; ++seed) {
      Plan plan = AddWorkers(Plan::DrawBrief(seed), false);
      plan.slice_items = 2;  // The order of hash tables then decides what a turn does.
      static_cast<void>(RunPlan(plan, tallies));
    }
  }
  EXPECT_EQ(first.events, second.events);
  EXPECT_EQ(first.got, second.got);
  EXPECT_GT(first.got, 0u);
}

}  // namespace
}  // namespace tern::sim::cluster
