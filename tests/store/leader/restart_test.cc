// What the store says it has, it has after a crash: the process dies at every step of what it was
// doing, only what is committed is left, and another life of the node goes on with it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

// More entries than any of the things below takes.
constexpr std::size_t kSteps = 16;

class Restart : public testing::Test {
 protected:
  // Clients of these names are in several shards.
  static std::string Name(std::size_t i) { return "client" + std::to_string(i % 5); }

  LedStore& led() { return static_cast<LedStore&>(rig_->tested()); }
  StoreRig& rig() { return *rig_; }
  void NewRig() { rig_ = std::make_unique<StoreRig>(config::Mqtt{}, MakeLedStore); }
  // Applies so many entries of what is under way, then the process dies.
  void CrashAfter(std::size_t entries) {
    led().ApplyOnly(entries);
    led().Restart();
  }

  ConnectionHandle Subscriber(const std::string& id, std::string_view filter, QoS qos,
                              std::uint32_t window = 100) {
    const auto connection =
        rig().Claim(id, {.expiry_s = mqtt::kSessionNeverExpires, .window = window});
    rig().Subscribe(connection, filter, qos);
    return connection;
  }
  std::vector<std::string> DrainAgain(const std::string& id) {
    const auto connection =
        rig().Claim(id, {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
    EXPECT_TRUE(rig().session_present(connection));
    auto drained = rig().Drain(connection);
    rig().End(connection);
    return drained;
  }
  void ReceiveQos2(ConnectionHandle connection, std::string_view topic, bool retain) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>("m"), 1};
    message.qos = QoS::k2;
    message.retain = retain;
    rig().store().ReceiveQos2({connection, 0}, 7, message, {}, {connection, 1});
  }

 private:
  std::unique_ptr<StoreRig> rig_;
};

TEST_F(Restart, WhatWasAcknowledgedIsThereInOrder_G1_G4) {
  for (std::size_t entries = 0; entries < kSteps; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const std::string id = Name(entries);
    rig().End(Subscriber(id, "t/#", QoS::k1));
    for (std::uint64_t number = 1; number <= 8; ++number) {
      rig().PublishAsked("t/" + std::to_string(number % 2), std::to_string(number), QoS::k1,
                         number);
    }
    CrashAfter(entries);
    const std::vector<std::uint64_t> answered = rig().published;
    EXPECT_EQ(answered.size(), std::min<std::size_t>(entries, 8));
    std::vector<std::string> there = DrainAgain(id);
    ASSERT_GE(there.size(), answered.size());
    for (std::size_t i = 0; i < there.size(); ++i) EXPECT_EQ(there[i], std::to_string(i + 1));
  }
}

TEST_F(Restart, Qos2OfADurablePublisherIsDeliveredOnce_G2) {
  for (const bool retain : {false, true}) {
    for (std::size_t entries = 0; entries < kSteps; ++entries) {
      SCOPED_TRACE(entries);
      NewRig();
      const std::string id = Name(entries);
      rig().End(Subscriber(id, "t", QoS::k2));
      auto publisher = rig().Claim("publisher", {.expiry_s = mqtt::kSessionNeverExpires});
      ReceiveQos2(publisher, "t", retain);
      CrashAfter(entries);
      // It has no answer, or it lost it: it sends the message again.
      publisher = rig().Claim("publisher", {.expiry_s = mqtt::kSessionNeverExpires});
      ReceiveQos2(publisher, "t", retain);
      EXPECT_EQ(DrainAgain(id), std::vector<std::string>{"m"});
      EXPECT_EQ(rig().Retained().size(), retain ? 1U : 0U);
      rig().store().ReleaseQos2(publisher, 7);
      EXPECT_EQ(DrainAgain(id), std::vector<std::string>{});
      EXPECT_EQ(rig().released_reason, mqtt::Reason::kSuccess);
    }
  }
}

TEST_F(Restart, AWillFiresOnceWhateverIsLost_G6) {
  for (std::size_t entries = 0; entries < kSteps; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const std::string id = Name(entries);
    rig().End(Subscriber(id, "will", QoS::k1));
    const auto client = rig().Claim("mortal", {.will = {{"will", 0}}});
    session::EndRequest request;
    request.connection = client;
    request.publish_will = true;
    rig().store().End(request);
    CrashAfter(entries);
    EXPECT_EQ(DrainAgain(id), std::vector<std::string>{"will"});
  }
}

TEST_F(Restart, AWillIsNotPublishedAfterACleanEndThatWasAnswered_G6) {
  NewRig();
  const auto watcher = Subscriber("watcher", "will", QoS::k1);
  const auto client = rig().Claim("mortal", {.will = {{"will", 0}}});
  rig().End(client, false);
  ASSERT_TRUE(rig().ended(client));
  rig().End(watcher);
  led().Restart();
  EXPECT_EQ(DrainAgain("watcher"), std::vector<std::string>{});
}

TEST_F(Restart, WhatMayHaveBeenSentComesAgainWithDupAndItsNumber_MQTT_4_4_0_1) {
  NewRig();
  const auto before = Subscriber("c", "t", QoS::k1, 2);
  for (int i = 0; i < 8; ++i) rig().Publish("t", std::to_string(i), QoS::k1);
  EXPECT_EQ(rig().TakeDeliveries(before).size(), 2U);
  led().Restart();
  const auto after = rig().Claim("c", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
  const auto delivered = rig().TakeDeliveries(after);
  ASSERT_EQ(delivered.size(), 8U);
  for (std::size_t i = 0; i < delivered.size(); ++i) {
    EXPECT_EQ(delivered[i].sequence, i + 1);
    // Nobody knows more than that twice the window can have been sent.
    EXPECT_EQ(delivered[i].duplicate, i < 4);
  }
}

TEST_F(Restart, AllOfAGrownWindowComesAgainWithDup) {
  NewRig();
  const auto before = Subscriber("c", "t", QoS::k1, 2 | session::ClaimRequest::kWindowGrows);
  for (int i = 0; i < 60; ++i) rig().Publish("t", std::to_string(i), QoS::k1);
  for (int round = 0; round < 4; ++round) {
    for (const auto& each : rig().TakeDeliveries(before))
      rig().store().Finished(before, each.sequence);
  }
  const auto sent = rig().TakeDeliveries(before);
  ASSERT_EQ(sent.size(), 16U);
  led().Restart();
  const auto after = rig().Claim("c", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
  const auto delivered = rig().TakeDeliveries(after);
  ASSERT_EQ(delivered.size(), 44U);
  EXPECT_EQ(delivered.front().sequence, sent.front().sequence);
  for (std::size_t i = 0; i < delivered.size(); ++i) EXPECT_EQ(delivered[i].duplicate, i < 32);
}

TEST_F(Restart, APubrecThatWasAnsweredIsNotForgotten_G2) {
  NewRig();
  const auto before = Subscriber("c", "t", QoS::k2);
  rig().Publish("t", "m", QoS::k2);
  const auto delivered = rig().TakeDeliveries(before);
  ASSERT_EQ(delivered.size(), 1U);
  rig().store().Received(before, delivered[0].sequence);
  ASSERT_TRUE(rig().TakeDeliveries(before).at(0).release);
  led().Restart();
  const auto after = rig().Claim("c", {.expiry_s = mqtt::kSessionNeverExpires});
  const auto again = rig().TakeDeliveries(after);
  ASSERT_EQ(again.size(), 1U);
  EXPECT_TRUE(again[0].release);
  EXPECT_EQ(again[0].sequence, delivered[0].sequence);
}

TEST_F(Restart, SubscriptionsRetainedMessagesAndCountsAreThere) {
  NewRig();
  rig().End(Subscriber("a", "$share/g/t", QoS::k1));
  rig().End(Subscriber("b", "t", QoS::k1));
  rig().Publish("r/1", "one", QoS::k1, true);
  rig().Publish("r/0", "zero", QoS::k0, true);
  rig().Publish("t", "m", QoS::k1);
  led().node_store().BeginStop();
  led().Settle();
  led().Restart();
  EXPECT_EQ(rig().store_counters().sessions.Value(), 2);
  EXPECT_EQ(rig().store_counters().subscriptions.Value(), 2);
  EXPECT_EQ(rig().queued(), 2);
  EXPECT_EQ(rig().Retained(),
            (std::map<std::string, std::string>{{"r/1", "one"}, {"r/0", "zero"}}));
  rig().Publish("t", "n", QoS::k1);
  EXPECT_EQ(DrainAgain("a"), (std::vector<std::string>{"m", "n"}));
  EXPECT_EQ(DrainAgain("b"), (std::vector<std::string>{"m", "n"}));
}

// G9: values of QoS 0 wait to be logged, but not without bound: their entry is a second copy of
// them.
TEST_F(Restart, ManyBytesOfQos0AreLoggedAtOnce) {
  NewRig();
  const std::string large(400'000, 'x');
  for (const char* topic : {"r/0", "r/1", "r/2"}) {
    rig().Publish(topic, large, QoS::k0, true);
    led().Settle();
  }
  led().Restart();
  EXPECT_EQ(rig().Retained().size(), 3u);
}

// G7: what is applied late does not take the place of what readers see already.
TEST_F(Restart, AValueThatIsSeenStaysWhenAnOlderOneIsApplied) {
  NewRig();
  rig().Publish("r", std::string(1'100'000, 'x'), QoS::k0, true);
  led().ApplyOnly(0);
  rig().Publish("r", "newer", QoS::k0, true);
  led().Settle();
  EXPECT_EQ(rig().Retained(), (std::map<std::string, std::string>{{"r", "newer"}}));
}

TEST_F(Restart, TimeThatPassedIsKeptToTheMinute) {
  NewRig();
  rig().End(rig().Claim("c", {.expiry_s = 300}));
  // Nothing else happens, and still the log hears of the time.
  for (int i = 0; i < 24; ++i) rig().Pass(10'000);
  led().Restart();
  rig().Pass(50'000);
  EXPECT_EQ(rig().store_counters().sessions.Value(), 1);
  rig().Pass(70'000);
  EXPECT_EQ(rig().store_counters().sessions.Value(), 0);
}

TEST_F(Restart, ADistantExpiryIsLoggedEveryHour) {
  constexpr std::int64_t kMinuteMs = 60'000;
  NewRig();
  rig().End(rig().Claim("c", {.expiry_s = 7 * 86'400}));
  const Shard& shard = led().view().shard(ShardOf("c", LedStore::kShards));
  const std::uint64_t before_ms = shard.now_ms();
  for (int i = 0; i < 59; ++i) rig().Pass(kMinuteMs);
  EXPECT_EQ(shard.now_ms(), before_ms);
  for (int i = 0; i < 2; ++i) rig().Pass(kMinuteMs);
  EXPECT_EQ(shard.now_ms(), before_ms + 60 * kMinuteMs);
}

}  // namespace
}  // namespace tern::replica
