#include "broker/store/shard_scheduler.h"

#include <gtest/gtest.h>

namespace tern::replica {
namespace {

using Shards = std::vector<std::uint32_t>;

// Returns the shards that ran.
Shards RunTurn(ShardScheduler& scheduler, std::uint64_t now_ms) {
  scheduler.BeginTurn(now_ms);
  const auto due = scheduler.TakeDue();
  for (const std::uint32_t shard : due) scheduler.MarkDone(shard);
  return {due.begin(), due.end()};
}

TEST(ShardScheduler, RunsOnlyDueShardsBetweenSweeps) {
  ShardScheduler scheduler{life::ShardRange(3)};
  EXPECT_EQ(RunTurn(scheduler, 100), (Shards{0, 1, 2}));
  EXPECT_EQ(RunTurn(scheduler, 101), Shards{});
  scheduler.MarkDue(2);
  scheduler.MarkDue(2);
  EXPECT_TRUE(scheduler.has_due());
  EXPECT_EQ(RunTurn(scheduler, 101), Shards{2});
  EXPECT_FALSE(scheduler.has_due());
  EXPECT_EQ(RunTurn(scheduler, 109), Shards{});
  EXPECT_EQ(scheduler.active(), Shards{2}) << "until the next sweep";
  EXPECT_EQ(RunTurn(scheduler, 110), (Shards{0, 1, 2}));
  scheduler.MarkDue(1);
  EXPECT_EQ(RunTurn(scheduler, 110), Shards{1});
  EXPECT_EQ(scheduler.active(), Shards{1});
}

TEST(ShardScheduler, ADeadlineAdvancesTheSweepButNeverDelaysIt) {
  ShardScheduler scheduler{life::ShardRange(3)};
  RunTurn(scheduler, 100);
  scheduler.RequestSweep(103);
  scheduler.RequestSweep(5000);
  EXPECT_EQ(RunTurn(scheduler, 102), Shards{});
  EXPECT_EQ(RunTurn(scheduler, 103), (Shards{0, 1, 2}));
  scheduler.RequestSweep(5000);
  EXPECT_EQ(RunTurn(scheduler, 113), (Shards{0, 1, 2}));
}

}  // namespace
}  // namespace tern::replica
