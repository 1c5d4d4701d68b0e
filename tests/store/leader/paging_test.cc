// Queued messages that are in the tables alone, on their way to clients: whatever happens while a
// page is being read, everybody gets what he is owed, once and in order.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

std::vector<std::string> Numbers(int from, int to) {
  std::vector<std::string> numbers;
  for (int i = from; i <= to; ++i) numbers.push_back(std::to_string(i));
  return numbers;
}

class Paging : public testing::Test {
 protected:
  LedStore& led() { return static_cast<LedStore&>(rig_->tested()); }
  InstantHosting& host() { return led().host(); }
  StoreRig& rig() { return *rig_; }

  ConnectionHandle Come(std::string_view id, std::uint32_t window = 100) {
    return rig().Claim(id, {.expiry_s = mqtt::kSessionNeverExpires, .window = window});
  }
  void Subscriber(std::string_view id, std::string_view filter, QoS qos = QoS::k1) {
    const auto connection = Come(id);
    rig().Subscribe(connection, filter, qos);
    rig().End(connection);
  }
  void Publish(int from, int to, QoS qos = QoS::k1, std::string_view topic = "t") {
    for (const std::string& number : Numbers(from, to)) rig().Publish(topic, number, qos);
  }
  // Everything is in the tables, and nothing in memory that need not be.
  void PutAway() {
    led().Settle();
    host().Checkpoint();
    led().Settle();
    ASSERT_EQ(led().store_counters().queue_memory.Value(), 0);
  }
  std::uint64_t pages() { return led().store_counters().pages.Value(); }
  // The clients that come from now on wait for their queues.
  void Hold() { led().HoldPages(true); }
  void GoOn() {
    led().HoldPages(false);
    led().Settle();
  }

  TableRig tables_;

 private:
  std::unique_ptr<TestedStore> Make(const TestedStore::Environment& environment) {
    return std::make_unique<LedStore>(environment, LedStore::Storage{&tables_.engine(), 0});
  }

  std::unique_ptr<StoreRig> rig_ = std::make_unique<StoreRig>(
      config::Mqtt{}, [this](const auto& environment) { return Make(environment); });
};

TEST_F(Paging, ALongQueueComesInOrderAfterARestart_G1_G4) {
  Subscriber("c", "t");
  Publish(1, 700);
  PutAway();
  // These are in the log alone.
  Publish(701, 720);
  led().Restart();
  EXPECT_EQ(rig().queued(), 720);
  EXPECT_EQ(rig().Drain(Come("c", 30)), Numbers(1, 720));
  EXPECT_GE(pages(), 700U / 60);
  PutAway();
  EXPECT_EQ(rig().queued(), 0);
}

TEST_F(Paging, ALargeReceiveMaximumDoesNotLoadTheWholeBacklog) {
  Subscriber("c", "t");
  for (int i = 0; i < 100; ++i) rig().Publish("t", std::string(20'000, 'x'), QoS::k1);
  PutAway();
  const auto connection = Come("c", 60'000);
  const auto first = rig().TakeDeliveries(connection);
  EXPECT_THAT(first, SizeIs(config::Mqtt().max_inflight));
  rig().End(connection);
  EXPECT_THAT(rig().Drain(Come("c", 60'000)), SizeIs(100));
}

TEST_F(Paging, SessionsThatReturnTogetherShareTheMemoryForDeliveries) {
  constexpr std::size_t kSessions = 20;
  constexpr std::size_t kMessages = 32;
  const std::vector<std::string> names = Numbers(1, kSessions);
  for (const std::string& name : names) {
    Subscriber(name, name);
    for (std::size_t i = 0; i < kMessages; ++i)
      rig().Publish(name, std::string(20'000, 'x'), QoS::k1);
  }
  PutAway();
  Hold();
  std::vector<ConnectionHandle> connections;
  for (const std::string& name : names) connections.push_back(Come(name));
  GoOn();
  std::size_t in_flight = 0;
  for (const ConnectionHandle connection : connections) {
    const std::size_t count = rig().TakeDeliveries(connection).size();
    EXPECT_GE(count, 1U);
    in_flight += count;
  }
  EXPECT_LT(in_flight, kSessions * kMessages / 3);
  for (const ConnectionHandle connection : connections) rig().End(connection);
  // A session that is alone has its whole window again.
  const auto alone = Come(names.back());
  EXPECT_THAT(rig().TakeDeliveries(alone), SizeIs(kMessages));
  rig().End(alone);
  connections.clear();
  for (const std::string& name : names) connections.push_back(Come(name));
  for (const ConnectionHandle connection : connections)
    EXPECT_THAT(rig().Drain(connection), SizeIs(kMessages));
}

TEST(QueueMemory, ShrinksUnderPressure) {
  TableRig tables;
  StoreRig rig(config::Mqtt{}, [&tables](const auto& environment) {
    return std::make_unique<LedStore>(environment, LedStore::Storage{&tables.engine(), 1U << 20U});
  });
  auto& led = static_cast<LedStore&>(rig.tested());
  const auto connection = rig.Claim("c", {.expiry_s = mqtt::kSessionNeverExpires});
  rig.Subscribe(connection, "t", QoS::k1);
  rig.End(connection);
  for (int i = 0; i < 10; ++i) rig.Publish("t", std::string(1000, 'x'), QoS::k1);
  led.Settle();
  led.host().Checkpoint();
  led.Settle();
  EXPECT_GT(led.view().OfClient("c").CountBacklogBytes(), 10'000U);
  led.node_store().SetResourcePressure(1000, false);
  led.Settle();
  EXPECT_EQ(led.view().OfClient("c").CountBacklogBytes(), 10 * sizeof(QueuedMessage));
}

TEST(DurableQueueLimit, AppliesOnlyThroughTheLog) {
  config::Mqtt settings;
  settings.max_queued_messages = 2;
  settings.durable_queue_messages = 5;
  EXPECT_EQ(GetUnloggedLimits(settings).queue.messages, 2U);
  StoreRig rig(settings, MakeLedStore);
  const auto connection = rig.Claim("c", {.expiry_s = mqtt::kSessionNeverExpires});
  rig.Subscribe(connection, "t", QoS::k1);
  rig.End(connection);
  for (int i = 0; i < 10; ++i) rig.Publish("t", "x", QoS::k1);
  EXPECT_EQ(rig.queued(), 5);
}

TEST_F(Paging, WhatIsInMemoryWaitsForWhatIsNot_G4) {
  Subscriber("c", "t");
  Publish(1, 3);
  PutAway();
  Publish(4, 5);
  Hold();
  const auto connection = Come("c");
  Publish(6, 6);
  EXPECT_EQ(host().pages_asked(), 1U);
  EXPECT_THAT(rig().TakeDeliveries(connection), IsEmpty());
  GoOn();
  EXPECT_EQ(rig().Drain(connection), Numbers(1, 6));
}

TEST_F(Paging, TheNextConnectionIsGivenThePageOfTheOneBefore_G4_G5) {
  Subscriber("c", "t");
  Publish(1, 3);
  PutAway();
  Hold();
  const auto first = Come("c");
  host().ReadPages();
  rig().End(first);
  const auto second = Come("c");
  EXPECT_EQ(host().pages_asked(), 1U);
  GoOn();
  EXPECT_EQ(rig().Drain(second), Numbers(1, 3));
  EXPECT_THAT(rig().TakeDeliveries(first), IsEmpty());
}

TEST_F(Paging, APageForNobodyIsLetGoAgain) {
  Subscriber("c", "t");
  Publish(1, 3);
  PutAway();
  Hold();
  rig().End(Come("c"));
  GoOn();
  EXPECT_EQ(pages(), 1U);
  EXPECT_EQ(led().store_counters().queue_memory.Value(), 0);
  EXPECT_EQ(rig().Drain(Come("c")), Numbers(1, 3));
}

TEST_F(Paging, APageOfASessionThatHasEndedIsNobodys) {
  for (const bool read_before : {true, false}) {
    SCOPED_TRACE(read_before);
    Subscriber("c", "t");
    Publish(1, 3);
    PutAway();
    Hold();
    rig().End(Come("c"));
    if (read_before) host().ReadPages();
    const auto anew =
        rig().Claim("c", {.clean_start = true, .expiry_s = mqtt::kSessionNeverExpires});
    // The rows go with the session.
    host().Checkpoint();
    GoOn();
    EXPECT_THAT(rig().Drain(anew), IsEmpty());
    EXPECT_EQ(rig().queued(), 0);
    rig().Subscribe(anew, "t", QoS::k1);
    Publish(4, 5);
    EXPECT_EQ(rig().Drain(anew), Numbers(4, 5));
    rig().End(anew);
  }
}

TEST_F(Paging, CheckpointsMeanwhileTakeNothingAway_G1) {
  const auto slow = Come("c", 2);
  rig().Subscribe(slow, "t", QoS::k1);
  Publish(1, 10);
  PutAway();
  const auto sent = rig().TakeDeliveries(slow);
  ASSERT_THAT(sent, SizeIs(2));
  // Two are finished, and the next page is asked for; their rows go before it is read.
  Hold();
  for (const Delivered& delivered : sent) rig().store().Finished(slow, delivered.sequence);
  led().Settle();
  ASSERT_EQ(host().pages_asked(), 1U);
  host().Checkpoint();
  host().ReadPages();
  Publish(11, 12);
  host().Checkpoint();
  GoOn();
  EXPECT_EQ(rig().Drain(slow), Numbers(3, 12));
}

TEST_F(Paging, ASlowClientsQueueNeedsNoMemory_G9) {
  const auto slow = Come("c", 2);
  rig().Subscribe(slow, "t", QoS::k1);
  Publish(1, 100);
  PutAway();
  const auto sent = rig().TakeDeliveries(slow);
  ASSERT_THAT(sent, SizeIs(2));
  EXPECT_EQ(pages(), 0U) << "what was sent is not read again";
  rig().store().Finished(slow, sent[0].sequence);
  EXPECT_THAT(rig().TakeDeliveries(slow), SizeIs(1));
  EXPECT_EQ(pages(), 1U);
  EXPECT_EQ(led().store_counters().queue_memory.Value(), 0);
}

TEST_F(Paging, WhatTheClientHasIsReleasedWithoutItsMessage_G2_G4) {
  Subscriber("c", "t", QoS::k2);
  Publish(1, 4, QoS::k2);
  const auto before = Come("c");
  const auto sent = rig().TakeDeliveries(before);
  ASSERT_THAT(sent, SizeIs(4));
  rig().store().Received(before, sent[0].sequence);
  rig().store().Received(before, sent[2].sequence);
  rig().End(before);
  PutAway();
  led().Restart();
  Hold();
  const auto connection = Come("c");
  const auto at_once = rig().TakeDeliveries(connection);
  ASSERT_THAT(at_once, SizeIs(1)) << "what is behind a message that is away waits";
  EXPECT_TRUE(at_once[0].release);
  EXPECT_EQ(at_once[0].sequence, sent[0].sequence);
  GoOn();
  const auto rest = rig().TakeDeliveries(connection);
  ASSERT_THAT(rest, SizeIs(3));
  EXPECT_EQ(rest[0].payload, "2");
  EXPECT_TRUE(rest[0].duplicate);
  EXPECT_TRUE(rest[1].release);
  EXPECT_EQ(rest[1].sequence, sent[2].sequence);
  EXPECT_EQ(rest[2].payload, "4");
}

TEST_F(Paging, RetainedMessagesComeBehindWhatIsAway_G7) {
  Subscriber("c", "t");
  Publish(1, 3);
  rig().Publish("r", "old", QoS::k1, true);
  PutAway();
  Hold();
  const auto connection = Come("c");
  rig().Subscribe(connection, "r", QoS::k1);
  rig().Publish("r", "new", QoS::k1, true);
  GoOn();
  const auto payloads = rig().Drain(connection);
  ASSERT_GE(payloads.size(), 4U);
  EXPECT_EQ(std::vector(payloads.begin(), payloads.begin() + 3), Numbers(1, 3));
  EXPECT_EQ(payloads.back(), "new");
}

TEST_F(Paging, WhatIsOverIsDroppedUnread) {
  Subscriber("c", "t");
  for (int i = 0; i < 3; ++i) rig().Publish("t", "short", QoS::k1, false, 10);
  PutAway();
  rig().Pass(20'000);
  Publish(1, 1);
  EXPECT_EQ(rig().Drain(Come("c")), Numbers(1, 1));
  EXPECT_EQ(pages(), 0U);
  EXPECT_EQ(rig().Dropped(session::DropReason::kExpired), 3U);
}

TEST_F(Paging, AnotherMemberGetsWhatOneHasLeftAway_G1_G4) {
  Subscriber("leaves", "$share/g/t");
  Publish(1, 600);
  PutAway();
  const auto stays = Come("stays");
  rig().Subscribe(stays, "$share/g/t", QoS::k1);
  // Its session ends; what it had comes out of the outbox.
  rig().End(rig().Claim("leaves", {.clean_start = true}));
  EXPECT_EQ(rig().Drain(stays), Numbers(1, 600));
  EXPECT_EQ(pages(), 3U);
  rig().End(stays);
  PutAway();
  led().Restart();
  EXPECT_THAT(rig().Drain(Come("stays")), IsEmpty());
}

TEST_F(Paging, DamageEndsTheProcessWithASentence) {
  testing::GTEST_FLAG(death_test_style) = "threadsafe";  // The tables have threads.
  Subscriber("c", "t");
  Publish(1, 3);
  PutAway();
  table::Batch batch = tables_.engine().NewBatch(table::ShardId(ShardOf("c", LedStore::kShards)));
  batch.DeleteRange(table::Table::kQueues, "", "");
  ASSERT_TRUE(tables_.engine().Commit(std::move(batch)).ok());
  Hold();
  Come("c");
  host().ReadPages();
  EXPECT_EXIT(host().GivePage(), testing::ExitedWithCode(3),
              HasSubstr("cannot read queued messages"));
}

// ---- How much is in memory ----------------------------------------------------------------------

TEST(QueueMemory, EachShardMayHaveWhatOthersDoNotNeed_G9) {
  constexpr std::uint64_t kMemory = 40'000;
  TableRig tables;
  StoreRig rig(config::Mqtt{}, [&tables](const auto& environment) {
    return std::make_unique<LedStore>(environment, LedStore::Storage{&tables.engine(), kMemory});
  });
  auto& led = static_cast<LedStore&>(rig.tested());
  const auto queue = [&](const std::string& id, int messages) {
    const auto connection = rig.Claim(id, {.expiry_s = mqtt::kSessionNeverExpires, .window = 10});
    rig.Subscribe(connection, id, QoS::k1);
    rig.End(connection);
    for (int i = 0; i < messages; ++i) rig.Publish(id, std::string(900, 'x'), QoS::k1);
    led.Settle();
    led.host().Checkpoint();
    led.Settle();
    return led.view().shard(ShardOf(id, LedStore::kShards)).totals().queued_bytes;
  };
  const std::string one = "a";
  std::string other = "b";
  while (ShardOf(other, LedStore::kShards) == ShardOf(one, LedStore::kShards)) other += "b";

  // More than its part, and nobody else needs the rest.
  const std::uint64_t alone = queue(one, 30);
  EXPECT_GT(alone, 25'000U);
  // Together they have too much: who has more than his part lets go.
  queue(other, 8);
  EXPECT_GT(queue(other, 0), 7'000U);
  EXPECT_EQ(led.store_counters().queue_memory.Value(),
            static_cast<std::int64_t>(queue(one, 0) + queue(other, 0)));
  queue(other, 20);
  EXPECT_LE(led.store_counters().queue_memory.Value(), static_cast<std::int64_t>(kMemory));
}

}  // namespace
}  // namespace tern::replica
