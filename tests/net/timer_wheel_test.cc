#include "broker/net/timer_wheel.h"

#include <gtest/gtest.h>

#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <random>
#include <vector>

#include "tests/support/seed.h"

namespace tern::net {
namespace {

// Counts when it fires; what it does then can be scripted.
struct Alarm final : TimerOwner {
  void OnTimer(Timer& fired, std::uint64_t now_ms) override {
    EXPECT_EQ(&fired, &timer);
    EXPECT_FALSE(timer.armed());
    times.push_back(now_ms);
    if (then) then();
  }
  Timer timer{*this};
  std::vector<std::uint64_t> times;
  std::function<void()> then;
};

TEST(TimerWheel, FiresAtItsTimeAndNotBefore) {
  TimerWheel wheel(1000);
  Alarm alarm;
  wheel.Arm(alarm.timer, 1005);
  EXPECT_EQ(alarm.timer.due_ms(), 1005u);
  wheel.Advance(1004);
  EXPECT_TRUE(alarm.times.empty());
  wheel.Advance(1005);
  EXPECT_EQ(alarm.times, std::vector<std::uint64_t>{1005});
  EXPECT_FALSE(alarm.timer.armed());
  wheel.Advance(100000);
  EXPECT_EQ(alarm.times.size(), 1u);
}

TEST(TimerWheel, FiresAcrossAllLevelsOnTime) {
  for (unsigned bit = 0; bit < 48; ++bit) {
    for (const std::uint64_t start : {std::uint64_t{0}, std::uint64_t{0x3f7f3f}}) {
      TimerWheel wheel(start);
      Alarm alarm;
      const std::uint64_t due = start + (std::uint64_t{1} << bit);
      wheel.Arm(alarm.timer, due);
      wheel.Advance(due - 1);
      EXPECT_TRUE(alarm.times.empty()) << bit;
      wheel.Advance(due);
      EXPECT_EQ(alarm.times.size(), 1u) << bit;
    }
  }
}

TEST(TimerWheel, CancelsAndMoves) {
  TimerWheel wheel;
  Alarm alarm;
  wheel.Arm(alarm.timer, 10);
  alarm.timer.Cancel();
  alarm.timer.Cancel();
  wheel.Advance(20);
  EXPECT_TRUE(alarm.times.empty());
  wheel.Arm(alarm.timer, 30);
  wheel.Arm(alarm.timer, 100000);
  wheel.Advance(99999);
  EXPECT_TRUE(alarm.times.empty());
  wheel.Advance(100000);
  EXPECT_EQ(alarm.times.size(), 1u);
}

TEST(TimerWheel, ADestroyedTimerNeverFires) {
  TimerWheel wheel;
  auto alarm = std::make_unique<Alarm>();
  wheel.Arm(alarm->timer, 5);
  alarm.reset();
  wheel.Advance(10);
  EXPECT_EQ(wheel.NextWork(), std::nullopt);
}

TEST(TimerWheel, ATimerMayOutliveItsWheel) {
  Alarm alarm;
  {
    TimerWheel wheel;
    wheel.Arm(alarm.timer, 5);
  }
  EXPECT_FALSE(alarm.timer.armed());
}

TEST(TimerWheel, ArmedForNowInsideItsCallFiresOnceAMillisecond) {
  TimerWheel wheel;
  Alarm alarm;
  alarm.then = [&] { wheel.Arm(alarm.timer, 0); };
  wheel.Arm(alarm.timer, 1);
  EXPECT_TRUE(wheel.Advance(1));
  EXPECT_EQ(alarm.times.size(), 1u);
  EXPECT_TRUE(wheel.Advance(1));
  EXPECT_EQ(alarm.times.size(), 1u);
  EXPECT_TRUE(wheel.Advance(2));
  EXPECT_EQ(alarm.times.size(), 2u);
}

TEST(TimerWheel, MayCancelAndDestroyOthersOfTheSameMillisecond) {
  TimerWheel wheel;
  Alarm first;
  Alarm second;
  auto third = std::make_unique<Alarm>();
  wheel.Arm(first.timer, 7);
  wheel.Arm(second.timer, 7);
  wheel.Arm(third->timer, 7);
  first.then = [&] {
    second.timer.Cancel();
    third.reset();
  };
  wheel.Advance(7);
  EXPECT_EQ(first.times.size(), 1u);
  EXPECT_TRUE(second.times.empty());
}

TEST(TimerWheel, BoundsWhatOneTurnFiresAndLosesNone) {
  TimerWheel wheel;
  std::vector<std::unique_ptr<Alarm>> alarms;
  for (int i = 0; i < 10; ++i) {
    alarms.push_back(std::make_unique<Alarm>());
    wheel.Arm(alarms.back()->timer, 5);
  }
  EXPECT_FALSE(wheel.Advance(8, 4));
  EXPECT_EQ(wheel.NextWork(), std::optional<std::uint64_t>(5));
  EXPECT_FALSE(wheel.Advance(8, 4));
  EXPECT_TRUE(wheel.Advance(8, 4));
  for (const auto& alarm : alarms) EXPECT_EQ(alarm->times.size(), 1u);
}

TEST(TimerWheel, NextWorkNeverLiesBehindTheFirstTimer) {
  TimerWheel wheel(100);
  EXPECT_EQ(wheel.NextWork(), std::nullopt);
  Alarm near;
  Alarm far;
  wheel.Arm(far.timer, 5'000'000);
  ASSERT_TRUE(wheel.NextWork());
  EXPECT_LE(*wheel.NextWork(), 5'000'000u);
  wheel.Arm(near.timer, 120);
  EXPECT_EQ(wheel.NextWork(), std::optional<std::uint64_t>(120));
  // Sleeping until the next work again and again reaches the far timer in a few steps.
  near.timer.Cancel();
  int steps = 0;
  while (far.times.empty() && steps < 20) {
    wheel.Advance(*wheel.NextWork());
    ++steps;
  }
  EXPECT_EQ(far.times, std::vector<std::uint64_t>{5'000'000});
  EXPECT_LE(steps, 8);
}

TEST(TimerWheel, AFewTimersCostOneWakeUpEach) {
  TimerWheel wheel(100);
  Alarm first;
  Alarm second;
  wheel.Arm(second.timer, 5'000'020);
  wheel.Arm(first.timer, 5'000'010);
  EXPECT_EQ(wheel.NextWork(), std::optional<std::uint64_t>(5'000'010));
  wheel.Advance(5'000'010);
  EXPECT_EQ(first.times.size(), 1u);
  EXPECT_EQ(wheel.NextWork(), std::optional<std::uint64_t>(5'000'020));
}

TEST(TimerWheel, TheEarliestOfManyTimersInOneListIsNotMissed) {
  TimerWheel wheel(100);
  std::vector<Alarm> alarms(20);
  std::uint64_t due_ms = 5'000'030;
  for (Alarm& alarm : alarms) {
    wheel.Arm(alarm.timer, --due_ms);
    EXPECT_LE(wheel.NextWork().value_or(UINT64_MAX), due_ms);
  }
}

TEST(TimerWheel, HoldsTimersBeyondItsReach) {
  TimerWheel wheel(5);
  Alarm alarm;
  wheel.Arm(alarm.timer, std::numeric_limits<std::uint64_t>::max());
  wheel.Advance(std::uint64_t{1} << 40);
  EXPECT_TRUE(alarm.timer.armed());
  EXPECT_TRUE(alarm.times.empty());
}

// Random arming, moving, cancelling and advancing against a sorted map.
TEST(TimerWheel, AgreesWithAnOrderedMap) {
  const std::uint64_t seed = TestSeed();
  SCOPED_TRACE(testing::Message() << "seed " << seed);
  std::mt19937_64 random(seed);
  constexpr std::size_t kAlarms = 64;
  std::uint64_t now = random() % 1'000'000;
  TimerWheel wheel(now);
  std::vector<std::unique_ptr<Alarm>> alarms;
  for (std::size_t i = 0; i < kAlarms; ++i) alarms.push_back(std::make_unique<Alarm>());
  std::map<std::size_t, std::uint64_t> due;  // Armed alarms.
  for (int step = 0; step < 20000; ++step) {
    const std::size_t which = random() % kAlarms;
    const std::uint64_t distance = random() % (std::uint64_t{1} << (random() % 30));
    switch (random() % 4) {
      case 0:
      case 1:
        wheel.Arm(alarms[which]->timer, now + distance);
        due[which] = std::max(now + distance, now + 1);
        break;
      case 2:
        alarms[which]->timer.Cancel();
        due.erase(which);
        break;
      default:
        now += distance % 5000;
        ASSERT_TRUE(wheel.Advance(now));
        for (std::size_t i = 0; i < kAlarms; ++i) {
          const bool expected = due.contains(i) && due[i] <= now;
          ASSERT_EQ(alarms[i]->times.size(), expected ? 1u : 0u) << "step " << step;
          if (expected) due.erase(i);
          ASSERT_EQ(alarms[i]->timer.armed(), due.contains(i));
          alarms[i]->times.clear();
        }
    }
    std::uint64_t first = std::numeric_limits<std::uint64_t>::max();
    for (const auto& entry : due) first = std::min(first, entry.second);
    const auto next = wheel.NextWork();
    ASSERT_EQ(next.has_value(), !due.empty());
    if (next) {
      ASSERT_LE(*next, first);
    }
  }
}

}  // namespace
}  // namespace tern::net
