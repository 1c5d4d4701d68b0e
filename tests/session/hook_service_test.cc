// One hook's queues, deadlines, circuit breaker and cache, on virtual time and without sessions.

#include <thread>

#include "broker/auth/expiring_cache.h"
#include "broker/hook/service.h"
#include "tests/session/captured_log.h"
#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using FailureKind = hook::Failure::Kind;

class HookService : public testing::Test {
 protected:
  HookService() {
    settings_.name = "policy";
    settings_.max_calls = 1;
    settings_.batch = 4;
  }
  hook::Service& service() {
    if (service_ == nullptr) {
      service_ = std::make_unique<hook::Service>(
          hook::Definition{settings_, std::make_unique<FakeBackend>(fake_)}, config::Mqtt(),
          &Rig::ReadClock);
    }
    return *service_;
  }
  // Its outcome is recorded as the name, and per message '+' (passed) or '-' (failed).
  void Submit(const std::string& name, std::size_t size = 1, std::size_t bytes = 1) {
    service().Submit(hook::PublishJob{std::vector<hook::Publish>(size), bytes,
                                      [this, name](const auto& results) {
                                        std::string& outcome = outcomes_.emplace_back(name);
                                        for (const auto& result : results)
                                          outcome += result.index() == 0 ? '+' : '-';
                                      }});
  }
  void LogIn() {
    service().Authenticate({}, "key", [this](const auto& result) {
      outcomes_.emplace_back(result.index() == 0 ? "login+" : "login-");
    });
  }
  hook::CallStatus intercepts() { return service().GetStatus().calls[2]; }

  config::Hook settings_;
  FakeService fake_;
  std::vector<std::string> outcomes_;
  std::unique_ptr<hook::Service> service_;
};

TEST_F(HookService, JobsWaitForAFreeCallAndAreMergedWithinTheLimits) {
  settings_.max_calls = 2;
  for (const char* name : {"a", "b", "c"}) Submit(name);
  Submit("d", 2);
  Submit("e", 2);
  Submit("f", 1, hook::kBatchBytesMax);
  EXPECT_EQ(fake_.publishes.size(), 2U);
  fake_.publishes.Answer(MakePass(), 1);
  EXPECT_EQ(fake_.publishes.size(), 2U);
  fake_.publishes.Reply({MakePass(), hook::Failure{}, MakePass()}, 1);
  fake_.publishes.Reply({MakePass(), MakePass()}, 1);
  EXPECT_THAT(outcomes_, ElementsAre("b+", "c+", "d-+", "e++"));
  EXPECT_EQ(intercepts().calls, 5U);
  EXPECT_EQ(intercepts().in_progress, 2U);
}

TEST_F(HookService, TheDeadlineIncludesTheTimeInTheQueue) {
  Submit("a");
  Submit("b");
  Rig::Stall(milliseconds(300));
  Submit("c");
  Rig::Stall(milliseconds(700));
  Submit("d");
  fake_.publishes.ExpireOverdue();
  EXPECT_THAT(outcomes_, testing::UnorderedElementsAre("a-", "b-"));
  EXPECT_EQ(fake_.publishes.call().timeout, milliseconds(300));
  EXPECT_EQ(fake_.publishes.call().requests->size(), 1U);
  EXPECT_EQ(intercepts().calls, 2U);
  EXPECT_EQ(intercepts().failures[1], 2U);
  EXPECT_DOUBLE_EQ(intercepts().seconds.sum, 1.0);
}

TEST_F(HookService, TheBreakerOpensProbesAndCloses) {
  const CapturedLog captured;
  settings_.name = "flaky";  // lines of earlier tests may still be on their way
  for (std::uint32_t i = 0; i < hook::kBreakerFailures; ++i) {
    Submit("a");
    fake_.publishes.Fail();
  }
  outcomes_.clear();
  Submit("b");
  EXPECT_EQ(fake_.publishes.size(), 0U);
  EXPECT_TRUE(service().GetStatus().breaker_open);
  EXPECT_EQ(service().GetStatus().last_failure, "intercept: unreachable: scripted");
  Rig::Stall(milliseconds(hook::kBreakerPauseMs));
  Submit("probe");
  fake_.publishes.Answer(MakePass());
  EXPECT_FALSE(service().GetStatus().breaker_open);
  EXPECT_THAT(outcomes_, ElementsAre("b-", "probe+"));
  EXPECT_EQ(intercepts().failures[4], 1U);

  const std::string text = captured.Await("hook recovered");
  EXPECT_THAT(text, testing::HasSubstr("hook=flaky call=intercept cause=unreachable why=scripted"));
  EXPECT_EQ(text.find("hook failed hook=flaky"), text.rfind("hook failed hook=flaky"));
  EXPECT_THAT(text, testing::HasSubstr("hook failed hook=flaky"));
}

TEST_F(HookService, ErrorsOfARunningServiceDoNotOpenTheBreaker) {
  for (int i = 0; i < 10; ++i) {
    Submit("a");
    fake_.publishes.Fail(FailureKind::kServiceError);
  }
  EXPECT_FALSE(service().GetStatus().breaker_open);
}

TEST_F(HookService, MessagesDoNotDelayLoginsWhichAreBounded) {
  settings_.max_queued_bytes = 1;
  Submit("a", 1, 100);
  LogIn();
  LogIn();
  fake_.logins.Answer(hook::LoginResult{});
  EXPECT_THAT(outcomes_, ElementsAre("login-", "login+"));
  EXPECT_EQ(service().GetStatus().calls[0].failures[5], 1U);
}

TEST_F(HookService, NothingIsAnsweredOrStartedAfterStop) {
  Submit("a");
  Submit("b");
  service().Stop({});
  fake_.publishes.Answer(MakePass());
  Submit("c");
  EXPECT_EQ(fake_.publishes.size(), 0U);
  EXPECT_TRUE(outcomes_.empty());
}

TEST_F(HookService, StopWaitsForQueuedEvents) {
  service().Observe(std::vector<hook::Event>(6));
  std::thread backend([this] {
    fake_.events.Answer(hook::Received{});
    fake_.events.Answer(hook::Received{});
  });
  service().Stop(std::chrono::steady_clock::now() + std::chrono::seconds(60));
  backend.join();
  EXPECT_EQ(service().GetStatus().calls[3].items[0], 6U);
}

TEST(HookCache, EvictsTheOldestAndKeepsItsBound) {
  auth::ExpiringCache<int> cache(10'000);
  for (int i = 0; i < 1000; ++i) cache.Put(std::to_string(i % 500), i, 100, 50);
  cache.Put("huge", 0, 5000, 50);
  EXPECT_LE(cache.bytes(), 10'000U);
  EXPECT_EQ(cache.Find("huge", 0), nullptr);
  EXPECT_EQ(cache.Find("0", 0), nullptr);
  EXPECT_THAT(cache.Find("499", 49), testing::Pointee(999));
  EXPECT_EQ(cache.Find("499", 50), nullptr);
}

}  // namespace
}  // namespace tern::session
