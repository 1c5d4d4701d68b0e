// Limits of one client at their edges, in exact bytes, pieces and milliseconds of virtual time
// (G9).

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "broker/mqtt/encoder.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using std::chrono::milliseconds;
using std::chrono::seconds;

std::uint8_t SubscribeCode(Peer& peer, std::string_view filter) {
  const mqtt::Subscription wanted{filter, QoS::k1, false, false, 0};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  peer.Send(subscribe);
  const auto codes = peer.TakeSuback();
  return codes.size() == 1 ? codes[0] : 0xFF;
}

// A PUBLISH of QoS 0 that takes exactly so many bytes on the wire.
std::string PublishOf(std::size_t bytes) {
  std::vector<std::uint8_t> out;
  mqtt::Publish publish;
  publish.topic = "t";
  std::vector<std::uint8_t> payload;
  for (payload.resize(bytes); out.size() != bytes; payload.pop_back()) {
    out.clear();
    publish.payload = payload;
    EXPECT_TRUE(mqtt::Append(&out, publish, Version::k5));
  }
  return {out.begin(), out.end()};
}

TEST(Limits, PacketOfTheMaximumSizePassesAndOneByteMoreEndsTheConnection_MQTT_3_1_2_24) {
  config::Mqtt settings;
  settings.max_packet_size = 2000;
  Rig rig({.settings = settings});
  Peer& peer = rig.Connect("p");
  peer.SendBytes(PublishOf(2000));
  EXPECT_FALSE(peer.closed());
  peer.SendBytes(PublishOf(2001));
  EXPECT_EQ(peer.TakeDisconnect(), Reason::kPacketTooLarge);
  EXPECT_TRUE(peer.closed());
}

TEST(Limits, AMessageOfTheClientsMaximumReachesItAndOneByteMoreDoesNot_MQTT_3_1_2_25) {
  Rig rig;
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    mqtt::Connect connect;
    connect.client_id = "s";
    connect.properties.session_expiry_s = expiry_s;
    connect.properties.maximum_packet_size = 100;
    Peer& subscriber = rig.Connect(connect);
    subscriber.Subscribe("t", QoS::k0);
    Peer& publisher = rig.Connect("p");
    publisher.SendBytes(PublishOf(101));
    publisher.SendBytes(PublishOf(100));
    EXPECT_EQ(subscriber.TakePublishes().size(), 1u);
  }
  EXPECT_EQ(rig.Dropped(DropReason::kTooLarge), 2u);
}

TEST(Limits, SubscriptionsOfOneSession) {
  config::Mqtt settings;
  settings.max_subscriptions = 3;
  Rig rig({.settings = settings});
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    Peer& peer = rig.Connect("s", Version::k5, true, expiry_s);
    for (const char* filter : {"a", "b", "$share/g/c"}) EXPECT_EQ(SubscribeCode(peer, filter), 1);
    EXPECT_EQ(SubscribeCode(peer, "d"), static_cast<std::uint8_t>(Reason::kQuotaExceeded));
    EXPECT_EQ(SubscribeCode(peer, "b"), 1) << "to replace one needs no room";
  }
}

TEST(Limits, LevelsOfTopicNamesAndFilters) {
  config::Mqtt settings;
  settings.max_topic_levels = 3;
  Rig rig({.settings = settings});
  Peer& peer = rig.Connect("s");
  EXPECT_EQ(SubscribeCode(peer, "a/b/#"), 1);
  EXPECT_EQ(SubscribeCode(peer, "a/b/c/#"), static_cast<std::uint8_t>(Reason::kTopicFilterInvalid));
  EXPECT_EQ(SubscribeCode(peer, "$share/g/+/+/+"), 1);
  peer.Publish("a/b/c", "x");
  EXPECT_EQ(peer.TakePublishes().size(), 2u);
  peer.Publish("a/b/c/d", "x");
  EXPECT_EQ(peer.TakeDisconnect(), Reason::kTopicNameInvalid);
}

TEST(Limits, TopicAliases_MQTT_3_3_2_9) {
  config::Mqtt settings;
  settings.topic_alias_maximum = 2;
  Rig rig({.settings = settings});
  Peer& peer = rig.Connect("p");
  mqtt::Publish publish;
  publish.topic = "t";
  publish.topic_alias = 2;
  peer.Send(publish);
  EXPECT_FALSE(peer.closed());
  publish.topic_alias = 3;
  peer.Send(publish);
  EXPECT_EQ(peer.TakeDisconnect(), Reason::kTopicAliasInvalid);
}

TEST(Limits, ReceiveMaximumOfTheBroker_MQTT_3_3_4_9) {
  config::Mqtt settings;
  settings.receive_maximum = 2;
  Rig rig({.settings = settings});
  Peer& peer = rig.Connect("p");
  for (int i = 0; i < 2; ++i) {
    peer.Publish("t", "x", QoS::k2);
    EXPECT_TRUE(peer.TakeAck().has_value());
  }
  peer.Publish("t", "x", QoS::k2);
  EXPECT_EQ(peer.TakeDisconnect(), Reason::kReceiveMaximumExceeded);
}

TEST(Limits, QueueOfAnEphemeralSession) {
  config::Mqtt settings;
  settings.max_inflight = 1;
  settings.max_grown_inflight = 0;
  settings.max_queued_messages = 2;
  for (const auto when_full : {config::QueueFull::kRejectNewest, config::QueueFull::kDropOldest}) {
    settings.queue_full = when_full;
    Rig rig({.settings = settings});
    Peer& subscriber = rig.Connect("s");
    subscriber.Subscribe("t", QoS::k1);
    Peer& publisher = rig.Connect("p");
    for (const char* payload : {"0", "1", "2", "3"}) publisher.Publish("t", payload, QoS::k1);
    std::string got;
    for (;;) {
      const auto received = subscriber.TakePublishes();
      if (received.empty()) break;
      for (const Received& publish : received) got += publish.payload;
      subscriber.Acknowledge(received);
    }
    EXPECT_EQ(got, when_full == config::QueueFull::kRejectNewest ? "012" : "023");
    EXPECT_EQ(rig.Dropped(DropReason::kQueueFull), 1u);
  }
}

TEST(Limits, ConnectTimeoutEndsAConnectionThatSaysNothing) {
  config::Mqtt settings;
  settings.connect_timeout = seconds(5);
  Rig rig({.settings = settings});
  Peer& silent = rig.Open();
  rig.Pass(milliseconds(4900));
  EXPECT_FALSE(silent.closed());
  rig.Pass(milliseconds(200));
  EXPECT_TRUE(silent.closed());
  EXPECT_EQ(rig.counters().connect_timeouts.Value(), 1u);
}

TEST(Limits, ASlowConnectGetsMoreTimeExceptInAFlood) {
  config::Mqtt settings;
  settings.connect_timeout = seconds(5);
  Rig rig({.settings = settings});
  Peer& slow = rig.Open();
  slow.SendBytes("\x10\x40");
  const auto drip = [&] {
    for (int i = 0; i < 12 && !slow.closed(); ++i) {
      slow.SendBytes("x");
      rig.Pass(seconds(1));
    }
  };
  drip();
  EXPECT_FALSE(slow.closed());
  for (int i = 0; i < 260; ++i) rig.Open();
  drip();
  EXPECT_TRUE(slow.closed());
}

TEST(Limits, ProgressTimeoutEndsAClientThatAcknowledgesNothing) {
  config::Mqtt settings;
  settings.progress_timeout = seconds(20);
  Rig rig({.settings = settings});
  Peer& subscriber = rig.Connect("s");
  subscriber.Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p");
  publisher.Publish("t", "1", QoS::k1);
  publisher.Publish("t", "2", QoS::k1);
  rig.Pass(seconds(19));
  const auto received = subscriber.TakePublishes();
  ASSERT_EQ(received.size(), 2u);
  subscriber.Ack(mqtt::PacketType::kPuback, received[0].packet_id);
  rig.Pass(seconds(19));
  EXPECT_FALSE(subscriber.closed()) << "one acknowledgement is progress";
  rig.Pass(seconds(2));
  EXPECT_TRUE(subscriber.closed());
  EXPECT_EQ(rig.counters().progress_timeouts.Value(), 1u);
}

TEST(Limits, APublisherThatTheStoreKeptWaitingIsServedAfterReconnecting) {
  Rig rig({.settings = {}});
  Peer& publisher = rig.Connect("p", Version::k5, false, 100);
  rig.HoldStore();
  publisher.Publish("t", "first", QoS::k1, true);
  rig.Pass(seconds(9));
  EXPECT_FALSE(publisher.closed());
  rig.Pass(seconds(2));
  EXPECT_EQ(publisher.TakeDisconnect(), Reason::kServerBusy);
  rig.GoOn();
  Peer& again = rig.Connect("p", Version::k5, false, 100);
  again.Publish("t", "second", QoS::k1, true);
  const auto ack = again.TakeAck();
  ASSERT_TRUE(ack.has_value());
  EXPECT_FALSE(mqtt::IsError(ack->reason));
}

TEST(Limits, RetainedQos0PausesItsPublisherWhileTheStoreLags_G9) {
  admission::PressureGauge pressure;
  Rig rig({.settings = {}, .pressure = &pressure, .publish_bytes_max = 5000});
  Peer& publisher = rig.Connect("p");
  Peer& other = rig.Connect("other");
  Peer& subscriber = rig.Connect("s");
  subscriber.Subscribe("#", QoS::k0);
  rig.HoldStore();
  for (int i = 0; i < 20; ++i) publisher.Publish("t", std::string(1000, 'x'), QoS::k0, true);
  rig.Pass(milliseconds(kVersionWaitMs + 100));
  const std::size_t read = subscriber.TakePublishes().size();
  EXPECT_GE(read, 4U);
  EXPECT_LE(read, 6U);
  for (int i = 0; i < 3; ++i) other.Publish("live", "x");
  EXPECT_EQ(subscriber.TakePublishes().size(), 3U) << "only retained messages are held up";
  rig.GoOn();
  rig.Pass(seconds(10));
  EXPECT_EQ(read + subscriber.TakePublishes().size(), 20U);
  EXPECT_EQ(pressure.retained_in_transit(), 0);
}

TEST(Limits, RetainedQos0IsReadOnceASecondWhileTheLogIsFull_G9) {
  admission::PressureGauge pressure;
  Rig rig({.settings = {}, .pressure = &pressure});
  Peer& publisher = rig.Connect("p");
  Peer& subscriber = rig.Connect("s");
  subscriber.Subscribe("t", QoS::k0);
  pressure.log_backlogged.Set(1);
  for (int i = 0; i < 10; ++i) publisher.Publish("t", "x", QoS::k0, true);
  EXPECT_EQ(subscriber.TakePublishes().size(), 1U);
  rig.Pass(seconds(1));
  EXPECT_EQ(subscriber.TakePublishes().size(), 1U);
  pressure.log_backlogged.Set(0);
  rig.Pass(milliseconds(100));
  EXPECT_EQ(subscriber.TakePublishes().size(), 8U);
}

TEST(Limits, OutputOfOneConnection) {
  config::Mqtt settings;
  settings.output_high_water = 64 << 10;
  settings.max_output_bytes = 256 << 10;
  settings.max_queued_messages = 10;
  Rig rig({.settings = settings});
  Peer& slow = rig.Connect("slow");
  slow.Subscribe("t", QoS::k0);
  slow.StopReading();
  Peer& publisher = rig.Connect("p");
  for (int i = 0; i < 600; ++i) publisher.Publish("t", std::string(2000, 'x'));
  EXPECT_GT(rig.Dropped(DropReason::kSlowSubscriber), 0u);
  EXPECT_LE(rig.net_counters().output_bytes.Value(), 256 << 10);
  slow.GoOnReading();
  EXPECT_FALSE(slow.closed()) << "a slow subscriber loses messages, not its connection";
  EXPECT_EQ(slow.TakePublishes().size() + rig.Dropped(DropReason::kSlowSubscriber), 600u);
}

}  // namespace
}  // namespace tern::session
