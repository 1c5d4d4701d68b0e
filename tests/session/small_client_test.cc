// Subscribers that are slow or strict, and the order in which they see a device's state.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "broker/mqtt/control_characters.h"
#include "broker/store/retained/recent_writes.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

TEST(ControlCharacters, AreFoundAtEveryPosition) {
  for (std::size_t at = 0; at < 18; ++at) {
    for (const char* bad : {"\x01", "\t", "\x1F", "\x7F", "\xC2\x80", "\xC2\x9F", "\xEF\xB7\x90",
                            "\xEF\xB7\xAF", "\xEF\xBF\xBE", "\xF4\x8F\xBF\xBF"}) {
      EXPECT_TRUE(mqtt::HasControlCharacter(std::string(17, 'a').insert(at, bad))) << bad;
    }
    for (const char* good :
         {" ", "~", "\xC2\xA0", "\xEF\xB7\xB0", "\xEF\xBF\xBD", "\xF0\x9F\x98\x80"}) {
      EXPECT_FALSE(mqtt::HasControlCharacter(std::string(17, 'a').insert(at, good))) << good;
    }
  }
}

TEST(ControlCharacters, ReachSubscribersUnlessTheyAreRejected) {
  for (const bool rejects : {false, true}) {
    config::Mqtt settings;
    settings.reject_control_characters = rejects;
    Rig rig({.settings = settings});
    Peer& subscriber = rig.Connect("s");
    subscriber.Subscribe("#", mqtt::QoS::k0);
    rig.Connect("topic").Publish("a\tb", "x");
    mqtt::Publish publish;
    publish.topic = "t";
    publish.properties.content_type = "text\n";
    rig.Connect("property").Send(publish);
    mqtt::Connect connect;
    connect.client_id = "will";
    connect.will.emplace();
    connect.will->topic = "a\tb";
    Peer& device = rig.Open();
    device.Send(connect);
    device.Close();
    EXPECT_EQ(subscriber.TakePublishes().size(), rejects ? 0U : 3U);
  }
}

TEST(ControlCharacters, EarlierPublishesAreAcknowledgedBeforeTheConnectionCloses) {
  for (const mqtt::Version version : {mqtt::Version::k311, mqtt::Version::k5}) {
    config::Mqtt settings;
    settings.reject_control_characters = true;
    Rig rig({.settings = settings});
    Peer& subscriber = rig.Connect("s", mqtt::Version::k5, true, 100);
    subscriber.Subscribe("#", mqtt::QoS::k1);
    Peer& device = rig.Connect("device", version);
    rig.HoldStore();
    for (const char* topic : {"before", "a\tb", "after"}) device.Publish(topic, "x", mqtt::QoS::k1);
    rig.ReleaseStore();
    EXPECT_TRUE(device.TakeAck());
    EXPECT_FALSE(device.NextType());
    rig.Pass(std::chrono::seconds(2));
    EXPECT_TRUE(device.closed());
    EXPECT_EQ(subscriber.TakePublishes().size(), 1U);
  }
}

TEST(ControlCharacters, AnEarlierQos2PublishIsCompletedBeforeTheConnectionCloses) {
  config::Mqtt settings;
  settings.reject_control_characters = true;
  Rig rig({.settings = settings});
  Peer& device = rig.Connect("device", mqtt::Version::k311);
  device.Publish("before", "x", mqtt::QoS::k2);
  const std::optional<mqtt::Ack> received = device.TakeAck();
  ASSERT_TRUE(received);
  device.Publish("a\tb", "x", mqtt::QoS::k2);
  ASSERT_FALSE(device.closed());
  device.Ack(mqtt::PacketType::kPubrel, received->packet_id);
  EXPECT_TRUE(device.TakeAck());
  rig.Pass(std::chrono::seconds(2));
  EXPECT_TRUE(device.closed());
}

TEST(Qos0Burst, WaitsWithinTheQueueLimitsHoweverSlowTheSubscriberIs) {
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    config::Mqtt settings;
    settings.max_queued_messages = 150;
    Rig rig({.settings = settings});
    Peer& host = rig.Connect("host", mqtt::Version::k5, true, expiry_s);
    host.Subscribe("t", mqtt::QoS::k0);
    host.StopReading();
    Peer& edge = rig.Connect("edge");
    for (int i = 0; i < 100; ++i) edge.Publish("t", std::to_string(i) + std::string(40'000, ' '));
    rig.Pass(std::chrono::seconds(12));
    for (int i = 100; i < 300; ++i) edge.Publish("t", std::to_string(i));
    host.GoOnReading();
    int next = 0;
    for (const Received& each : host.TakePublishes()) EXPECT_EQ(std::stoi(each.payload), next++);
    EXPECT_GE(next, 150);
    EXPECT_LE(next, 250);
    EXPECT_EQ(rig.Dropped(DropReason::kSlowSubscriber), 300U - next);
  }
}

TEST(StuckSession, GetsOneMessageAtATimeForAWhile) {
  Rig rig;
  const auto connect = [&rig]() -> Peer& {
    return rig.Connect("s", mqtt::Version::k5, false, 100);
  };
  connect().Subscribe("t", mqtt::QoS::k1);
  Peer& publisher = rig.Connect("p");
  for (int i = 0; i < 5; ++i) publisher.Publish("t", "x", mqtt::QoS::k1);
  EXPECT_EQ(connect().TakePublishes().size(), 5U);
  Peer& third = connect();
  EXPECT_EQ(third.TakePublishes().size(), 1U);
  rig.Pass(std::chrono::seconds(4));
  EXPECT_EQ(third.TakePublishes().size(), 4U);
}

TEST(OldWill, DelaysConnackUntilEveryShardHasIt_G6) {
  Rig rig({.settings = {}, .workers = 4});
  std::string id = "s";
  while (replica::ShardOf(id, 4) == replica::ShardOf("device", 4)) id += 's';
  Peer& subscriber = rig.Connect(id, mqtt::Version::k5, true, 100);
  subscriber.Subscribe("status", mqtt::QoS::k1);
  mqtt::Connect connect;
  connect.client_id = "device";
  connect.will.emplace();
  connect.will->topic = "status";
  connect.will->qos = mqtt::QoS::k1;
  rig.Connect(connect);
  rig.HoldShard(replica::ShardOf(id, 4));
  Peer& device = rig.Open();
  device.Send(connect);
  device.Publish("status", "online");
  EXPECT_FALSE(device.NextType());
  rig.GoOn();
  const std::vector<Received> got = subscriber.TakePublishes();
  ASSERT_EQ(got.size(), 2U);
  EXPECT_EQ(got.back().payload, "online");
}

TEST(RecentWrites, OlderLiveValuesPrecedeTheRetainedOneOnASingleNode_G7) {
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    Rig rig({.settings = {}, .reactors = 2});
    Peer& subscriber = rig.Connect("s", mqtt::Version::k5, true, expiry_s);
    Peer& device = rig.Connect("device", mqtt::Version::k5, true, 0, 1);
    device.Publish("t", "1", mqtt::QoS::k1, true);
    // The store reads the floor, takes two writes, and gets to the replay before their live copies.
    rig.HoldStore();
    const mqtt::Subscription wanted{"t", mqtt::QoS::k1, false, false, 0};
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 1;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    subscriber.Send(subscribe);
    rig.Hold(0);
    rig.ReleaseStore();
    rig.HoldStore();
    for (const char* value : {"2", "3"}) device.Publish("t", value, mqtt::QoS::k1, true);
    rig.Hold(1);
    rig.ReleaseStore();
    rig.GoOn();
    rig.Pass(std::chrono::seconds(1));
    EXPECT_EQ(subscriber.TakeSuback().size(), 1U);
    const std::vector<Received> got = subscriber.TakePublishes();
    ASSERT_FALSE(got.empty());
    EXPECT_TRUE(std::ranges::is_sorted(got, {}, &Received::payload)) << expiry_s;
    EXPECT_EQ(got.back().payload, "3");
  }
}

TEST(RecentWrites, AValueWaitsOnlyForAnOlderOneThatNoFloorCovers_G7) {
  mqtt::MessageView view;
  view.topic = "t";
  const std::vector<MessageRef> page{MessageRef(view)};
  replica::RecentWrites writes;
  writes.NoteWrite("t", {1}, 1);
  writes.NoteReader(2);
  writes.NoteWrite("other", {2}, 3);
  writes.NoteWrite("t", {3}, 4);
  EXPECT_LT(writes.GetSettledMs(page, {}), 4);
  writes.NoteWrite("t", {}, 5);
  constexpr std::int64_t kWaitMs = replica::RecentWrites::kLiveCopyMs;
  EXPECT_EQ(writes.GetSettledMs(page, {}), 4 + kWaitMs);
  EXPECT_EQ(writes.GetSettledMs(page, {RetainedVersion{2}}), 4 + kWaitMs);
  EXPECT_LT(writes.GetSettledMs(page, {RetainedVersion{3}}), 4);
  writes.NoteWrite("t", {4}, 6);
  EXPECT_EQ(writes.GetSettledMs(page, {RetainedVersion{4}}), 5 + kWaitMs);
}

TEST(RecentWrites, ABusyTopicsValueIsReplayedAtOnce) {
  for (const mqtt::QoS qos : {mqtt::QoS::k0, mqtt::QoS::k1}) {
    Rig rig;
    Peer& device = rig.Connect("device");
    for (const std::uint32_t expiry_s : {0U, 100U, 0U}) {
      for (const char* filter : {"t", "#"}) {
        for (const char* value : {"1", "2"}) device.Publish("t", value, qos, true);
        Peer& subscriber = rig.Connect("s", mqtt::Version::k5, true, expiry_s);
        subscriber.Subscribe(filter, mqtt::QoS::k1);
        EXPECT_EQ(subscriber.TakePublishes().size(), 1U) << expiry_s << filter;
      }
    }
  }
}

}  // namespace
}  // namespace tern::session
