// Deliveries to ephemeral and durable sessions: windows, order, repeats, expiry, limits.

#include <gtest/gtest.h>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;
using std::chrono::seconds;

TEST(Delivery, ReachesASubscriberOnAnotherReactor) {
  Rig rig({.settings = {}, .reactors = 2});
  Peer& subscriber = rig.Connect("s", Version::k5, true, 0, 1);
  Peer& publisher = rig.Connect("p", Version::k311, true, 0, 0);
  subscriber.Subscribe("a/+", QoS::k1);
  publisher.Publish("a/b", "x", QoS::k1);
  const auto ack = publisher.TakeAck();
  ASSERT_TRUE(ack.has_value());
  const auto received = subscriber.TakePublishes();
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received[0].payload, "x");
  EXPECT_EQ(received[0].qos, QoS::k1);
}

TEST(Delivery, ARepeatedTopicReachesEachNewSubscription) {
  Rig rig({.settings = {}, .reactors = 2});
  Peer& publisher = rig.Connect("p");
  for (const char* const filter : {"a/b", "a/+", "$share/g/a/b"}) {
    Peer& subscriber = rig.Connect(filter, Version::k5, true, 0, 1);
    publisher.Publish("a/b", "before", QoS::k1);
    subscriber.Subscribe(filter, QoS::k1);
    publisher.Publish("a/b", "after", QoS::k1);
    publisher.Publish("b/b", "elsewhere", QoS::k1);
    const auto received = subscriber.TakePublishes();
    ASSERT_EQ(received.size(), 1U) << filter;
    EXPECT_EQ(received[0].payload, "after");
  }
}

TEST(Delivery, KeepsToTheReceiveMaximum_MQTT_3_3_4_7) {
  Rig rig;
  mqtt::Connect connect;
  connect.client_id = "s";
  connect.properties.receive_maximum = 3;
  Peer& subscriber = rig.Connect(connect);
  subscriber.Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p");
  for (int i = 0; i < 10; ++i) publisher.Publish("t", std::to_string(i), QoS::k1);
  std::vector<std::string> order;
  for (;;) {
    const auto received = subscriber.TakePublishes();
    if (received.empty()) break;
    EXPECT_LE(received.size(), 3u);
    for (const auto& publish : received) order.push_back(publish.payload);
    subscriber.Acknowledge(received);
  }
  EXPECT_EQ(order, (std::vector<std::string>{"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"}));
}

TEST(Delivery, OverlappingFiltersGiveOneCopyWithAllIdentifiers_MQTT_3_3_4_4) {
  Rig rig;
  Peer& subscriber = rig.Connect("s");
  subscriber.Subscribe("a/#", QoS::k0, 7);
  subscriber.Subscribe("a/+", QoS::k2, 9);
  subscriber.Subscribe("a/b", QoS::k1);
  Peer& publisher = rig.Connect("p");
  publisher.Publish("a/b", "x", QoS::k1);
  const auto received = subscriber.TakePublishes();
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received[0].qos, QoS::k1);
  EXPECT_EQ(received[0].subscription_ids, (std::vector<std::uint32_t>{7, 9}));
}

TEST(DurableDelivery, SendsAgainWithDupWhatWasSent_MQTT_4_4_0_1) {
  Rig rig;
  Peer& first = rig.Connect("s", Version::k5, false, 100);
  first.Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p");
  publisher.Publish("t", "sent", QoS::k1);
  const auto before = first.TakePublishes();
  ASSERT_EQ(before.size(), 1u);
  first.Close();
  publisher.Publish("t", "queued", QoS::k1);

  Peer& second = rig.Connect("s", Version::k5, false, 100);
  EXPECT_TRUE(rig.session_present());
  const auto after = second.TakePublishes();
  ASSERT_EQ(after.size(), 2u);
  EXPECT_EQ(after[0].payload, "sent");
  EXPECT_TRUE(after[0].dup);
  EXPECT_EQ(after[0].packet_id, before[0].packet_id);
  EXPECT_EQ(after[1].payload, "queued");
  EXPECT_FALSE(after[1].dup);
}

TEST(DurableDelivery, ExpiresWhatWaitsTooLong_MQTT_3_3_2_5) {
  Rig rig;
  Peer& first = rig.Connect("s", Version::k5, false, 100);
  first.Subscribe("t", QoS::k1);
  first.Close();
  Peer& publisher = rig.Connect("p");
  mqtt::Publish publish;
  publish.topic = "t";
  publish.qos = QoS::k1;
  publish.packet_id = 1;
  publish.properties.message_expiry_s = 10;
  publisher.Send(publish);
  publish.packet_id = 2;
  publish.properties.message_expiry_s = 60;
  publisher.Send(publish);
  rig.Pass(seconds(30));
  Peer& second = rig.Connect("s", Version::k5, false, 100);
  const auto received = second.TakePublishes();
  ASSERT_EQ(received.size(), 1u);
  EXPECT_EQ(received[0].expiry_s, 30u);
  EXPECT_EQ(rig.Dropped(DropReason::kExpired), 1u);
}

TEST(Delivery, ExpiredMessagesMakeRoomInAFullQueue_MQTT_3_3_2_5) {
  for (const auto policy : {config::QueueFull::kRejectNewest, config::QueueFull::kDropOldest}) {
    config::Mqtt settings;
    settings.queue_full = policy;
    settings.max_queued_messages = 3;
    Rig rig({.settings = settings});
    mqtt::Connect connect;
    connect.client_id = "s";
    connect.properties.receive_maximum = 1;
    Peer& subscriber = rig.Connect(connect);
    subscriber.Subscribe("t", QoS::k1);
    Peer& publisher = rig.Connect("p");
    for (const char* payload : {"sent", "live"}) publisher.Publish("t", payload, QoS::k1);
    mqtt::Publish brief;
    brief.topic = "t";
    brief.qos = QoS::k1;
    brief.properties.message_expiry_s = 2;
    for (brief.packet_id = 100; brief.packet_id < 102; ++brief.packet_id) publisher.Send(brief);
    rig.Pass(seconds(3));
    publisher.Publish("t", "new", QoS::k1);
    EXPECT_EQ(rig.Dropped(DropReason::kExpired), 2u);
    EXPECT_EQ(rig.Dropped(DropReason::kQueueFull), 0u);
    for (const char* payload : {"sent", "live", "new"}) {
      const auto received = subscriber.TakePublishes();
      ASSERT_EQ(received.size(), 1u);
      EXPECT_EQ(received[0].payload, payload);
      subscriber.Acknowledge(received);
    }
  }
}

TEST(DurableDelivery, CountsEveryMessageThatMadeRoomForALargeOne_G9) {
  config::Mqtt settings;
  settings.queue_full = config::QueueFull::kDropOldest;
  settings.max_queued_bytes = 4096;
  Rig rig({.settings = settings});
  Peer& first = rig.Connect("s", Version::k5, false, 100);
  first.Subscribe("t", QoS::k1);
  first.Close();
  Peer& publisher = rig.Connect("p");
  for (int i = 0; i < 4; ++i) publisher.Publish("t", std::string(500, 'x'), QoS::k1);
  publisher.Publish("t", std::string(3500, 'y'), QoS::k1);
  EXPECT_EQ(rig.Dropped(DropReason::kQueueFull), 4u);
  EXPECT_EQ(rig.store().shared().Sum(&replica::StoreCounters::queued), 1);
}

TEST(DurableDelivery, SessionEndsAfterItsExpiry_MQTT_4_1_0_2) {
  Rig rig;
  rig.Connect("s", Version::k5, false, 60).Close();
  rig.Pass(seconds(59));
  rig.Connect("s", Version::k5, false, 60).Close();
  EXPECT_TRUE(rig.session_present());
  rig.Pass(seconds(61));
  rig.Connect("s", Version::k5, false, 60);
  EXPECT_FALSE(rig.session_present());
}

TEST(Takeover, TheOlderConnectionIsTold_MQTT_3_1_4_3_G5) {
  Rig rig({.settings = {}, .reactors = 2});
  Peer& older = rig.Connect("x", Version::k5, true, 0, 0);
  rig.Connect("x", Version::k5, true, 0, 1);
  EXPECT_EQ(older.TakeDisconnect(), mqtt::Reason::kSessionTakenOver);
  EXPECT_TRUE(older.closed());
}

}  // namespace
}  // namespace tern::session
