// Loops that run turns of loops that sleep: Loop::PostBrief().
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <thread>
#include <vector>

#include "broker/net/worker_loop.h"
#include "tests/net/harness.h"

namespace tern::net {
namespace {

template <typename Function>
void PostBrief(Loop& loop, Function function) {
  loop.PostBrief(std::make_unique<CallTask<Function>>(std::move(function)));
}

bool Happens(std::future<void> done) {
  return done.wait_for(kDeadline) == std::future_status::ready;
}

// Two loops on their own threads.
class GuestTurn : public testing::Test {
 protected:
  GuestTurn() {
    host_.Start();
    guest_.Start();
  }
  ~GuestTurn() override { Stop(); }
  // Before anything goes that a task refers to.
  void Stop() {
    guest_.RequestStop();
    guest_.Join();
    host_.RequestStop();
    host_.Join();
  }
  [[nodiscard]] std::uint64_t guest_turns() const {
    return host_.loop_counters().guest_turns.Value();
  }

  WorkerLoop host_{0, "host"};
  WorkerLoop guest_{1, "guest"};
};

TEST_F(GuestTurn, ATaskForASleepingLoopRunsOnTheThreadThatPostsIt) {
  const auto deadline = std::chrono::steady_clock::now() + kDeadline;
  // The host may be awake still, or again, when a task comes: then its own thread runs it.
  while (guest_turns() == 0 && std::chrono::steady_clock::now() < deadline) {
    std::promise<void> ran;
    std::promise<void> posted;
    std::thread::id runner;
    guest_.PostCall([&] {
      const std::uint64_t before = guest_turns();
      PostBrief(host_, [&] {
        EXPECT_EQ(Loop::Current(), &host_);
        runner = std::this_thread::get_id();
        ran.set_value();
      });
      EXPECT_EQ(Loop::Current(), &guest_);
      if (guest_turns() > before) {
        EXPECT_EQ(runner, std::this_thread::get_id());
      }
      posted.set_value();
    });
    ASSERT_TRUE(Happens(ran.get_future()));
    ASSERT_TRUE(Happens(posted.get_future()));
  }
  EXPECT_GT(guest_turns(), 0u);
}

TEST_F(GuestTurn, NoWakeUpIsLostBetweenGuestsAndOthers) {
  std::promise<void> done;
  std::function<void(int)> play = [&](int left_to_play) {
    if (left_to_play == 0) return done.set_value();
    Loop& other = Loop::Current() == &host_ ? static_cast<Loop&>(guest_) : host_;
    const auto next = [&play, left_to_play] { play(left_to_play - 1); };
    if (left_to_play % 3 == 0) {
      other.PostCall(next);
    } else {
      PostBrief(other, next);
    }
  };
  host_.PostCall([&] { play(20000); });
  EXPECT_TRUE(Happens(done.get_future()));
  Stop();
}

struct GuestAlarm final : TimerOwner {
  void OnTimer(Timer&, std::uint64_t) override { fired.set_value(); }
  Timer timer{*this};
  std::promise<void> fired;
};

// The host sleeps without end, so that only its guest can know of the timer.
TEST_F(GuestTurn, ATimerThatAGuestArmsWakesTheLoop) {
  GuestAlarm alarm;
  guest_.PostCall([&] { PostBrief(host_, [&] { host_.ArmAfter(alarm.timer, 5); }); });
  EXPECT_TRUE(Happens(alarm.fired.get_future()));
  Stop();
}

TEST_F(GuestTurn, ALoopEndsWhenItsGuestFindsTheRequestToStop) {
  for (int i = 0; i < 300; ++i) {
    WorkerLoop loop(2, "short");
    loop.Start();
    std::promise<void> posted;
    guest_.PostCall([&] {
      loop.RequestStop();
      PostBrief(loop, [] {});
      posted.set_value();
    });
    ASSERT_TRUE(Happens(posted.get_future()));
    loop.Join();
  }
}

// Between BeforeSleep() and AfterSleep() nothing may be looked at, whoever turns the loop.
TEST_F(GuestTurn, HooksSeeTheirLoopAwakeInEveryTurn) {
  struct Hook final : TurnHook {
    bool OnTurn(std::uint64_t) override {
      if (!awake) ++wrong;
      return false;
    }
    void BeforeSleep() override {
      if (!awake) ++wrong;
      awake = false;
    }
    void AfterSleep() override {
      if (awake) ++wrong;
      awake = true;
    }
    bool awake = true;
    int wrong = 0;
  } hook;
  host_.PostCall([&] { host_.AddTurnHook(hook); });
  for (int i = 0; i < 2000; ++i) {
    std::promise<void> ran;
    guest_.PostCall([&] { PostBrief(host_, [&] { ran.set_value(); }); });
    ASSERT_TRUE(Happens(ran.get_future()));
  }
  Stop();
  EXPECT_EQ(hook.wrong, 0);
}

// A guest does not write to many connections: their own reactor's thread does, and is woken.
TEST_F(GuestTurn, WhatAGuestDoesNotFlushIsFlushed) {
  struct Silent final : Handler, HandlerFactory {
    InputResult OnBytes(Connection&, std::span<const std::uint8_t> bytes) override {
      return {bytes.size(), 0};
    }
    void OnClosed(Connection&, CloseCause) override {}
    Handler* MakeHandler(Connection&) override { return this; }
  } silent;
  Reactor reactor(3);
  std::vector<TestSocket> far_ends;
  std::vector<ConnectionHandle> connections;
  for (int i = 0; i < 20; ++i) {
    auto [pipe, far] = ConnectedPair();
    connections.push_back(reactor.Adopt(std::move(pipe), PeerAddress(), silent)->handle());
    far_ends.push_back(std::move(far));
  }
  reactor.Start();
  for (std::size_t written = 1; written <= connections.size(); ++written) {
    guest_.PostCall([&, written] {
      PostBrief(reactor, [&, written] {
        for (std::size_t i = 0; i < written; ++i) {
          reactor.Find(connections[i])->Append(AsBytes("x"));
        }
      });
    });
    for (std::size_t i = 0; i < written; ++i) {
      ASSERT_TRUE(far_ends[i].WaitReadable(30'000)) << i << " of " << written;
      ASSERT_EQ(far_ends[i].Receive(), "x");
    }
  }
  Stop();
  reactor.RequestStop();
  reactor.Join();
}

}  // namespace
}  // namespace tern::net
