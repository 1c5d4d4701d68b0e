// Simulated clusters whose shard loops take their turns on real threads, for ThreadSanitizer.
#include <gtest/gtest.h>

#include "storage/base/log.h"
#include "tests/sim/cluster/run.h"
#include "tests/sim/cluster/stream_plan.h"

namespace tern::sim::cluster {
namespace {

void RunOnThreads(Plan plan) {
  log::SetLevel(log::Level::kError);
  plan.cast = (1U << mqtt::kFirstImpatientKind) - 1;
  plan.shards = 8;
  const auto verdicts = RunPlan(AddWorkers(plan, /*has_threads=*/true));
  ASSERT_TRUE(verdicts.empty()) << Describe(plan) << "\n" << verdicts.front().text;
}

TEST(StoreWorkers, DoNotRaceWithAllKindsOfClients) {
  RunOnThreads(Plan::DrawBrief(1));
}

TEST(StoreWorkers, DoNotRaceWithChunkedBodies) {
  RunOnThreads(Plan::DrawChunked(2));
}

TEST(StoreWorkers, DoNotRaceWithPresence) {
  RunOnThreads(Plan::DrawWithPresence(4));
}

TEST(StoreWorkers, DoNotRaceWithStreams) {
  RunOnThreads(AddStreams(Plan::DrawBrief(5)));
}

}  // namespace
}  // namespace tern::sim::cluster
