// A client has each of its parts only while it needs it.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "broker/session/client.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

class ClientParts : public testing::Test {
 protected:
  static mqtt::Connect MakeConnect(bool is_durable) {
    mqtt::Connect connect;
    connect.client_id = "device";
    connect.properties.session_expiry_s = is_durable ? 100 : 0;
    connect.properties.receive_maximum = 1;
    return connect;
  }
  // The first that has connected.
  Client& client() { return *rig_.sessions().clients().front(); }

  Rig rig_;
};

TEST_F(ClientParts, TheHandshakeIsFreedWithTheConnack) {
  Peer& peer = rig_.Open();
  rig_.HoldStore();
  peer.Send(MakeConnect(/*is_durable=*/true));
  EXPECT_EQ(client().phase, Phase::kClaiming);
  EXPECT_NE(client().handshake(), nullptr);
  rig_.ReleaseStore();
  ASSERT_TRUE(peer.TakeConnack());
  EXPECT_EQ(client().handshake(), nullptr);
  EXPECT_EQ(client().outbound.window(), nullptr);
  EXPECT_EQ(client().inbound.pending(), nullptr);
}

TEST_F(ClientParts, ARequestIsFreedWithItsAcknowledgement) {
  Peer& peer = rig_.Connect(MakeConnect(/*is_durable=*/true));
  rig_.HoldStore();
  const mqtt::Subscription wanted{"a", mqtt::QoS::k1};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  peer.Send(subscribe);
  EXPECT_NE(client().request(), nullptr);
  EXPECT_TRUE(client().connection.reading_paused());
  rig_.ReleaseStore();
  EXPECT_EQ(peer.TakeSuback(), std::vector<std::uint8_t>{1});
  EXPECT_EQ(client().request(), nullptr);
  EXPECT_FALSE(client().connection.reading_paused());
}

TEST_F(ClientParts, AReplayAndAQueueAreFreedWhenTheClientHasTakenAll) {
  Peer& peer = rig_.Connect(MakeConnect(/*is_durable=*/false));
  Peer& publisher = rig_.Connect("publisher");
  for (int i = 0; i < 3; ++i) publisher.Publish("a/" + std::to_string(i), "x", mqtt::QoS::k1, true);
  peer.Subscribe("a/#", mqtt::QoS::k1);
  for (std::size_t left = 2; left > 0; --left) {
    EXPECT_NE(client().replay(), nullptr);
    ASSERT_NE(client().outbound.queue(), nullptr);
    EXPECT_EQ(client().outbound.queue()->size(), left);
    peer.Acknowledge(peer.TakePublishes());
  }
  EXPECT_EQ(client().replay(), nullptr);
  EXPECT_EQ(client().outbound.queue(), nullptr);
}

TEST_F(ClientParts, TheEndOfAConnectionAccountsForItsWindowAndQueue) {
  Peer& peer = rig_.Connect(MakeConnect(/*is_durable=*/false));
  peer.Subscribe("a", mqtt::QoS::k1);
  Peer& publisher = rig_.Connect("publisher");
  for (int i = 0; i < 3; ++i) publisher.Publish("a", "x", mqtt::QoS::k1);
  EXPECT_EQ(rig_.counters().queued.Value(), 2);
  peer.Close();
  rig_.Settle();
  EXPECT_EQ(rig_.Dropped(DropReason::kSessionEnded), 2U);
  EXPECT_EQ(rig_.counters().queued.Value(), 0);
  EXPECT_EQ(rig_.counters().queued_bytes.Value(), 0);
  EXPECT_EQ(rig_.counters().inflight.Value(), 0);
}

TEST_F(ClientParts, TheTimeOfTheConnackIsKeptToTheMillisecond) {
  // To the middle of a second.
  rig_.Pass(std::chrono::milliseconds(1500 - rig_.sessions().now_ms() % 1000));
  const std::uint64_t before_ms = rig_.sessions().now_ms();
  rig_.Connect(MakeConnect(false));
  const std::uint64_t after_ms = rig_.sessions().now_ms();
  rig_.Pass(std::chrono::seconds(3));
  EXPECT_GE(client().opened_ms(), before_ms);
  EXPECT_LE(client().opened_ms(), after_ms);
}

TEST(Mount, StripsWhatItHasQualified) {
  std::string buffer;
  for (const char* tenant : {"", "acme"}) {
    for (const char* mount_point : {"", "site/"}) {
      const Mount mount(tenant, mount_point, buffer);
      EXPECT_EQ(mount.tenant(), tenant);
      EXPECT_EQ(mount.StripClientId(tenancy::QualifyName(tenant, "a/b")), "a/b");
      EXPECT_EQ(mount.Contains("$tenant/other/a"), mount.empty());
      for (const std::string_view topic : {"a", "/", "$events/a"}) {
        const std::string_view qualified = mount.QualifyTopic(topic);
        EXPECT_EQ(qualified == topic, mount.empty());
        EXPECT_TRUE(mount.Contains(qualified));
        EXPECT_EQ(mount.StripTopic(qualified), topic);
      }
    }
  }
}

}  // namespace
}  // namespace tern::session
