// Runs with tenants, and the proof that each check of G13 notices a fault.
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "storage/base/log.h"
#include "tests/sim/cluster/run.h"
#include "tests/sim/sanitized.h"

namespace tern::sim::cluster {
namespace {

// Short, with presence and every kind of client.
Plan DrawFullTenantRun(std::uint64_t seed) {
  log::SetLevel(log::Level::kError);
  Plan plan = AddTenants(Plan::DrawWithPresence(seed));
  plan.cast = (1U << mqtt::kCastKinds) - 1;
  plan.length = 5 * kSecond;
  plan.trouble = 0;
  return plan;
}

TEST(TenantRuns, KeepAllPromises_G13) {
  mqtt::Tallies tallies;
  const auto verdicts = RunPlan(DrawFullTenantRun(1), &tallies);
  EXPECT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text;
  EXPECT_GT(tallies.wills, 0U);
  EXPECT_GT(tallies.reads, 0U);
}

#ifndef TERN_SIM_SANITIZED
TEST(TenantRuns, EachCheckNoticesAPlantedFault) {
  struct Planted {
    Fault fault;
    std::set<std::string> kinds;
  };
  const Planted all[] = {
      {Fault::kConnectionsLeaked, {"wrong usage"}},
      {Fault::kClaimsMisfiled, {"taken over", "foreign session"}},
      {Fault::kPresenceGlobal, {"foreign presence"}},
      {Fault::kWillsMisfiled, {"crossed", "will missing"}},
      {Fault::kRetainedMisfiled, {"crossed", "stale retained"}},
      {Fault::kFiltersMisfiled, {"misrouted", "lost"}},
  };
  for (const Planted& planted : all) {
    std::set<std::string> missing = planted.kinds;
    for (std::uint64_t seed = 1; seed <= 5 && !missing.empty(); ++seed) {
      Plan plan = DrawFullTenantRun(seed);
      plan.fault = planted.fault;
      for (const mqtt::Verdict& verdict : RunPlan(plan)) missing.erase(verdict.kind);
    }
    EXPECT_TRUE(missing.empty()) << Name(planted.fault) << " causes no " << *missing.begin();
  }
}
#endif

}  // namespace
}  // namespace tern::sim::cluster
