// A repeat of an accepted QoS 2 publish is never refused: the client would take its packet
// identifier for free while the broker still holds it (G1, G2).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/session/client.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::PacketType;
using mqtt::QoS;
using mqtt::Reason;
using testing::ElementsAre;

enum class RefusedFor { kAccess, kFullDisk };

class Qos2Repeat : public testing::TestWithParam<RefusedFor> {
 protected:
  Qos2Repeat() { reader_.Subscribe("q", QoS::k0); }

  void SetRefusing(bool refusing) {
    if (GetParam() == RefusedFor::kFullDisk) return rig_.disk().Set(refusing);
    auth::AccessSet access;
    access.acl = auth::ParseAcl(refusing ? "topic read #\n" : "topic #\n").file;
    rig_.UseAccess(access);
  }
  Peer& ConnectWriter() { return rig_.Connect("writer", mqtt::Version::k5, false, 100); }
  static mqtt::Publish MakePublish(std::string_view payload) {
    mqtt::Publish publish;
    publish.topic = "q";
    publish.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    publish.qos = QoS::k2;
    publish.packet_id = 1;
    return publish;
  }
  // Publishes with packet identifier 1. True when the PUBREC accepts it.
  static bool Offer(Peer& writer, std::string_view payload) {
    writer.Send(MakePublish(payload));
    const auto ack = writer.TakeAck();
    EXPECT_TRUE(ack && ack->type == PacketType::kPubrec);
    return ack && !mqtt::IsError(ack->reason);
  }
  static void Release(Peer& writer) {
    writer.Ack(PacketType::kPubrel, 1);
    const auto ack = writer.TakeAck();
    EXPECT_TRUE(ack && ack->type == PacketType::kPubcomp && ack->reason == Reason::kSuccess);
  }
  std::vector<std::string> Read() {
    std::vector<std::string> payloads;
    for (const Received& message : reader_.TakePublishes()) payloads.push_back(message.payload);
    return payloads;
  }

  Rig rig_;
  Peer& reader_ = rig_.Connect("reader");
};

TEST_P(Qos2Repeat, IsAcceptedOnANewConnectionAndTheNextMessageArrives) {
  ASSERT_TRUE(Offer(ConnectWriter(), "first"));
  SetRefusing(true);
  Peer& writer = ConnectWriter();
  ASSERT_TRUE(Offer(writer, "first"));
  Release(writer);
  EXPECT_FALSE(Offer(writer, "refused"));
  SetRefusing(false);
  ASSERT_TRUE(Offer(writer, "second"));
  EXPECT_THAT(Read(), ElementsAre("first", "second"));
}

TEST_P(Qos2Repeat, IsNotDeliveredAgainWhenTheRefusalIsLifted) {
  ASSERT_TRUE(Offer(ConnectWriter(), "first"));
  SetRefusing(true);
  ASSERT_TRUE(Offer(ConnectWriter(), "first"));
  SetRefusing(false);
  ASSERT_TRUE(Offer(ConnectWriter(), "first"));
  EXPECT_THAT(Read(), ElementsAre("first"));
}

TEST_P(Qos2Repeat, IsAcceptedOnTheSameConnection) {
  Peer& writer = ConnectWriter();
  ASSERT_TRUE(Offer(writer, "first"));
  SetRefusing(true);
  ASSERT_TRUE(Offer(writer, "first"));
  Release(writer);
  EXPECT_THAT(Read(), ElementsAre("first"));
}

TEST_P(Qos2Repeat, OfAMessageThatWasNeverAcceptedIsRefused) {
  SetRefusing(true);
  EXPECT_FALSE(Offer(ConnectWriter(), "first"));
  EXPECT_FALSE(Offer(ConnectWriter(), "first"));
  EXPECT_TRUE(Read().empty());
}

TEST_P(Qos2Repeat, DoesNotCoverAPublishThatIsPipelinedBehindThePubrel) {
  ASSERT_TRUE(Offer(ConnectWriter(), "first"));
  Peer& writer = ConnectWriter();
  SetRefusing(true);
  rig_.HoldStore();
  writer.Ack(PacketType::kPubrel, 1);
  EXPECT_FALSE(Offer(writer, "smuggled"));
  rig_.GoOn();
  EXPECT_THAT(Read(), ElementsAre("first"));
}

INSTANTIATE_TEST_SUITE_P(Refusals, Qos2Repeat,
                         testing::Values(RefusedFor::kAccess, RefusedFor::kFullDisk));

TEST(Qos2RepeatOfDurableClient, IsAnsweredLikeAFirstCopyThatIsStillBeingStored) {
  Rig rig;
  rig.Connect("durable", mqtt::Version::k5, false, 100).Subscribe("q", QoS::k2);
  Peer& writer = rig.Connect("writer", mqtt::Version::k311, false);
  mqtt::Publish publish;
  publish.topic = "q";
  publish.qos = QoS::k2;
  publish.packet_id = 1;
  rig.HoldStore();
  writer.Send(publish);
  writer.Send(publish);
  EXPECT_FALSE(writer.NextType().has_value());
  rig.GoOn();
  EXPECT_TRUE(writer.TakeAck().has_value());
  EXPECT_TRUE(writer.TakeAck().has_value());
}

TEST(Qos2RepeatOfDurableClient, AReleaseThatTwoShardLeadersApplyIsASuccess) {
  Rig rig;
  Peer& writer = rig.Connect("writer", mqtt::Version::k5, false, 100);
  const net::ConnectionHandle connection = rig.sessions().clients().back()->handle();
  const auto release = [&](mqtt::PacketId packet_id) {
    writer.Ack(PacketType::kPubrel, packet_id);
    return writer.TakeAck().value().reason;
  };
  EXPECT_EQ(release(9), Reason::kPacketIdentifierNotFound);
  writer.Publish("q", "m", QoS::k2);
  const mqtt::PacketId packet_id = writer.TakeAck().value().packet_id;
  // The first leader's response is lost, and the second leader no longer has the identifier.
  rig.HoldStore();
  writer.Ack(PacketType::kPubrel, packet_id);
  rig.sessions().events().OnQos2Released(connection, packet_id, Reason::kPacketIdentifierNotFound);
  rig.Settle();
  EXPECT_EQ(writer.TakeAck().value().reason, Reason::kSuccess);
}

TEST(Qos2RepeatOfEphemeralClient, IsNotAcknowledgedBeforeTheFirstCopyIsStored_G1) {
  Rig rig;
  rig.Connect("durable", mqtt::Version::k5, false, 100).Subscribe("q", QoS::k2);
  Peer& writer = rig.Connect("writer", mqtt::Version::k311);
  mqtt::Publish publish;
  publish.topic = "q";
  publish.qos = QoS::k2;
  publish.packet_id = 1;
  rig.HoldStore();
  writer.Send(publish);
  writer.Send(publish);
  EXPECT_FALSE(writer.NextType().has_value());
  rig.GoOn();
  EXPECT_TRUE(writer.TakeAck().has_value());
  EXPECT_TRUE(writer.TakeAck().has_value());
}

}  // namespace
}  // namespace tern::session
