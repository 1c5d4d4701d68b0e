// Requests that take several shard loops, one of which is behind.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <span>
#include <string>
#include <vector>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using testing::ElementsAre;
using testing::IsEmpty;

// Each shard has its own loop.
struct SlowShardLoop : testing::Test {
  static constexpr std::uint32_t kShards = 4;
  static constexpr std::uint32_t kSlow = 3;

  // A client ID or a retained topic.
  static std::string NameInShard(std::string name, std::uint32_t shard) {
    while (replica::ShardOf(name, kShards) != shard) name += "x";
    return name;
  }
  static std::vector<std::string> TakePayloads(Peer& peer) {
    std::vector<std::string> payloads;
    for (const Received& received : peer.TakePublishes()) payloads.push_back(received.payload);
    return payloads;
  }
  Peer& Connect(const std::string& name, std::uint32_t shard, std::uint32_t expiry_s = 0) {
    return rig.Connect(NameInShard(name, shard), mqtt::Version::k5, false, expiry_s);
  }
  // In shard 1, with a will for the topic "t".
  Peer& SendConnectWithWill(std::uint32_t reactor) {
    const std::string id = NameInShard("p", 1);
    mqtt::Connect connect;
    connect.client_id = id;
    connect.will = mqtt::Will{"t", AsBytes("will"), QoS::k1, false, 0, {}};
    Peer& peer = rig.Open(mqtt::Version::k5, reactor);
    peer.Send(connect);
    return peer;
  }

  Rig rig{{.settings = {}, .reactors = 2, .workers = kShards, .shards = kShards}};
};

TEST_F(SlowShardLoop, TheWillAndTheNextConnectionWaitForTheLastMessage_G4) {
  Peer& slow = Connect("slow", kSlow, 100);
  Peer& fast = Connect("fast", 2, 100);
  for (Peer* const each : {&slow, &fast}) each->Subscribe("t", QoS::k1);
  Peer& publisher = SendConnectWithWill(0);
  rig.HoldShard(kSlow);
  publisher.Publish("t", "last");  // With QoS 1 the reactor itself would wait.
  publisher.Close();
  rig.Settle();
  EXPECT_EQ(rig.store().OfShard(1).store().router().held_ends(), 1U);
  Peer& next = SendConnectWithWill(1);
  EXPECT_FALSE(next.TakeConnack());
  EXPECT_THAT(TakePayloads(fast), ElementsAre("last"));

  // It has the same shard, and the publisher's slot on the reactor.
  Connect("other", 1).Close();
  Peer& other = Connect("other", 1, 100);
  rig.GoOn();
  EXPECT_TRUE(next.TakeConnack());
  other.Subscribe("t", QoS::k1);
  next.Publish("t", "next", QoS::k1);
  EXPECT_THAT(TakePayloads(slow), ElementsAre("last", "will", "next"));
  EXPECT_THAT(TakePayloads(other), ElementsAre("next"));
}

// A reactor posts to one loop after the other, and the first may be done before the second post.
TEST_F(SlowShardLoop, AFenceMayPassBeforeItsEndArrives_G6) {
  Peer& subscriber = Connect("s", 0);
  subscriber.Subscribe("t", QoS::k1);
  SendConnectWithWill(0);
  replica::Store& home = rig.store().OfShard(1).store();
  const EndRequest end{home.ConnectionOf(NameInShard("p", 1)), true, {}};
  rig.store().first().store().router().Submit(0, replica::request::End{end, 1});
  EXPECT_THAT(TakePayloads(subscriber), IsEmpty());
  home.router().Submit(1, replica::request::End{end, 1, /*fences=*/1});
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("will"));
  EXPECT_EQ(home.router().held_ends(), 0U);
}

TEST_F(SlowShardLoop, AWildcardSubscriptionGetsFloorsAndPagesFromEveryLoop_G7) {
  Peer& publisher = Connect("p", 0);
  std::vector<std::string> values;
  for (int number = 100; number < 200; ++number) {
    values.push_back(std::to_string(number));
    publisher.Publish("r/" + values.back(), values.back(), QoS::k1, true);
  }
  const auto subscribers = {&Connect("ephemeral", 1), &Connect("durable", 2, 100)};
  const mqtt::Subscription wanted{"r/#", QoS::k0, false, false, 0};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  rig.HoldShard(kSlow);
  for (Peer* const each : subscribers) {
    each->Send(subscribe);
    EXPECT_FALSE(each->NextType());
  }
  rig.GoOn();
  for (Peer* const each : subscribers) {
    EXPECT_THAT(each->TakeSuback(), ElementsAre(0));
    EXPECT_EQ(TakePayloads(*each), values);
  }
}

TEST_F(SlowShardLoop, DurableQos2IsRetainedFirstAndReachesEveryLoopOnce_G2_G7) {
  const std::string topic = NameInShard("t", kSlow);
  const auto subscribers = {&Connect("a", 0), &Connect("b", 2, 100), &Connect("c", kSlow, 100)};
  for (Peer* const each : subscribers) each->Subscribe(topic, QoS::k2);
  Peer& publisher = Connect("p", 1, 100);
  rig.HoldShard(kSlow);
  publisher.Publish(topic, "1", QoS::k2, true);
  publisher.Publish(topic, "2", QoS::k2);
  EXPECT_FALSE(publisher.TakeAck());
  for (Peer* const each : subscribers) EXPECT_THAT(TakePayloads(*each), IsEmpty());
  rig.GoOn();
  for (const int id : {1, 2}) EXPECT_EQ(publisher.TakeAck().value().packet_id, id);
  Connect("p", 1, 100).Publish(topic, "1", QoS::k2, true);  // Its packet ID is not released.
  for (Peer* const each : subscribers) EXPECT_THAT(TakePayloads(*each), ElementsAre("1", "2"));
  EXPECT_EQ(rig.store().CountUnanswered(), 0);
}

}  // namespace
}  // namespace tern::session
