// How many publishes of a client wait for the store, and how a burst of PUBRELs is answered.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/mqtt/encoder.h"
#include "storage/base/fields.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

void SendPublishBurst(Peer& client, int count, mqtt::QoS qos, std::string_view payload = {}) {
  std::vector<std::uint8_t> bytes;
  mqtt::Publish publish;
  publish.topic = "t";
  publish.qos = qos;
  publish.payload = AsBytes(payload);
  for (int id = 1; id <= count; ++id) {
    publish.packet_id = static_cast<mqtt::PacketId>(id);
    ASSERT_TRUE(mqtt::Append(&bytes, publish, mqtt::Version::k5));
  }
  client.SendBytes(AsText(bytes));
}

// The publishes that are read while the store is held. All must be acknowledged afterwards.
std::uint64_t CountWaitingPublishes(const config::Mqtt& settings, int clients = 1, int burst = 300,
                                    std::string_view payload = {}) {
  Rig rig({.settings = settings});
  Peer& reader = rig.Connect("reader", mqtt::Version::k5, false, 100);
  reader.Subscribe("t", mqtt::QoS::k1);
  reader.Close();
  std::vector<Peer*> writers;
  while (std::ssize(writers) < clients)
    writers.push_back(&rig.Connect(std::to_string(writers.size())));
  rig.HoldStore();
  for (Peer* writer : writers) SendPublishBurst(*writer, burst, mqtt::QoS::k1, payload);
  const std::uint64_t waiting = rig.counters().received[1].Value();
  rig.GoOn();
  int acknowledged = 0;
  for (Peer* writer : writers) {
    while (writer->TakeAck()) ++acknowledged;
  }
  EXPECT_EQ(acknowledged, clients * burst);
  EXPECT_EQ(rig.sessions().backpressure().unanswered().publishes, 0U);
  return waiting;
}

TEST(PublishWindow, OnlyAFewClientsOfAReactorExceedIt_G9) {
  EXPECT_EQ(CountWaitingPublishes({}), 256U);
  EXPECT_EQ(CountWaitingPublishes({}, 10), 8 * 256U + 2 * 64);
}

TEST(PublishWindow, IsKeptWhereASubscribersWindowCouldNotFollow) {
  EXPECT_EQ(CountWaitingPublishes({}, 1, 70, std::string(2048, 'x')), 64U);
  std::vector<config::Mqtt> settings(3);
  settings[0].max_grown_inflight = 0;
  settings[1].max_queued_messages = 1000;
  settings[2].durable_queue_messages = 1000;
  for (const config::Mqtt& each : settings) EXPECT_EQ(CountWaitingPublishes(each), 64U);
}

TEST(PublishWindow, IsKeptForATopicWithAnEphemeralSubscriber) {
  for (const char* filter : {"t", "$share/group/t", "other"}) {
    Rig rig;
    rig.Connect("reader").Subscribe(filter, mqtt::QoS::k1);
    Peer& writer = rig.Connect("writer", mqtt::Version::k5, false, 100);
    rig.HoldStore();
    SendPublishBurst(writer, 100, mqtt::QoS::k2);
    EXPECT_EQ(rig.counters().received[2].Value(), std::string_view(filter) == "other" ? 100U : 64U);
    rig.GoOn();
    EXPECT_EQ(rig.counters().received[2].Value(), 100U);
  }
}

TEST(PublishWindow, EachPubrelOfABurstGetsItsOwnReason_G2) {
  Rig rig;
  Peer& writer = rig.Connect("writer", mqtt::Version::k5, false, 100);
  SendPublishBurst(writer, 200, mqtt::QoS::k2);
  writer.Ack(mqtt::PacketType::kPubrel, 7);
  for (int i = 0; i <= 200; ++i) ASSERT_TRUE(writer.TakeAck());
  std::string bytes;
  for (mqtt::PacketId id = 1; id <= 202; ++id)
    bytes += AsText(mqtt::ShortAck(mqtt::PacketType::kPubrel, id));
  writer.SendBytes(bytes);
  for (mqtt::PacketId id = 1; id <= 202; ++id) {
    const auto ack = writer.TakeAck();
    ASSERT_TRUE(ack);
    EXPECT_EQ(ack->packet_id, id);
    EXPECT_EQ(ack->reason == mqtt::Reason::kPacketIdentifierNotFound, id == 7 || id > 200);
  }
}

}  // namespace
}  // namespace tern::session
