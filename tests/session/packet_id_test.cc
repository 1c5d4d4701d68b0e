// Packet identifiers of deliveries that come round while the oldest one stays unacknowledged.

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "broker/mqtt/encoder.h"
#include "broker/session/deliver/inflight.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Version;

template <typename Packet>
void AppendTo(std::vector<std::uint8_t>& bytes, const Packet& packet) {
  ASSERT_TRUE(mqtt::Append(&bytes, packet, Version::k5));
}

void SendAll(Peer& peer, const std::vector<std::uint8_t>& bytes) {
  peer.SendBytes({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

void PublishMany(Peer& publisher, int count) {
  std::vector<std::uint8_t> bytes;
  mqtt::Publish publish;
  publish.topic = "t";
  publish.qos = QoS::k1;
  for (int i = 0; i < count; ++i) {
    publish.packet_id = static_cast<mqtt::PacketId>(1 + i % 1000);
    ASSERT_TRUE(mqtt::Append(&bytes, publish, Version::k311));
  }
  SendAll(publisher, bytes);
}

void AcknowledgeMany(Peer& subscriber, const std::vector<mqtt::PacketId>& ids) {
  std::vector<std::uint8_t> bytes;
  for (const mqtt::PacketId id : ids) {
    mqtt::Ack ack;
    ack.packet_id = id;
    AppendTo(bytes, ack);
  }
  SendAll(subscriber, bytes);
}

void GoesRound(bool durable, PacketIdRange range, bool is_skipped = false) {
  config::Mqtt settings;
  settings.max_inflight = UINT16_MAX;
  settings.max_queued_messages = 100'000;
  Rig rig({.settings = settings});
  Peer& subscriber = rig.Connect("s", Version::k5, !durable, durable ? 1000 : 0);
  subscriber.Subscribe("t", QoS::k1);
  Peer& publisher = rig.Connect("p", Version::k311);

  constexpr int kBatch = 500;
  constexpr int kBatches = 70;
  mqtt::PacketId first = 0;
  int received = 0;
  const auto take = [&] {
    std::vector<mqtt::PacketId> ids;
    for (const Received& publish : subscriber.TakePublishes()) {
      ++received;
      ASSERT_TRUE(publish.packet_id >= range.first &&
                  publish.packet_id < range.first + range.count);
      if (first == 0) {
        first = publish.packet_id;
        continue;
      }
      ASSERT_NE(publish.packet_id, first) << "it is in use [MQTT-2.2.1-4]";
      ids.push_back(publish.packet_id);
    }
    AcknowledgeMany(subscriber, ids);
  };
  for (int batch = 0; batch < kBatches; ++batch) {
    PublishMany(publisher, kBatch);
    take();
    ASSERT_FALSE(testing::Test::HasFatalFailure());
  }
  EXPECT_EQ(received, range.count);
  const mqtt::PacketId blocking = std::exchange(first, mqtt::PacketId{0});
  if (!is_skipped) AcknowledgeMany(subscriber, {blocking});
  rig.Pass(std::chrono::seconds(4));
  EXPECT_EQ(rig.Dropped(DropReason::kUnacknowledged), is_skipped ? 1U : 0U);
  for (const Received& publish : subscriber.TakePublishes()) {
    ++received;
    AcknowledgeMany(subscriber, {publish.packet_id});
  }
  EXPECT_EQ(received, kBatch * kBatches);
}

TEST(PacketIds, OfAnEphemeralSessionStopBeforeOneThatIsInUse_MQTT_2_2_1_4) {
  GoesRound(false, kConnectionNumbered);
}

TEST(PacketIds, OfADurableSessionStopBeforeOneThatIsInUse_MQTT_2_2_1_4) {
  GoesRound(true, kQueueNumbered);
}

TEST(PacketIds, OneThatTheClientSkipsIsGivenUp) {
  GoesRound(false, kConnectionNumbered, true);
  GoesRound(true, kQueueNumbered, true);
}

TEST(PacketIds, OnlyAcknowledgementsOfLaterDeliveriesShowASkippedOne) {
  Inflight inflight(kQueueNumbered);
  for (const std::uint64_t sequence : {1U, 2U, 20'000U})
    inflight.Add(sequence, Inflight::State::kAwaitsPuback);
  inflight.Finish(20'000);
  for (std::uint64_t later = 1; later < Inflight::kSkippedAfter; ++later) {
    ASSERT_FALSE(inflight.IsOldestSkipped());
    inflight.Add(20'000 + later, Inflight::State::kAwaitsPuback);
    inflight.Finish(20'000 + later);
  }
  inflight.Add(30'000, Inflight::State::kAwaitsPuback);
  for (const std::uint64_t sequence : {1U, 2U}) {
    EXPECT_TRUE(inflight.IsOldestSkipped());
    inflight.Finish(sequence);
  }
  EXPECT_FALSE(inflight.IsOldestSkipped());
}

}  // namespace
}  // namespace tern::session
