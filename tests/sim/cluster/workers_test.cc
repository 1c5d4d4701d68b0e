// Simulated clusters whose store workers are real threads, for ThreadSanitizer.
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

TEST(StoreWorkers, ShareNothingWithAllKindsOfClients) {
  RunOnThreads(Plan::DrawBrief(1));
}

TEST(StoreWorkers, ShareNothingWithChunkedBodies) {
  RunOnThreads(Plan::DrawChunked(2));
}

TEST(StoreWorkers, ShareNothingWithPresence) {
  RunOnThreads(Plan::DrawWithPresence(4));
}

TEST(StoreWorkers, ShareNothingWithStreams) {
  RunOnThreads(AddStreams(Plan::DrawBrief(5)));
}

}  // namespace
}  // namespace tern::sim::cluster
