// Levels of memory use: entered at one mark, left at a lower one.
#include "broker/admission/memory_watch.h"

#include <gtest/gtest.h>

#include "broker/admission/memory_plan.h"
#include "broker/net/worker_loop.h"

namespace tern::admission {
namespace {

constexpr std::uint64_t kBudget = 100'000'000;

TEST(MemoryLevel, IsEnteredAtAMarkAndLeftBelowIt) {
  const auto level = [](std::uint64_t hundredths, Pressure before) {
    return LevelAt(hundredths * (kBudget / 100 + 1), kBudget, before);
  };
  EXPECT_EQ(level(79, Pressure::kNone), Pressure::kNone);
  EXPECT_EQ(level(80, Pressure::kNone), Pressure::kHigh);
  EXPECT_EQ(level(70, Pressure::kHigh), Pressure::kHigh);
  EXPECT_EQ(level(69, Pressure::kHigh), Pressure::kNone);
  EXPECT_EQ(level(94, Pressure::kHigh), Pressure::kHigh);
  EXPECT_EQ(level(95, Pressure::kHigh), Pressure::kFull);
  EXPECT_EQ(level(88, Pressure::kFull), Pressure::kFull);
  EXPECT_EQ(level(87, Pressure::kFull), Pressure::kHigh);
  EXPECT_EQ(level(0, Pressure::kFull), Pressure::kNone);
  EXPECT_EQ(level(500, Pressure::kNone), Pressure::kFull);
}

std::uint64_t virtual_ns = 10'000'000'000;

TEST(MemoryWatch, FollowsWhatIsUsed) {
  net::WorkerLoop loop(0, "watch", {.clock_ns = +[]() noexcept { return virtual_ns; }});
  PressureGauge gauge;
  std::uint64_t used = 0;
  int given_back = 0;
  MemoryWatch watch(loop, kBudget, gauge, {[&] { return used; }, [&] { ++given_back; }});
  watch.Begin();
  const auto look = [&] {
    virtual_ns += std::uint64_t{2} * MemoryWatch::kPeriodMs * 1'000'000;
    loop.RunTurn(0);
    return gauge.level();
  };
  EXPECT_EQ(look(), Pressure::kNone);
  EXPECT_EQ(given_back, 0);
  used = kBudget / 100 * 85;
  EXPECT_EQ(look(), Pressure::kHigh);
  EXPECT_EQ(given_back, 1);
  EXPECT_EQ(watch.used_bytes().Value(), static_cast<std::int64_t>(used));
  used = 2 * kBudget;
  EXPECT_EQ(look(), Pressure::kFull);
  used = kBudget / 2;
  EXPECT_EQ(look(), Pressure::kNone);
  EXPECT_EQ(watch.times_high().Value(), 1u);
  EXPECT_EQ(watch.times_full().Value(), 1u);
  EXPECT_EQ(given_back, 1) << "not each time";
}

TEST(MemoryWatch, TakesAnotherBudgetOver) {
  net::WorkerLoop loop(0, "watch", {.clock_ns = +[]() noexcept { return virtual_ns; }});
  PressureGauge gauge;
  MemoryWatch watch(loop, kBudget, gauge, {[] { return kBudget / 2; }, [] {}});
  watch.Begin();
  const auto look = [&] {
    virtual_ns += std::uint64_t{2} * MemoryWatch::kPeriodMs * 1'000'000;
    loop.RunTurn(0);
    return gauge.level();
  };
  EXPECT_EQ(look(), Pressure::kNone);
  watch.SetBudget(kBudget / 2);
  EXPECT_EQ(watch.budget_bytes(), kBudget / 2);
  EXPECT_EQ(look(), Pressure::kFull);
  EXPECT_EQ(watch.times_high().Value(), 1u) << "passed on the way to full";
  watch.SetBudget(kBudget);
  EXPECT_EQ(look(), Pressure::kNone);
}

// Counts how often memory is sampled, on virtual time.
class MemorySampling : public testing::Test {
 protected:
  static constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  static constexpr std::uint64_t kLargeBudget = 8192 * kMiB;

  MemorySampling() { watch_.Begin(); }

  int CountSamples(std::uint64_t ms, std::uint64_t growth_per_ms = 0) {
    samples_ = 0;
    for (; ms > 0; --ms) {
      used_ += growth_per_ms;
      virtual_ns += 1'000'000;
      loop_.RunTurn(0);
    }
    return samples_;
  }
  std::uint64_t Sample() {
    ++samples_;
    return used_;
  }

  net::WorkerLoop loop_{0, "watch", {.clock_ns = +[]() noexcept { return virtual_ns; }}};
  PressureGauge gauge_;
  std::uint64_t used_ = 50 * kMiB;
  int samples_ = 0;
  MemoryWatch watch_{loop_, kLargeBudget, gauge_, {[this] { return Sample(); }, [] {}}};
};

TEST_F(MemorySampling, SlowsDownWhileSteadyAndSpeedsUpWithGrowth) {
  CountSamples(2000);
  EXPECT_EQ(CountSamples(2000), 4);
  CountSamples(MemoryWatch::kPeriodMsMax + 20, kMiB);
  EXPECT_EQ(CountSamples(1000, kMiB), 50);
}

TEST_F(MemorySampling, StaysFastNearTheBudget) {
  used_ = kLargeBudget / 100 * 60;
  CountSamples(2000);
  EXPECT_EQ(CountSamples(1000), 50);
}

TEST_F(MemorySampling, SeesABurstAfterIdlingBeforeAnyThreshold) {
  watch_.SetBudget(1024 * kMiB);
  CountSamples(3000);
  for (int ms = 0; CountSamples(1, 4 * kMiB) == 0; ++ms) ASSERT_LT(ms, 1000);
  EXPECT_EQ(gauge_.reclaim_bytes(), 0u);
  EXPECT_EQ(gauge_.level(), Pressure::kNone);
}

class MemoryReclaim : public testing::Test {
 protected:
  MemoryReclaim() { watch_.Begin(); }

  void RunFor(std::uint64_t used_percent, std::uint64_t ms = 40) {
    used_ = used_percent * (kBudget / 100 + 1);
    for (std::uint64_t passed = 0; passed < ms; passed += 40) {
      virtual_ns += 40'000'000;
      loop_.RunTurn(0);
    }
  }

  net::WorkerLoop loop_{0, "watch", {.clock_ns = +[]() noexcept { return virtual_ns; }}};
  PressureGauge gauge_;
  std::uint64_t used_ = 0;
  int releases_ = 0;
  int wakes_ = 0;
  MemoryWatch watch_{loop_,
                     kBudget,
                     gauge_,
                     {[this] { return used_; }, [this] { ++releases_; }, [this] { ++wakes_; }}};
};

TEST_F(MemoryReclaim, StartsBeforeBackpressureAndEndsAfterIt) {
  RunFor(64);
  EXPECT_EQ(gauge_.reclaim_bytes(), 0U);
  RunFor(65);
  EXPECT_EQ(gauge_.reclaim_bytes(), PlanMemory(kBudget).reclaim_bytes);
  EXPECT_EQ(gauge_.level(), Pressure::kNone);
  EXPECT_EQ(wakes_, 1);
  RunFor(99);
  RunFor(55);
  EXPECT_NE(gauge_.reclaim_bytes(), 0U);
  EXPECT_EQ(gauge_.level(), Pressure::kNone);
  RunFor(54);
  EXPECT_EQ(gauge_.reclaim_bytes(), 0U);
  EXPECT_EQ(wakes_, 2);
  EXPECT_EQ(watch_.reclaims().Value(), 1U);
}

TEST_F(MemoryReclaim, ReleasesMemoryOnlyAfterTheStoreHasFreedSome) {
  gauge_.log_bytes.Set(20'000'000);
  RunFor(70, 10'000);
  EXPECT_EQ(releases_, 1);
  gauge_.log_bytes.Set(10'000'000);
  RunFor(70, 10'000);
  EXPECT_EQ(releases_, 2);
}

TEST_F(MemoryReclaim, WithoutPressureReleasesWhatStaysUnused) {
  for (int checkpoint = 0; checkpoint < 5; ++checkpoint) {
    gauge_.backlog_bytes.Set(20'000'000);
    RunFor(40);
    gauge_.backlog_bytes.Set(0);
    RunFor(40, 2000);
  }
  EXPECT_EQ(releases_, 0);
  RunFor(40, 20'000);
  EXPECT_EQ(releases_, 1);
}

TEST_F(MemoryReclaim, DrainingRelievesOnlyIfTheBacklogIsLarge) {
  gauge_.backlog_bytes.Set(6'000'000);
  EXPECT_FALSE(watch_.CanDrainingRelieve());
  gauge_.backlog_bytes.Set(7'000'000);
  EXPECT_TRUE(watch_.CanDrainingRelieve());
}

TEST(MemoryPlan, LeavesHalfOfTheBudgetToClients) {
  for (std::uint64_t budget = std::uint64_t{128} << 20U; budget < UINT64_MAX / 2; budget *= 2) {
    const MemoryPlan plan = PlanMemory(budget);
    EXPECT_LE(plan.journal_bytes + plan.young_bytes + plan.table_memory + plan.queue_memory +
                  plan.publish_bytes + plan.journal_inbox_bytes,
              budget / 2);
    EXPECT_GT(plan.stall_bytes, plan.journal_bytes);
  }
}

TEST(MemoryWatch, SeesTheMemoryOfThisProcess) {
  EXPECT_GT(MemoryWatch::OfProcess().used_bytes(), std::uint64_t{1} << 20);
}

TEST(MemoryWatch, ABudgetThatIsNotGivenIsThatOfTheMachine) {
  EXPECT_EQ(BudgetOf(12345), 12345u);
  EXPECT_GT(BudgetOf(0), std::uint64_t{64} << 20);
  EXPECT_LT(BudgetOf(0), std::uint64_t{1} << 50);
}

}  // namespace
}  // namespace tern::admission
