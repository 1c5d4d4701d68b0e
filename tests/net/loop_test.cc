#include "broker/net/loop.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <thread>
#include <vector>

#include "broker/net/worker_loop.h"

namespace tern::net {
namespace {

constexpr std::chrono::seconds kDeadline{60};

bool Wait(std::future<void>& done) {
  return done.wait_for(kDeadline) == std::future_status::ready;
}

TEST(Loop, RunsTasksOnItsOwnThread) {
  WorkerLoop loop(3, "worker");
  loop.Start();
  std::promise<bool> home;
  loop.PostCall([&] { home.set_value(loop.OnHomeThread() && Loop::Current() == &loop); });
  EXPECT_TRUE(home.get_future().get());
  EXPECT_FALSE(loop.OnHomeThread());
  EXPECT_EQ(loop.id(), 3u);
  loop.RequestStop();
  loop.Join();
}

TEST(Loop, EachAlarmEndsOneSleep) {
  WorkerLoop loop(0, "worker");
  loop.CreateAlarm();
  for (int i = 0; i < 3; ++i) {
    const std::uint64_t due_ns = loop.now_ns() + 300'000;
    loop.SetAlarm(due_ns);
    loop.RunTurn(60'000);
    EXPECT_GE(loop.now_ns(), due_ns);
    ASSERT_LT(loop.now_ns(), due_ns + 59'000'000'000);
  }
}

TEST(Loop, RunsWhatWasPostedBeforeTheStop) {
  WorkerLoop loop(0, "worker");
  std::atomic<int> ran{0};
  for (int i = 0; i < 5000; ++i) loop.PostCall([&] { ++ran; });
  loop.RequestStop();
  loop.Start();
  loop.Join();
  EXPECT_EQ(ran, 5000);
  EXPECT_EQ(loop.inbox_depth(), 0u);
}

TEST(Loop, DestroysWhatWasPostedAfterItsEnd) {
  const auto alive = std::make_shared<int>(0);
  {
    WorkerLoop loop(0, "worker");
    loop.Start();
    loop.RequestStop();
    loop.Join();
    loop.PostCall([alive] { FAIL() << "ran after the end"; });
  }
  EXPECT_EQ(alive.use_count(), 1);
}

// A lost wake-up would leave both loops asleep for ever: each ball is posted when the other side
// may be just falling asleep.
TEST(Loop, LosesNoWakeUpInPingPong) {
  WorkerLoop left(0, "left");
  WorkerLoop right(1, "right");
  left.Start();
  right.Start();
  std::promise<void> done;
  std::function<void(int)> play = [&](int left_to_play) {
    if (left_to_play == 0) {
      done.set_value();
      return;
    }
    Loop& other = Loop::Current() == &left ? static_cast<Loop&>(right) : left;
    other.PostCall([&play, left_to_play] { play(left_to_play - 1); });
  };
  left.PostCall([&] { play(20000); });
  auto future = done.get_future();
  EXPECT_TRUE(Wait(future)) << "a wake-up was lost";
  left.RequestStop();
  right.RequestStop();
  left.Join();
  right.Join();
}

TEST(Loop, LosesNoWakeUpWithManySenders) {
  constexpr int kSenders = 4;
  constexpr int kRounds = 3000;
  WorkerLoop loop(0, "worker");
  loop.Start();
  std::atomic<int> failures{0};
  std::vector<std::thread> senders;
  for (int i = 0; i < kSenders; ++i) {
    senders.emplace_back([&] {
      for (int round = 0; round < kRounds; ++round) {
        std::promise<void> ran;
        auto future = ran.get_future();
        loop.PostCall([&ran] { ran.set_value(); });
        if (!Wait(future)) {
          ++failures;
          return;
        }
      }
    });
  }
  for (std::thread& sender : senders) sender.join();
  EXPECT_EQ(failures, 0);
  loop.RequestStop();
  loop.Join();
}

struct Hook final : TurnHook {
  bool OnTurn(std::uint64_t now_ms) override {
    EXPECT_GT(now_ms, 0u);
    EXPECT_TRUE(awake);
    ++turns;
    return turns < again_until;
  }
  void BeforeSleep() override {
    awake = false;
    ++sleeps;
  }
  void AfterSleep() override { awake = true; }
  int turns = 0;
  int again_until = 0;
  int sleeps = 0;
  bool awake = true;
};

TEST(Loop, AHookThatNeedsAnotherTurnKeepsTheLoopAwake) {
  WorkerLoop loop(0, "worker");
  Hook hook;
  hook.again_until = 3;
  loop.AddTurnHook(hook);
  loop.RunTurn(0);
  EXPECT_EQ(hook.turns, 1);
  // Would wait for ever if the hook's wish were lost.
  loop.RunTurn(-1);
  loop.RunTurn(-1);
  EXPECT_EQ(hook.turns, 3);
  EXPECT_EQ(hook.sleeps, 0);
  loop.RunTurn(1);
  EXPECT_EQ(hook.sleeps, 1);
  loop.RemoveTurnHook(hook);
  loop.RunTurn(0);
  EXPECT_EQ(hook.turns, 4);
}

TEST(Loop, AnAnswerThatComesAtOnceBelongsToTheTurnThatAsked) {
  struct Asker final : TurnHook {
    explicit Asker(Loop& home) : loop(home) {}
    void BeforeInbox() override {
      loop.PostCall([this] { ++answers; });
    }
    bool OnTurn(std::uint64_t) override {
      answers_in_time = answers;
      return false;
    }
    Loop& loop;
    int answers = 0;
    int answers_in_time = 0;
  };
  WorkerLoop loop(0, "worker");
  Asker asker(loop);
  loop.AddTurnHook(asker);
  loop.RunTurn(0);
  EXPECT_EQ(asker.answers_in_time, 1);
}

TEST(Loop, WakesForItsTimers) {
  struct Alarm final : TimerOwner {
    void OnTimer(Timer& fired_timer, std::uint64_t now_ms) override {
      EXPECT_GE(now_ms, fired_timer.due_ms());
      fired = true;
    }
    Timer timer{*this};
    bool fired = false;
  } alarm;
  WorkerLoop loop(0, "worker");
  loop.ArmAfter(alarm.timer, 20);
  const std::uint64_t due = alarm.timer.due_ms();
  int turns = 0;
  while (!alarm.fired && turns < 100) {
    loop.RunTurn(-1);
    ++turns;
  }
  EXPECT_TRUE(alarm.fired);
  EXPECT_GE(loop.now_ms(), due);
  EXPECT_LE(turns, 5) << "it sleeps until the timer instead of spinning";
}

TEST(Loop, CountsTurns) {
  WorkerLoop loop(0, "worker");
  loop.PostCall([] {});
  loop.RunTurn(0);
  loop.RunTurn(0);
  EXPECT_EQ(loop.loop_counters().turns.Value(), 2u);
  EXPECT_EQ(loop.loop_counters().tasks.Value(), 1u);
  std::uint64_t observed = 0;
  for (const std::uint64_t count : loop.loop_counters().turn_seconds.Snapshot().counts) {
    observed += count;
  }
  EXPECT_EQ(observed, 2u);
}

}  // namespace
}  // namespace tern::net
