#include "broker/net/inbox.h"

#include <gtest/gtest.h>

#include <functional>
#include <thread>
#include <vector>

namespace tern::net {
namespace {

std::unique_ptr<Task> Call(std::function<void()> function) {
  return std::make_unique<CallTask<std::function<void()>>>(std::move(function));
}

TEST(Inbox, RunsInTheOrderOfPushing) {
  Inbox inbox;
  std::vector<int> order;
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(inbox.Push(Call([&order, i] { order.push_back(i); })));
  }
  TaskChain chain;
  for (int i = 3; i < 6; ++i) chain.Add(Call([&order, i] { order.push_back(i); }));
  EXPECT_FALSE(inbox.Push(std::move(chain)));
  EXPECT_EQ(inbox.depth(), 6u);
  EXPECT_EQ(inbox.Run(100), 6u);
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2, 3, 4, 5}));
  EXPECT_EQ(inbox.depth(), 0u);
}

TEST(Inbox, LeavesWhatIsBeyondTheBoundForTheNextTurnInOrder) {
  Inbox inbox;
  std::vector<int> order;
  for (int i = 0; i < 5; ++i) (void)inbox.Push(Call([&order, i] { order.push_back(i); }));
  EXPECT_EQ(inbox.Run(2), 2u);
  EXPECT_TRUE(inbox.HasWork());
  EXPECT_FALSE(inbox.PrepareToSleep());
  (void)inbox.Push(Call([&order] { order.push_back(5); }));
  EXPECT_EQ(inbox.Run(100), 4u);
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2, 3, 4, 5}));
}

TEST(Inbox, DoesNotRunInTheSameTurnWhatATaskPosts) {
  Inbox inbox;
  int runs = 0;
  std::function<void()> again = [&] {
    ++runs;
    (void)inbox.Push(Call(again));
  };
  (void)inbox.Push(Call(again));
  EXPECT_EQ(inbox.Run(100), 1u);
  EXPECT_EQ(inbox.Run(100), 1u);
  EXPECT_EQ(runs, 2);
}

TEST(Inbox, AsksForOneWakeUpPerSleep) {
  Inbox inbox;
  EXPECT_FALSE(inbox.Push(Call([] {})));
  EXPECT_FALSE(inbox.PrepareToSleep());  // Something waits.
  inbox.Run(1);
  EXPECT_TRUE(inbox.PrepareToSleep());
  EXPECT_TRUE(inbox.Push(Call([] {})));
  EXPECT_FALSE(inbox.Push(Call([] {})));
  EXPECT_EQ(inbox.Run(10), 2u);
  EXPECT_TRUE(inbox.PrepareToSleep());
  EXPECT_FALSE(inbox.HasWork());
  inbox.Awake();  // Woken by something else.
  EXPECT_FALSE(inbox.Push(Call([] {})));
}

TEST(Inbox, AQuietPushLeavesTheWakeUpToTheNextPush) {
  Inbox inbox;
  std::vector<int> order;
  EXPECT_TRUE(inbox.PrepareToSleep());
  inbox.PushQuietly(Call([&order] { order.push_back(0); }));
  inbox.PushQuietly(Call([&order] { order.push_back(1); }));
  EXPECT_TRUE(inbox.Push(Call([&order] { order.push_back(2); })));
  EXPECT_FALSE(inbox.Push(Call([&order] { order.push_back(3); })));
  inbox.Run(10);
  EXPECT_EQ(order, (std::vector<int>{0, 1, 2, 3}));
}

TEST(Inbox, AQuietPushSurvivesAnotherWakeUp) {
  Inbox inbox;
  EXPECT_TRUE(inbox.PrepareToSleep());
  inbox.PushQuietly(Call([] {}));
  inbox.Awake();
  EXPECT_FALSE(inbox.PrepareToSleep());
  EXPECT_FALSE(inbox.Push(Call([] {})));
  EXPECT_EQ(inbox.Run(10), 2u);
}

TEST(Inbox, DestroysWhatNeverRan) {
  const auto alive = std::make_shared<int>(0);
  {
    Inbox inbox;
    (void)inbox.Push(Call([alive] {}));
    (void)inbox.Push(Call([alive] {}));
    (void)inbox.Push(Call([alive] {}));
    inbox.Run(1);
    EXPECT_TRUE(inbox.HasWork());
    EXPECT_EQ(alive.use_count(), 3);
  }
  EXPECT_EQ(alive.use_count(), 1);
}

TEST(Inbox, KeepsEachSendersOrderUnderContention) {
  constexpr int kSenders = 4;
  constexpr int kTasks = 20000;
  Inbox inbox;
  std::vector<int> next(kSenders, 0);
  bool in_order = true;
  std::vector<std::thread> senders;
  for (int sender = 0; sender < kSenders; ++sender) {
    senders.emplace_back([&, sender] {
      for (int i = 0; i < kTasks; ++i) {
        auto task = Call([&, sender, i] { in_order = in_order && next[sender]++ == i; });
        if (i % 3 == 0) {
          TaskChain chain;
          chain.Add(std::move(task));
          chain.Add(Call([] {}));
          (void)inbox.Push(std::move(chain));
        } else {
          (void)inbox.Push(std::move(task));
        }
      }
    });
  }
  const auto all = [&] {
    for (const int count : next) {
      if (count < kTasks) return false;
    }
    return true;
  };
  while (!all()) {
    if (inbox.Run(64) == 0) std::this_thread::yield();
  }
  for (std::thread& sender : senders) sender.join();
  EXPECT_TRUE(in_order);
}

}  // namespace
}  // namespace tern::net
