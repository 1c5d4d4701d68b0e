// What the store leader does with its turns: many requests in one, entries that a group refuses,
// answers that come when the log has it and not before.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

LedStore& Led(StoreRig& rig) {
  return static_cast<LedStore&>(rig.tested());
}

// The log of each shard begins with a LimitsEntry, a ClockEntry and a SealEntry.
std::size_t CountEntriesAfterLimits(StoreRig& rig) {
  return Led(rig).host().entries() - std::size_t{3} * LedStore::kShards;
}

TEST(StoreTurns, APublishIsAnsweredWhenItsEntryIsApplied_G1) {
  StoreRig rig({}, MakeLedStore);
  rig.Subscribe(rig.Claim("c", {.expiry_s = 100}), "t", QoS::k1);
  rig.PublishAsked("t", "m", QoS::k1, 5);
  EXPECT_TRUE(rig.published.empty());
  Led(rig).ApplyOnly(0);
  EXPECT_TRUE(rig.published.empty()) << "proposed is not applied";
  Led(rig).ApplyOnly(1);
  EXPECT_EQ(rig.published, std::vector<std::uint64_t>{5});
}

// Its client may have connected to another node by now, and published newer messages.
TEST(StoreTurns, APublishOfThePreviousIncarnationIsDropped_G4) {
  StoreRig rig({}, MakeLedStore);
  rig.Subscribe(rig.Claim("c", {.expiry_s = 100}), "t", QoS::k1);
  const net::ConnectionHandle orphan = rig.Claim("publisher", {});
  Store& store = Led(rig).node_store();
  store.RemoveNode({});
  store.BeginGeneration(1);
  Led(rig).chooser().OrphanAll();
  store.AddNode({}, {{}, Incarnation(2), 2});
  store.SetNodeUp({});
  Led(rig).Settle();

  mqtt::MessageView message;
  message.topic = "t";
  message.qos = QoS::k1;
  session::Origin origin;
  origin.connection = orphan;
  Led(rig).PublishUnmatched(message, origin);
  EXPECT_EQ(rig.queued(), 0);
  EXPECT_EQ(rig.Dropped(session::DropReason::kLeaderChanged), LedStore::kShards);
  Led(rig).PublishUnmatched(message, {});
  EXPECT_EQ(rig.queued(), 1);
}

TEST(StoreTurns, AMessageForManySessionsOfAShardIsOneEntry) {
  StoreRig rig({}, MakeLedStore);
  for (int i = 0; i < 50; ++i) {
    rig.Subscribe(rig.Claim("c" + std::to_string(i), {.expiry_s = 100}), "t", QoS::k1);
  }
  const std::size_t before = Led(rig).host().entries();
  rig.Publish("t", "m", QoS::k1);
  EXPECT_LE(Led(rig).host().entries() - before, LedStore::kShards);
  EXPECT_EQ(rig.queued(), 50);
}

TEST(StoreTurns, AcknowledgementsOfATurnAreOneEntry) {
  StoreRig rig({}, MakeLedStore);
  const auto client = rig.Claim("c", {.expiry_s = 100, .window = 100});
  rig.Subscribe(client, "t", QoS::k1);
  for (int i = 0; i < 40; ++i) rig.Publish("t", "m", QoS::k1);
  const auto delivered = rig.TakeDeliveries(client);
  ASSERT_EQ(delivered.size(), 40U);
  const std::size_t before = Led(rig).host().entries();
  for (const Delivered& each : delivered) rig.store().Finished(client, each.sequence);
  EXPECT_EQ(rig.queued(), 0);
  EXPECT_EQ(Led(rig).host().entries() - before, 1U);
}

TEST(StoreTurns, WhatAGroupRefusesIsProposedAgainInOrder) {
  StoreRig rig({}, MakeLedStore);
  const auto client = rig.Claim("c", {.expiry_s = 100, .window = 100});
  rig.Subscribe(client, "t", QoS::k1);
  Led(rig).host().Refuse(true);
  for (std::uint64_t number = 1; number <= 20; ++number) {
    rig.PublishAsked("t", std::to_string(number), QoS::k1, number);
    Led(rig).Settle();
  }
  EXPECT_TRUE(rig.published.empty());
  Led(rig).host().Refuse(false);
  const auto delivered = rig.TakeDeliveries(client);
  ASSERT_EQ(delivered.size(), 20U);
  for (std::size_t i = 0; i < 20; ++i) {
    EXPECT_EQ(delivered[i].payload, std::to_string(i + 1));
    EXPECT_EQ(rig.published[i], i + 1);
  }
}

TEST(StoreTurns, RequestsThatOvertakeTheirAnswersAreDoneInOrder_G3) {
  StoreRig rig({}, MakeLedStore);
  const auto client = rig.Claim("c", {.expiry_s = 100, .window = 100});
  const auto subscription = [](QoS qos) {
    session::Subscription asked;
    asked.text = asked.filter = "t";
    asked.options.qos = qos;
    return std::vector{asked};
  };
  // Nothing of this is applied before all of it is asked for.
  rig.store().Subscribe(client, subscription(QoS::k1));
  rig.store().Unsubscribe(client, {"t"});
  rig.store().Subscribe(client, subscription(QoS::k2));
  rig.PublishAsked("t", "m", QoS::k2, 1);
  const auto delivered = rig.TakeDeliveries(client);
  ASSERT_EQ(delivered.size(), 1U);
  EXPECT_EQ(delivered[0].qos, QoS::k2);
  EXPECT_EQ(rig.store_counters().subscriptions.Value(), 1);
  rig.store().Unsubscribe(client, {"t"});
  EXPECT_EQ(rig.store_counters().subscriptions.Value(), 0);
  rig.Publish("t", "m", QoS::k2);
  EXPECT_EQ(rig.Dropped(session::DropReason::kNoSubscriber), 1U);
}

TEST(StoreTurns, AConnectionThatEndsWhileItsClaimIsUnderWayLeavesNothing_G5) {
  StoreRig rig({}, MakeLedStore);
  session::ClaimRequest request;
  request.connection = ConnectionHandle(0, 100, 1);
  request.client_id = SharedText("c");
  request.expiry_s = 100;
  rig.store().Claim(std::move(request));
  session::EndRequest end;
  end.connection = ConnectionHandle(0, 100, 1);
  end.expiry_s = 0;
  rig.store().End(end);
  Led(rig).Settle();
  EXPECT_FALSE(rig.claimed(end.connection));
  EXPECT_TRUE(rig.ended(end.connection));
  EXPECT_EQ(rig.store_counters().sessions.Value(), 0);
  EXPECT_TRUE(rig.claimed(rig.Claim("c", {})));
}

TEST(StoreTurns, ARetainedMessageOfQos0IsSeenAtOnceAndNotOvertaken_G7) {
  StoreRig rig({}, MakeLedStore);
  mqtt::MessageView message;
  message.topic = "t";
  message.retain = true;
  const auto set = [&](std::string_view payload, QoS qos) {
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    message.qos = qos;
    rig.store().SetRetained(message, {}, {ConnectionHandle(0, 0, 1), 1});
  };
  set("older", QoS::k1);
  set("newer", QoS::k0);
  const auto seen = [&] { return rig.Retained("t"); };
  EXPECT_EQ(seen()["t"], "newer") << "before anything is applied";
  Led(rig).Settle();
  EXPECT_EQ(seen()["t"], "newer") << "after the older one is applied";
  set("newest", QoS::k1);
  EXPECT_EQ(seen()["t"], "newer");
  Led(rig).Settle();
  EXPECT_EQ(seen()["t"], "newest");
  // What was seen only is in the log before what came after it.
  EXPECT_EQ(CountEntriesAfterLimits(rig), 3U);
}

TEST(StoreTurns, ValuesOfQos0AreLoggedOnceASecondByTopic) {
  StoreRig rig({}, MakeLedStore);
  for (int i = 0; i < 100; ++i) rig.Publish("t", std::to_string(i), QoS::k0, true);
  EXPECT_EQ(CountEntriesAfterLimits(rig), 0U);
  rig.Pass(1000);
  EXPECT_EQ(CountEntriesAfterLimits(rig), 1U);
}

TEST(StoreTurns, AValueOfQos0ExpiresInTimeLoggedOrNot_MQTT_3_3_2_5) {
  StoreRig rig({}, MakeLedStore);
  rig.Publish(LedStore::MakeNameInShard("other", ShardOf("t", LedStore::kShards)), "x", QoS::k0,
              true);
  rig.Pass(500);
  rig.Publish("t", "x", QoS::k0, true, /*expiry_s=*/2);
  rig.Pass(500);
  EXPECT_EQ(CountEntriesAfterLimits(rig), 2U) << "logged, with one and a half seconds left";
  rig.Pass(1499);
  EXPECT_TRUE(rig.Retained().contains("t"));
  rig.Pass(1);
  EXPECT_FALSE(rig.Retained().contains("t"));
}

TEST(Placement, IsWhatItEverWas) {
  // Where something is stored follows from these: they must not change.
  EXPECT_EQ(ShardOf("", 16), 14U);
  EXPECT_EQ(ShardOf("a", 16), 8U);
  EXPECT_EQ(ShardOf("sensors/kitchen/temperature", 16), 15U);
  std::vector<int> counts(16);
  for (int i = 0; i < 16'000; ++i) ++counts[ShardOf("client-" + std::to_string(i), 16)];
  for (const int count : counts) EXPECT_NEAR(count, 1000, 150);
}

}  // namespace
}  // namespace tern::replica
