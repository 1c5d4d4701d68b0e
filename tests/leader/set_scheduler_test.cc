#include "broker/replica/leader/set_scheduler.h"

#include <gtest/gtest.h>

namespace tern::replica {
namespace {

using SetNumbers = std::vector<std::uint32_t>;

SetNumbers ScheduleThreeSets(SetScheduler& scheduler, std::uint64_t now_ms) {
  scheduler.Schedule(3, now_ms);
  return {scheduler.scheduled().begin(), scheduler.scheduled().end()};
}

TEST(SetScheduler, RunsOnlyMarkedSetsBetweenSweeps) {
  SetScheduler scheduler;
  EXPECT_EQ(ScheduleThreeSets(scheduler, 100), (SetNumbers{0, 1, 2}));
  EXPECT_EQ(ScheduleThreeSets(scheduler, 101), SetNumbers{});
  scheduler.Mark(2);
  scheduler.Mark(2);
  EXPECT_TRUE(scheduler.has_unscheduled());
  EXPECT_EQ(ScheduleThreeSets(scheduler, 101), SetNumbers{2});
  EXPECT_FALSE(scheduler.has_unscheduled());
  EXPECT_EQ(ScheduleThreeSets(scheduler, 109), SetNumbers{2});
  EXPECT_EQ(ScheduleThreeSets(scheduler, 110), (SetNumbers{0, 1, 2}));
  scheduler.Mark(1);
  EXPECT_EQ(ScheduleThreeSets(scheduler, 110), SetNumbers{1});
}

TEST(SetScheduler, ADeadlineAdvancesTheSweepButNeverDelaysIt) {
  SetScheduler scheduler;
  scheduler.Schedule(3, 100);
  scheduler.RequestSweep(103);
  scheduler.RequestSweep(5000);
  EXPECT_EQ(ScheduleThreeSets(scheduler, 102), SetNumbers{});
  EXPECT_EQ(ScheduleThreeSets(scheduler, 103), (SetNumbers{0, 1, 2}));
}

}  // namespace
}  // namespace tern::replica
