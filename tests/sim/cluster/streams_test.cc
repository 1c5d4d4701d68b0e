// Runs with streams and queues, and the proof that each check of G11 notices a fault.
#include <gtest/gtest.h>

#include <iostream>
#include <set>
#include <string>

#include "storage/base/log.h"
#include "tests/sim/cluster/stream_plan.h"
#include "tests/sim/sanitized.h"

namespace tern::sim::cluster {
namespace {

void ExpectStreamRunPasses(const Plan& plan, const char* options) {
  log::SetLevel(log::Level::kError);
  mqtt::Tallies tallies;
  const auto verdicts = RunPlan(AddStreams(plan), &tallies);
  EXPECT_GT(tallies.records, 0U);
  EXPECT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text
                                << "\nsee it with: cluster_sim --streams " << options
                                << " --trace --log --seed " << plan.seed;
}

TEST(StreamRuns, KeepAllPromises_G11) {
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 1U : 4U); ++seed) {
    ExpectStreamRunPasses(Plan::DrawBrief(seed), "--brief");
    ExpectStreamRunPasses(AddWorkers(Plan::DrawChunked(seed + 10)), "--workers --chunked");
  }
}

#ifndef TERN_SIM_SANITIZED
TEST(StreamRuns, EachCheckNoticesAPlantedFault) {
  log::SetLevel(log::Level::kError);
  struct Planted {
    Fault fault;
    std::set<std::string> kinds;
    std::uint64_t first_seed = 1;
  };
  const Planted all[] = {
      {Fault::kAppendDropped, {"lost"}},
      {Fault::kWillsUnappended, {"lost"}},
      {Fault::kAppendUnnumbered, {"appended twice"}},
      {Fault::kAppendsSwapped, {"overtaken"}},
      {Fault::kReadSkips, {"gap", "unread"}},
      {Fault::kReadRepeats, {"repeat"}},
      {Fault::kReadMisdirected, {"offset reused", "unmatched"}},
      {Fault::kPositionsAhead, {"late start"}},
      {Fault::kFailureFinishes, {"job lost"}},
      {Fault::kFailureRejects, {"dead without cause"}},
      {Fault::kDeadJobKept, {"dead twice", "wrong totals"}},
      {Fault::kFailuresUnlogged, {"attempt fell"}},
      {Fault::kExtraAttempt, {"attempt out of range"}},
      {Fault::kAckTimeoutEarly, {"job held twice"}},
      {Fault::kTopicOrderIgnored, {"topic held twice", "job overtaken"}},
  };
  for (const Planted& planted : all) {
    std::set<std::string> missing = planted.kinds;
    // The first seed suffices until the broker's timing changes.
    for (std::uint64_t run = 0; run < 200 && !missing.empty(); ++run) {
      Plan plan = AddStreams(Plan::DrawBrief(planted.first_seed + run));
      plan.fault = planted.fault;
      for (const mqtt::Verdict& verdict : RunPlan(plan)) {
        if (verdict.promise == "G11") missing.erase(verdict.kind);
      }
      if (missing.empty()) std::cout << Name(planted.fault) << ": seed " << plan.seed << '\n';
    }
    EXPECT_TRUE(missing.empty()) << Name(planted.fault) << " causes no " << *missing.begin();
  }
}
#endif

}  // namespace
}  // namespace tern::sim::cluster
