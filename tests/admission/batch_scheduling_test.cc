#include "broker/admission/batch_scheduling.h"

#include <gtest/gtest.h>
#include <sched.h>

#include <cerrno>
#include <future>
#include <vector>

namespace tern::admission {
namespace {

struct ScheduledNode {
  explicit ScheduledNode(std::uint32_t rate_min)
      : scheduling(rate_min, now, [this](bool is_batch) {
          switches.push_back(is_batch);
          return error;
        }) {}

  // Returns whether batch scheduling is active afterwards.
  bool Publish(std::uint64_t count, int seconds = 1) {
    totals.count += count;
    totals.latency_s += static_cast<double>(count) * latency_s;
    scheduling.Update(totals, now += std::chrono::seconds(seconds));
    return scheduling.active().Value() == 1;
  }

  BatchScheduling::Clock::time_point now;
  PublishTotals totals;
  double latency_s = 0.01;
  std::error_code error;
  std::vector<bool> switches;
  BatchScheduling scheduling;
};

TEST(BatchScheduling, StartsAtTheRateAndEndsBelowHalfOfIt) {
  ScheduledNode node(1000);
  EXPECT_FALSE(node.Publish(999));
  EXPECT_FALSE(node.Publish(2999, 3));
  EXPECT_TRUE(node.Publish(1000));
  EXPECT_TRUE(node.Publish(500));
  EXPECT_FALSE(node.Publish(499));
  EXPECT_FALSE(node.Publish(999));
  EXPECT_EQ(node.switches, std::vector({true, false}));
}

TEST(BatchScheduling, BacksOffWhileItRaisesTheLatency) {
  ScheduledNode node(1000);
  std::vector<int> active_at;
  for (int second = 0; second < 1600; ++second) {
    const bool is_active = node.Publish(1000);
    node.latency_s = is_active ? 0.02 : 0.01;
    if (is_active) active_at.push_back(second);
  }
  EXPECT_EQ(active_at, std::vector({0, 2, 7, 24, 89, 346, 947, 1548}));
}

TEST(BatchScheduling, NoticesALaterRiseAlsoIfItStartedDuringASpike) {
  ScheduledNode node(1000);
  node.latency_s = 0.1;
  EXPECT_TRUE(node.Publish(1000));
  node.latency_s = 0.01;
  for (int second = 0; second < 60; ++second) EXPECT_TRUE(node.Publish(1000));
  node.latency_s = 0.013;
  EXPECT_TRUE(node.Publish(1000));
  node.latency_s = 0.015;
  EXPECT_FALSE(node.Publish(1000));
}

TEST(BatchScheduling, ARateOfZeroTurnsItOff) {
  ScheduledNode node(0);
  EXPECT_FALSE(node.Publish(1'000'000));
  EXPECT_TRUE(node.switches.empty());
}

TEST(BatchScheduling, GivesUpIfItCannotStart) {
  ScheduledNode node(1000);
  node.error = std::make_error_code(std::errc::operation_not_permitted);
  EXPECT_FALSE(node.Publish(1000));
  EXPECT_FALSE(node.Publish(1000));
  EXPECT_EQ(node.switches.size(), 1U);
}

TEST(BatchScheduling, StartsLaterIfNoFileDescriptorIsFree) {
  ScheduledNode node(1000);
  node.error = std::error_code(EMFILE, std::generic_category());
  EXPECT_FALSE(node.Publish(1000));
  node.error.clear();
  EXPECT_TRUE(node.Publish(1000));
}

TEST(BatchScheduling, TriesAgainIfItCannotEnd) {
  ScheduledNode node(1000);
  EXPECT_TRUE(node.Publish(1000));
  node.error = std::make_error_code(std::errc::too_many_files_open);
  EXPECT_TRUE(node.Publish(0));
  node.error.clear();
  EXPECT_FALSE(node.Publish(0));
}

TEST(BatchScheduling, SwitchesOtherThreadsButKeepsAChosenPolicy) {
  if (::sched_getscheduler(0) != SCHED_OTHER) {
    GTEST_SKIP() << "the tests run under another scheduling policy";
  }
  std::async(std::launch::async, [] {
    const sched_param parameters{};
    ASSERT_EQ(::sched_setscheduler(0, SCHED_IDLE, &parameters), 0);
    EXPECT_FALSE(MaySwitchPolicy());
    EXPECT_FALSE(SetBatchPolicy(true));
    EXPECT_EQ(::sched_getscheduler(0), SCHED_IDLE);
  }).get();
  EXPECT_EQ(::sched_getscheduler(0), SCHED_BATCH);
  EXPECT_FALSE(SetBatchPolicy(false));
  EXPECT_TRUE(MaySwitchPolicy());
}

}  // namespace
}  // namespace tern::admission
