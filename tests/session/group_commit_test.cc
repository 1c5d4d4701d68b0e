#include "broker/store/loop/group_commit.h"

#include <gtest/gtest.h>

#include "broker/net/worker_loop.h"

namespace tern::replica {
namespace {

constexpr std::uint64_t kTickNs = 2'000'000;

session::Ticket MakePublishTicket(std::uint32_t client, std::uint64_t number) {
  return {net::ConnectionHandle(0, client, 1), number};
}

TEST(SporadicFilter, TellsSlowPublishersFromFastOnes) {
  SporadicFilter filter({kTickNs});
  EXPECT_TRUE(filter.IsSporadic(MakePublishTicket(1, 1), 0));
  EXPECT_TRUE(filter.IsSporadic(MakePublishTicket(1, 1), 0)) << "a copy for another shard";
  EXPECT_TRUE(filter.IsSporadic(MakePublishTicket(2, 1), 0));
  EXPECT_FALSE(filter.IsSporadic(MakePublishTicket(1, 2), 15 * kTickNs));
  EXPECT_FALSE(filter.IsSporadic(MakePublishTicket(1, 3), 30 * kTickNs));
  EXPECT_TRUE(filter.IsSporadic(MakePublishTicket(1, 4), 46 * kTickNs));
  EXPECT_FALSE(filter.IsSporadic(MakePublishTicket(3, 0), 46 * kTickNs)) << "QoS 0";
}

TEST(CommitPacer, DelaysNothingAtALowRateOrWhenTurnedOff) {
  CommitPacer slow({kTickNs});
  CommitPacer off({});
  for (std::uint32_t client = 0; client < 1000; ++client) {
    slow.SetTime(2 * kTickNs * client);
    ASSERT_FALSE(slow.ShouldDelay(MakePublishTicket(client, 1)));
    ASSERT_FALSE(off.ShouldDelay(MakePublishTicket(client, 1)));
  }
}

TEST(AcknowledgementFilter, StopsDelayingASubscriberThatUsesUpItsSlack) {
  AcknowledgementFilter filter({kTickNs});
  const net::ConnectionHandle reader(0, 1, 1);
  for (std::uint64_t now_ns = 0; now_ns < 3 * kTickNs; now_ns += kTickNs / 4) {
    EXPECT_TRUE(filter.MayWait(reader, 4, now_ns));
  }
  EXPECT_FALSE(filter.MayWait(reader, 4, 3 * kTickNs - 1));
  EXPECT_FALSE(filter.MayWait(reader, 24, 18 * kTickNs)) << "the tail of a full window";
  EXPECT_TRUE(filter.MayWait(net::ConnectionHandle(0, 2, 1), 4, 18 * kTickNs));
  EXPECT_TRUE(filter.MayWait(reader, 4, 19 * kTickNs));
  EXPECT_FALSE(filter.MayWait(reader, 0, 20 * kTickNs));
  EXPECT_FALSE(AcknowledgementFilter(PacingOptions{}).MayWait(reader, 4, 0)) << "turned off";
}

// A store on virtual time whose requests only record that they ran.
class PacedStore {
 public:
  explicit PacedStore(bool is_clustered) : commit_(loop_, {kTickNs}, is_clustered) {}

  void Publish(std::size_t sporadic = 1) {
    auto run = [this, client = posted_++] {
      EXPECT_EQ(client, executed_++) << "requests keep their order";
      static_cast<void>(commit_.pacer().ShouldDelay(MakePublishTicket(client, 1)));
    };
    commit_.Post(std::make_unique<net::CallTask<decltype(run)>>(run), {sporadic}, false);
  }
  void Acknowledge(std::size_t count) {
    auto run = [this, request = posted_++] { EXPECT_EQ(request, executed_++); };
    commit_.Post(std::make_unique<net::CallTask<decltype(run)>>(run), {0, count}, false);
  }
  // Returns true if the turn commits.
  bool TurnAfter(std::uint64_t delay_ns) {
    GetClock() += delay_ns;
    commit_.pacer().SetTime(GetClock());
    loop_.RunTurn(0);
    commit_.BeginTurn();
    return commit_.EndTurn();
  }
  // Ends in the middle between two ticks, with nothing waiting.
  void StartFleet() {
    for (int i = 0; i < 100; ++i) Publish();
    TurnAfter(kTickNs - GetClock() % kTickNs);
    TurnAfter(kTickNs);
    TurnAfter(kTickNs / 2);
  }
  [[nodiscard]] std::uint32_t held() const { return posted_ - executed_; }

 private:
  static std::uint64_t& GetClock() {
    static std::uint64_t now_ns = 0;
    return now_ns;
  }

  net::WorkerLoop loop_{0, "store", {.clock_ns = []() noexcept { return GetClock(); }}};
  GroupCommit commit_;
  std::uint32_t posted_ = 0;
  std::uint32_t executed_ = 0;
};

TEST(GroupCommit, ASingleNodeCommitsAtTheRequestTick) {
  PacedStore store(false);
  store.StartFleet();
  store.Publish();
  EXPECT_FALSE(store.TurnAfter(kTickNs / 2 - 1));
  EXPECT_EQ(store.held(), 1U);
  EXPECT_TRUE(store.TurnAfter(1));
  EXPECT_EQ(store.held(), 0U);
}

TEST(GroupCommit, AClusterCommitsAfterTheRequestsOfOtherNodesHaveArrived) {
  PacedStore store(true);
  store.StartFleet();
  store.Publish();
  EXPECT_FALSE(store.TurnAfter(kTickNs / 2));
  EXPECT_EQ(store.held(), 0U);
  EXPECT_TRUE(store.TurnAfter(kTickNs / 4));
}

TEST(GroupCommit, AnotherRequestOrAFullBatchReleasesWhatIsHeld) {
  PacedStore store(false);
  store.StartFleet();
  for (const std::size_t sporadic : {std::size_t{0}, GroupCommit::kHeldPublishesMax}) {
    store.Publish();
    store.TurnAfter(1);
    EXPECT_EQ(store.held(), 1U);
    store.Publish(sporadic);
    store.TurnAfter(1);
    EXPECT_EQ(store.held(), 0U);
  }
}

TEST(GroupCommit, AcknowledgementsWaitOnlyForTicksThatPublishesHaveStarted) {
  PacedStore store(true);
  for (int i = 0; i < 100; ++i) store.Acknowledge(1);
  store.TurnAfter(1);
  EXPECT_EQ(store.held(), 0U);
  store.StartFleet();
  store.Acknowledge(1);
  store.TurnAfter(1);
  EXPECT_EQ(store.held(), 1U);
  store.TurnAfter(kTickNs / 2);
  EXPECT_EQ(store.held(), 0U);
  store.Acknowledge(GroupCommit::kHeldAcknowledgementsMax);
  store.TurnAfter(1);
  EXPECT_EQ(store.held(), 0U);
}

TEST(GroupCommit, ALonePublishAfterTheLoadDoesNotWait) {
  PacedStore store(false);
  store.StartFleet();
  store.TurnAfter(2 * PacingOptions::kWindowIntervals * kTickNs);
  store.Publish();
  store.TurnAfter(1);
  EXPECT_EQ(store.held(), 0U);
}

}  // namespace
}  // namespace tern::replica
