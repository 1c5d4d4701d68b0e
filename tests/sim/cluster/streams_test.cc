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
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 1U : 2U); ++seed) {
    ExpectStreamRunPasses(Plan::DrawBrief(seed), "--brief");
    ExpectStreamRunPasses(AddWorkers(Plan::DrawChunked(seed + 10)), "--workers --chunked");
  }
}

TEST(StreamRuns, KeepAllPromisesWithinLimits_G11) {
  log::SetLevel(log::Level::kError);
  mqtt::Tallies tallies;
  for (std::uint64_t seed = 1; seed <= (kSanitized ? 1U : 6U); ++seed) {
    const auto verdicts = RunPlan(AddRetention(Plan::DrawBrief(seed)), &tallies);
    EXPECT_TRUE(verdicts.empty())
        << verdicts.front().kind << ": " << verdicts.front().text
        << "\nsee it with: cluster_sim --retention --brief --trace --seed " << seed;
  }
  EXPECT_GT(tallies.retention.kept, 0U);
  if (kSanitized) return;
  EXPECT_GT(tallies.retention.refused, 0U);
  EXPECT_GT(tallies.retention.lost, 0U);
  EXPECT_GT(tallies.retention.retried, 0U);
  EXPECT_GT(tallies.retention.removed, 0U);
}

#ifndef TERN_SIM_SANITIZED
Plan DrawWithStreamFault(std::uint64_t seed, Fault fault) {
  Plan plan = (IsRetentionFault(fault) ? AddRetention : AddStreams)(Plan::DrawBrief(seed));
  plan.fault = fault;
  if (fault != Fault::kFailuresUnlogged) return plan;
  // It shows only in a failover that follows several attempts.
  plan.first_trouble = plan.length - 2 * kSecond;
  plan.calm_max = 200 * kMillisecond;
  plan.trouble = 1U << static_cast<unsigned>(Trouble::kKillAll);
  for (auto& [id, queue] : plan.streams.queues) {
    queue.orders_by_topic = false;
    queue.ack_timeout_ms = 3'600'000;
    queue.attempts = 5;
    queue.retry_min_ms = 500;
  }
  return plan;
}

TEST(StreamRuns, EachCheckNoticesAPlantedFault) {
  log::SetLevel(log::Level::kError);
  struct Planted {
    Fault fault;
    std::set<std::string> kinds;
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
      {Fault::kKeepSkipped, {"stays full"}},
      {Fault::kKeepTrims, {"job lost"}},
      {Fault::kRetryUnfiltered, {"deleted without cause"}},
  };
  for (const Planted& planted : all) {
    std::set<std::string> missing = planted.kinds;
    for (std::uint64_t seed = 1; seed <= 100 && !missing.empty(); ++seed) {
      const Plan plan = DrawWithStreamFault(seed, planted.fault);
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
