// Clients of one node, while the node whose store leads dies at every step of what they asked for:
// they stay connected, lose nothing, and get nothing twice that must come once.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/forward/proxied_store.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using testing::ElementsAre;
using testing::IsEmpty;

// More entries than any of the things below takes.
constexpr std::size_t kSteps = 16;

class Failover : public testing::Test {
 protected:
  void NewRig() { rig_ = std::make_unique<StoreRig>(config::Mqtt{}, MakeProxiedStore); }
  StoreRig& rig() { return *rig_; }
  ProxiedStore& proxied() { return static_cast<ProxiedStore&>(rig_->tested()); }
  void FailOverAfter(std::size_t entries) {
    proxied().ApplyOnly(entries);
    proxied().FailOver();
    proxied().Settle();
  }
  ConnectionHandle Subscriber(const std::string& id, std::string_view filter, QoS qos) {
    const auto connection =
        rig().Claim(id, {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
    rig().Subscribe(connection, filter, qos);
    return connection;
  }
  void ReceiveQos2(ConnectionHandle connection, std::string_view topic) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>("m"), 1};
    message.qos = QoS::k2;
    rig().store().ReceiveQos2({connection, 0}, 7, message, {}, {connection, 1});
  }
  void ClaimWithWill(ConnectionHandle connection) {
    mqtt::MessageView message;
    message.topic = "will";
    message.qos = QoS::k2;
    session::ClaimRequest claim;
    claim.connection = connection;
    claim.client_id = SharedText("mortal");
    claim.clean_start = true;
    claim.will = session::Will{session::MessageRef(message), 0, {}};
    rig().store().Claim(std::move(claim));
  }
  static std::vector<std::string> Payloads(const std::vector<Delivered>& deliveries) {
    std::vector<std::string> payloads;
    for (const Delivered& each : deliveries) payloads.push_back(each.payload);
    return payloads;
  }

 private:
  std::unique_ptr<StoreRig> rig_;
};

TEST_F(Failover, AGrowingWindowKeepsItsSizeAndRepeatsNothing) {
  for (std::size_t entries = 0; entries < 3; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const auto client =
        rig().Claim("c", {.expiry_s = 100, .window = 2 | session::ClaimRequest::kWindowGrows});
    rig().Subscribe(client, "t", QoS::k1);
    for (int i = 0; i < 60; ++i) rig().Publish("t", std::to_string(i), QoS::k1);
    std::uint64_t finished = 0;
    const auto finish_window = [&] {
      const auto deliveries = rig().TakeDeliveries(client);
      for (const Delivered& each : deliveries) {
        EXPECT_EQ(each.sequence, ++finished);
        rig().store().Finished(client, each.sequence);
      }
      return deliveries.size();
    };
    for (const std::size_t size : {2, 2, 4, 8}) ASSERT_EQ(finish_window(), size);
    FailOverAfter(entries);
    EXPECT_THAT(finish_window(), testing::AnyOf(8U, 16U));
    EXPECT_EQ(rig().Drain(client).size(), 60 - finished);
  }
}

TEST_F(Failover, EveryPublishIsAnsweredAndDeliveredOnceAndInOrder_G1_G4) {
  for (std::size_t entries = 0; entries < kSteps; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const auto subscriber = Subscriber("c" + std::to_string(entries), "t/#", QoS::k1);
    for (std::uint64_t number = 1; number <= 8; ++number) {
      rig().PublishAsked("t/x", std::to_string(number), QoS::k1, number);
    }
    FailOverAfter(entries);
    EXPECT_FALSE(rig().taken_over(subscriber)) << "the client stays connected";
    EXPECT_THAT(rig().published, ElementsAre(1, 2, 3, 4, 5, 6, 7, 8));
    EXPECT_THAT(Payloads(rig().TakeDeliveries(subscriber)),
                ElementsAre("1", "2", "3", "4", "5", "6", "7", "8"));
  }
}

// A node that was declared down between two of its offices has forgotten what the others want.
TEST_F(Failover, TheOutboxWaitsForTheRoutesInEachOfficeAnew_G3) {
  NewRig();
  rig().End(Subscriber("reader", "t", QoS::k2));
  proxied().SetKnowsRoutes(false);
  ReceiveQos2(Subscriber("writer", "other", QoS::k2), "t");
  proxied().Settle();
  proxied().StepDown();
  proxied().BecomeLeader();
  proxied().Settle();
  ASSERT_TRUE(proxied().leads());
  EXPECT_EQ(rig().queued(), 0);
  proxied().SetKnowsRoutes(true);
  proxied().Settle();
  EXPECT_EQ(rig().queued(), 1);
}

TEST_F(Failover, WhatAConnectionHasHadDoesNotComeAgain_MQTT_4_4_0_1) {
  NewRig();
  const auto client = Subscriber("c", "t", QoS::k1);
  for (const char* payload : {"a", "b", "c"}) rig().Publish("t", payload, QoS::k1);
  const auto before = rig().TakeDeliveries(client);
  ASSERT_EQ(before.size(), 3U);
  // One is acknowledged, which the log does not know yet.
  rig().store().Finished(client, before[0].sequence);
  proxied().FailOver();
  EXPECT_THAT(rig().TakeDeliveries(client), IsEmpty());
  rig().Publish("t", "d", QoS::k1);
  EXPECT_THAT(Payloads(rig().TakeDeliveries(client)), ElementsAre("d"));
  EXPECT_EQ(rig().queued(), 3);
  // On another connection the two that were not acknowledged come again, as repeats.
  rig().End(client);
  const auto again = rig().Claim("c", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
  EXPECT_TRUE(rig().session_present(again));
  const auto repeated = rig().TakeDeliveries(again);
  EXPECT_THAT(Payloads(repeated), ElementsAre("b", "c", "d"));
  EXPECT_TRUE(std::ranges::all_of(repeated, &Delivered::duplicate));
}

TEST_F(Failover, Qos2IsDeliveredOnceWhoeverDies_G2) {
  for (std::size_t entries = 0; entries < kSteps; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const auto subscriber = Subscriber("c" + std::to_string(entries), "t", QoS::k2);
    const auto publisher = rig().Claim("publisher", {.expiry_s = mqtt::kSessionNeverExpires});
    ReceiveQos2(publisher, "t");
    FailOverAfter(entries);
    EXPECT_THAT(rig().published, ElementsAre(1));
    const auto delivered = rig().TakeDeliveries(subscriber);
    ASSERT_THAT(Payloads(delivered), ElementsAre("m"));
    // PUBREC, and the leader dies again before or after it is written down.
    rig().store().Received(subscriber, delivered[0].sequence);
    rig().store().ReleaseQos2(publisher, 7);
    FailOverAfter(entries % 4);
    const auto released = rig().TakeDeliveries(subscriber);
    ASSERT_FALSE(released.empty());
    EXPECT_TRUE(std::ranges::all_of(released, &Delivered::release));
    EXPECT_EQ(rig().released_reason, mqtt::Reason::kSuccess);
    rig().store().Finished(subscriber, delivered[0].sequence);
    EXPECT_EQ(rig().queued(), 0);
  }
}

// Members in all shards, so that the next leader would mostly pick another one; and somebody who
// subscribed the topic for himself, in the shard of some of them.
TEST_F(Failover, OneMemberOfAGroupGetsAQos2MessageWhoeverDies_G2) {
  for (const bool durable : {false, true}) {
    for (std::size_t entries = 0; entries < kSteps; ++entries) {
      SCOPED_TRACE(std::to_string(entries) + (durable ? " durable" : " ephemeral"));
      NewRig();
      std::vector<ConnectionHandle> members;
      for (int i = 0; i < 8; ++i) {
        members.push_back(Subscriber("m" + std::to_string(i), "$share/g/t", QoS::k2));
      }
      const auto alone = Subscriber("alone" + std::to_string(entries), "t", QoS::k2);
      if (durable) {
        ReceiveQos2(rig().Claim("publisher", {.expiry_s = mqtt::kSessionNeverExpires}), "t");
      } else {
        rig().PublishAsked("t", "m", QoS::k2, 1);
      }
      FailOverAfter(entries);
      EXPECT_THAT(rig().published, ElementsAre(1));
      std::vector<std::string> delivered;
      for (const ConnectionHandle member : members) {
        for (std::string& payload : Payloads(rig().TakeDeliveries(member))) {
          delivered.push_back(std::move(payload));
        }
      }
      EXPECT_THAT(delivered, ElementsAre("m"));
      EXPECT_THAT(Payloads(rig().TakeDeliveries(alone)), ElementsAre("m"));
    }
  }
}

TEST_F(Failover, ClaimsAndSubscriptionsAreAnsweredByTheNextLeader_G3_G5) {
  for (std::size_t entries = 0; entries < 6; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    const auto old = Subscriber("c", "old", QoS::k1);
    const auto other = rig().Claim("other", {.expiry_s = mqtt::kSessionNeverExpires});
    session::Subscription asked;
    asked.text = asked.filter = "new";
    asked.options.qos = QoS::k1;
    rig().store().Subscribe(other, {asked});
    session::ClaimRequest claim;
    claim.connection = net::ConnectionHandle(0, 99, 1);
    claim.client_id = SharedText("c");
    claim.expiry_s = mqtt::kSessionNeverExpires;
    claim.window = 10;
    rig().store().Claim(std::move(claim));
    FailOverAfter(entries);
    EXPECT_TRUE(rig().taken_over(old));
    EXPECT_FALSE(rig().claimed(net::ConnectionHandle(0, 99, 1))) << "two would own the session";
    rig().End(old);
    EXPECT_TRUE(rig().claimed(net::ConnectionHandle(0, 99, 1)));
    EXPECT_TRUE(rig().session_present(net::ConnectionHandle(0, 99, 1)));
    rig().Publish("new", "m", QoS::k1);
    EXPECT_THAT(Payloads(rig().TakeDeliveries(other)), ElementsAre("m"));
  }
}

// Most of the older connections' ends were not committed when the leader died.
TEST_F(Failover, TheNextConnectionInASlotEndsToo_G5) {
  constexpr std::uint32_t kSlots = 8;
  const auto in_slot = [](std::uint32_t slot, std::uint32_t generation) {
    return net::ConnectionHandle(0, 100 + slot, generation);
  };
  const auto claim = [this](ConnectionHandle connection, const std::string& id,
                            std::uint32_t expiry) {
    session::ClaimRequest request;
    request.connection = connection;
    request.client_id = SharedText(id);
    request.expiry_s = expiry;
    rig().store().Claim(std::move(request));
  };
  const auto name = [](std::uint32_t slot) { return "c" + std::to_string(slot); };
  NewRig();
  for (std::uint32_t slot = 0; slot < kSlots; ++slot) {
    claim(in_slot(slot, 1), "older-" + name(slot), mqtt::kSessionNeverExpires);
  }
  proxied().Settle();
  for (std::uint32_t slot = 0; slot < kSlots; ++slot) {
    session::EndRequest request;
    request.connection = in_slot(slot, 1);
    rig().store().End(request);
    claim(in_slot(slot, 2), name(slot), 0);  // costs no entry
  }
  FailOverAfter(1);
  for (std::uint32_t slot = 0; slot < kSlots; ++slot) {
    EXPECT_TRUE(rig().ended(in_slot(slot, 1)));
    rig().End(in_slot(slot, 2));
    EXPECT_TRUE(rig().claimed(rig().Claim(name(slot), {})));
  }
}

TEST_F(Failover, AWillFiresOnceAndOnlyForWhoDied_G6) {
  for (const bool clean : {false, true}) {
    for (std::size_t entries = 0; entries < 6; ++entries) {
      SCOPED_TRACE(entries);
      NewRig();
      const auto watcher = Subscriber("watcher", "will", QoS::k1);
      const auto mortal = rig().Claim("mortal", {.will = {{"will", 0}}});
      FailOverAfter(0);
      EXPECT_THAT(rig().TakeDeliveries(watcher), IsEmpty()) << "it is connected all the time";
      session::EndRequest request;
      request.connection = mortal;
      request.publish_will = !clean;
      rig().store().End(request);
      FailOverAfter(entries);
      EXPECT_TRUE(rig().ended(mortal));
      EXPECT_EQ(rig().TakeDeliveries(watcher).size(), clean ? 0U : 1U);
    }
  }
}

// The client gets no CONNACK and tries another node, which reaches the next leader first.
TEST_F(Failover, AClaimThatIsRepeatedBehindANewerOneFiresItsWillOnce_G6) {
  const ConnectionHandle older(0, 98, 1);
  const ConnectionHandle newer(0, 99, 1);
  NewRig();
  rig().End(Subscriber("watcher", "will", QoS::k2));
  ClaimWithWill(older);
  proxied().ApplyUnheard();
  // One proxy would keep the order of the claims, so the test repeats them itself.
  proxied().ForgetClients();
  proxied().StepDown();
  proxied().BecomeLeader();
  proxied().Settle();
  ClaimWithWill(newer);
  ClaimWithWill(older);
  for (std::uint32_t shard = 0; shard < ProxiedStore::kShards; ++shard) {
    proxied().leader(shard).FinishFailover();
  }
  EXPECT_EQ(rig().queued(), 0) << "no connection has ended";
  EXPECT_TRUE(rig().taken_over(older));
  EXPECT_FALSE(rig().taken_over(newer));
  rig().End(newer, /*publish_will=*/false);
  rig().End(older);
  EXPECT_EQ(rig().queued(), 1);
}

TEST_F(Failover, AClaimThatIsRepeatedWithItsEndFiresItsWillOnce_G6) {
  NewRig();
  rig().End(Subscriber("watcher", "will", QoS::k2));
  session::EndRequest end;
  end.connection = ConnectionHandle(0, 99, 1);
  end.publish_will = true;
  ClaimWithWill(end.connection);
  rig().store().End(end);
  proxied().ApplyUnheard();
  proxied().FailOver();
  EXPECT_EQ(rig().queued(), 1);
  EXPECT_TRUE(rig().ended(end.connection));
}

TEST_F(Failover, TheClientsOfADeadNodeAreGoneAndTheirWillsFire_G6) {
  NewRig();
  rig().End(Subscriber("watcher", "will", QoS::k1));
  const auto mortal = rig().Claim("mortal", {.will = {{"will", 0}}});
  const auto durable = Subscriber("durable", "t", QoS::k1);
  proxied().LoseClients();
  proxied().Settle();
  rig().Publish("t", "m", QoS::k1);
  const auto watcher =
      rig().Claim("watcher", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
  EXPECT_EQ(rig().TakeDeliveries(watcher).size(), 1U);
  const auto again =
      rig().Claim("durable", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100});
  EXPECT_TRUE(rig().session_present(again));
  EXPECT_THAT(Payloads(rig().TakeDeliveries(again)), ElementsAre("m"));
  EXPECT_FALSE(rig().ended(mortal));
  EXPECT_FALSE(rig().ended(durable));
}

// The older connection of a client and the one that was to take over from it, both on that node.
TEST_F(Failover, WhoWaitedOnADeadNodeDoesNotComeNext_G5_G6) {
  NewRig();
  const auto watcher = Subscriber("watcher", "will", QoS::k1);
  rig().Claim("c", {.expiry_s = 10, .will = {{"will", 0}}});
  rig().Claim("c", {.expiry_s = 10, .will = {{"will", 0}}});
  rig().Drain(watcher);
  proxied().LoseClients();
  proxied().Settle();
  rig().Pass(11'000);
  const auto again = rig().Claim("c", {.expiry_s = 10});
  EXPECT_TRUE(rig().claimed(again));
  EXPECT_FALSE(rig().session_present(again)) << "nobody has been connected for eleven seconds";
  EXPECT_THAT(
      rig().Drain(rig().Claim("watcher", {.expiry_s = mqtt::kSessionNeverExpires, .window = 100})),
      ElementsAre("will"));
}

TEST_F(Failover, ARetainedValueThatWasAcknowledgedIsSeen_G7) {
  for (std::size_t entries = 0; entries < 4; ++entries) {
    SCOPED_TRACE(entries);
    NewRig();
    rig().Publish("t", "old", QoS::k1, true);
    mqtt::MessageView message;
    message.topic = "t";
    message.payload = {reinterpret_cast<const std::uint8_t*>("new"), 3};
    message.qos = QoS::k1;
    message.retain = true;
    rig().store().SetRetained(message, {}, {net::ConnectionHandle(0, 0, 1), 5});
    FailOverAfter(entries);
    EXPECT_EQ(rig().Retained()["t"], "new");
  }
}

}  // namespace
}  // namespace tern::replica
