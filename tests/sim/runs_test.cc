// Whole simulated clusters: a fixed set of seeds, some that TestSeed() selects, and the planted
// faults that show that the checkers are awake. Longer runs: raft_sim.
#include <gtest/gtest.h>

#include <vector>

#include "tests/sim/runner.h"
#include "tests/sim/sanitized.h"
#include "tests/support/seed.h"

namespace tern::sim {
namespace {

constexpr std::uint64_t kFixedSeeds = kSanitized ? 40 : 1500;
constexpr std::uint64_t kSelectedSeeds = kSanitized ? 20 : 500;

void RunSeeds(std::uint64_t first, std::uint64_t count) {
  for (std::uint64_t seed = first; seed < first + count; ++seed) {
    const Plan plan = Plan::Draw(seed);
    const auto failure = RunPlan(plan);
    ASSERT_FALSE(failure) << *failure << "\n"
                          << Describe(plan) << "\nsee it with: raft_sim --seeds " << seed << " 1";
  }
}

TEST(Simulation, FixedSeedsKeepAllPromises) {
  RunSeeds(1, kFixedSeeds);
}

TEST(Simulation, SelectedSeedsKeepAllPromises) {
  const std::uint64_t first = std::uint64_t{1'000'000} + TestSeed();
  RunSeeds(first, kSelectedSeeds);
}

TEST(Simulation, TheSameSeedGivesTheSameRunEventByEvent) {
  for (std::uint64_t seed : {3u, 14u, 77u}) {
    std::vector<std::string> first;
    std::vector<std::string> second;
    const auto into = [](std::vector<std::string>& lines) {
      return [&lines](Micros now, const std::string& line) {
        lines.push_back(std::to_string(now) + " " + line);
      };
    };
    ASSERT_FALSE(RunPlan(Plan::Draw(seed), nullptr, into(first)));
    ASSERT_FALSE(RunPlan(Plan::Draw(seed), nullptr, into(second)));
    ASSERT_GT(first.size(), 40u);
    EXPECT_EQ(first, second) << "seed " << seed;
  }
}

TEST(Simulation, TheTroublesReallyHappen) {
  constexpr std::uint64_t kRuns = kSanitized ? 40 : 200;
  Tallies tallies;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    ASSERT_FALSE(RunPlan(Plan::Draw(seed), &tallies));
  }
  EXPECT_GT(tallies.elections, kRuns);
  EXPECT_GT(tallies.crashes, kRuns);
  EXPECT_GT(tallies.crashes_between_steps, kRuns / 20);
  EXPECT_GT(tallies.torn_writes, kRuns / 20);
  EXPECT_GT(tallies.cuts, kRuns / 4);
  EXPECT_GT(tallies.pauses, kRuns / 8);
  EXPECT_GT(tallies.snapshots, kRuns / 8);
  EXPECT_GT(tallies.membership_changes, kRuns / 4);
  EXPECT_GT(tallies.lost_replicas, kRuns / 20);
  EXPECT_GT(tallies.writes, 15 * kRuns);
  EXPECT_GT(tallies.reads, 15 * kRuns);
}

// The searches go over hundreds of runs, and what a sanitizer would see in them it sees above.
#ifndef TERN_SIM_SANITIZED
class PlantedFault : public ::testing::TestWithParam<raft::Fault> {};

TEST_P(PlantedFault, IsCaught) {
  std::string what;
  const auto runs = RunsToCatch(GetParam(), 1, 3000, &what);
  ASSERT_TRUE(runs.has_value()) << Name(GetParam()) << " went unnoticed for 3000 runs";
  std::printf("%s caught in run %llu: %s\n", std::string(Name(GetParam())).c_str(),
              static_cast<unsigned long long>(*runs), what.c_str());
}

// Those that random runs meet within a hundred runs or so. The others need a schedule, and each of
// all has one: scenario_test.cc.
INSTANTIATE_TEST_SUITE_P(
    All, PlantedFault,
    ::testing::Values(raft::Fault::kSnapshotOverNewer, raft::Fault::kVoteTwice,
                      raft::Fault::kVoteIgnoresLog, raft::Fault::kApplyUndurable,
                      raft::Fault::kCountSelfUndurable, raft::Fault::kMergeAlwaysCuts,
                      raft::Fault::kBootUnchecked, raft::Fault::kRemovedAccepted,
                      raft::Fault::kMatchFromRefusal, raft::Fault::kPromiseBeforeSync,
                      raft::Fault::kVoteNotSynced, raft::Fault::kDamageUnnoticed),
    [](const auto& test) {
      std::string name(Name(test.param));
      for (char& c : name) c = c == '-' ? '_' : c;
      return name;
    });

TEST(Shrinking, AFailingPlanBecomesASmallerOneThatStillFails) {
  const auto runs = RunsToCatch(raft::Fault::kVoteIgnoresLog, 1, 500, nullptr);
  ASSERT_TRUE(runs.has_value());
  const Plan plan = Plan::Draw(*runs);
  const Plan smaller = Shrink(plan, raft::Fault::kVoteIgnoresLog);
  EXPECT_TRUE(RunPlanApart(smaller, raft::Fault::kVoteIgnoresLog));
  EXPECT_LE(smaller.duration, plan.duration);
  EXPECT_EQ(smaller.troubles & ~plan.troubles, 0u) << "nothing is added";
  EXPECT_LT(__builtin_popcount(smaller.troubles), __builtin_popcount(plan.troubles));
}
#endif

}  // namespace
}  // namespace tern::sim
