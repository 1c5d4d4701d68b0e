// Every named schedule holds. That each is noticed when its repair is left out shows
// `cluster_sim --unrepaired`, a ctest of its own, because it forks and the tables have threads.
#include "tests/sim/cluster/scenario.h"

#include <gtest/gtest.h>

#include <string>

#include "storage/base/log.h"

namespace tern::sim::cluster {
namespace {

class ClusterSchedule : public ::testing::TestWithParam<std::string_view> {};

TEST_P(ClusterSchedule, IsHarmless) {
  log::SetLevel(log::Level::kError);
  const Scenario* const scenario = FindScenario(GetParam());
  ASSERT_NE(scenario, nullptr);
  ASSERT_FALSE(scenario->repairs.empty());
  const auto verdicts = Play(*scenario, 1);
  ASSERT_TRUE(verdicts.empty()) << verdicts.front().promise << " " << verdicts.front().kind << ": "
                                << verdicts.front().text
                                << "\nsee it with: cluster_sim --trace --log --scenario "
                                << scenario->name;
}

TEST(ClusterUpgrade, AnyNodeMayDieAtEachStepOfTheConversion) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 2; seed <= kUpgradeCutPoints; ++seed) {
    const char* const name =
        seed % 2 == 0 ? "upgrade-cut-points" : "upgrade-cut-points-from-two-sets";
    const auto verdicts = Play(*FindScenario(name), seed);
    ASSERT_TRUE(verdicts.empty()) << name << " " << seed << ": " << verdicts.front().text;
  }
}

TEST(ClusterSplit, AnyNodeMayFailAtEachStep) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 2; seed <= kSplitCutPoints; ++seed) {
    const char* const name =
        seed % 2 == 0 ? "split-cut-points" : "split-cut-points-without-clients";
    const auto verdicts = Play(*FindScenario(name), seed);
    ASSERT_TRUE(verdicts.empty()) << name << " " << seed << ": " << verdicts.front().text;
  }
}

// In about every fourth run the successor steps down and leads again within one term.
TEST(ClusterLeaders, ASecondLeadershipInOneTermRepeatsNoDelivery_G2) {
  log::SetLevel(log::Level::kError);
  for (std::uint64_t seed = 2; seed <= 12; ++seed) {
    const auto verdicts = Play(*FindScenario("suback-from-deposed-leader"), seed);
    ASSERT_TRUE(verdicts.empty()) << seed << ": " << verdicts.front().text;
  }
}

std::vector<std::string_view> Names() {
  std::vector<std::string_view> names;
  for (const Scenario& scenario : Scenarios()) names.push_back(scenario.name);
  return names;
}

INSTANTIATE_TEST_SUITE_P(All, ClusterSchedule, ::testing::ValuesIn(Names()), [](const auto& test) {
  std::string name(test.param);
  for (char& c : name) c = c == '-' || c == '.' ? '_' : c;
  return name;
});

}  // namespace
}  // namespace tern::sim::cluster
