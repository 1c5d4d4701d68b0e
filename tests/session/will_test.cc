// Wills: when they are published and when not (G6).

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>

#include "broker/session/client.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using std::chrono::seconds;

mqtt::Connect WithWill(std::uint32_t delay_s, std::uint32_t expiry_s) {
  mqtt::Connect connect;
  connect.client_id = "w";
  connect.clean_start = false;
  connect.properties.session_expiry_s = expiry_s;
  connect.will.emplace();
  connect.will->topic = "will";
  connect.will->delay_s = delay_s;
  return connect;
}

class WillTest : public testing::Test {
 protected:
  WillTest() : watcher_(rig_.Connect("watcher")) { watcher_.Subscribe("will", QoS::k0); }
  std::size_t Wills() { return watcher_.TakePublishes().size(); }

  // The broker's side of the connection that was made WithWill().
  Client& Doomed() {
    return **std::ranges::find_if(rig_.sessions().clients(), [](const auto& client) {
      return client != nullptr && client->client_id() == "w";
    });
  }

  // A client with a will that has read why it shall go, and the end of the broker's bytes.
  Peer& SentAway(std::string_view filter = "nothing", std::uint32_t expiry_s = 0) {
    Peer& peer = rig_.Connect(WithWill(0, expiry_s));
    peer.Subscribe(filter, QoS::k1);
    return SendAway(peer);
  }
  Peer& SendAway(Peer& peer) {
    Doomed().ending().SendAway(mqtt::Reason::kUseAnotherServer, "drained");
    EXPECT_EQ(peer.TakeDisconnect(), mqtt::Reason::kUseAnotherServer);
    EXPECT_TRUE(peer.closed());
    return peer;
  }

  Rig rig_;
  Peer& watcher_;
};

TEST_F(WillTest, IsPublishedWhenTheConnectionBreaks_MQTT_3_1_2_8) {
  rig_.Connect(WithWill(0, 0)).Close();
  EXPECT_EQ(Wills(), 1u);
}

TEST_F(WillTest, IsNotPublishedAfterACleanDisconnect_MQTT_3_1_2_10) {
  Peer& peer = rig_.Connect(WithWill(0, 0));
  peer.Send(mqtt::Disconnect{});
  EXPECT_TRUE(peer.closed());
  EXPECT_EQ(Wills(), 0u);
}

TEST_F(WillTest, IsNotPublishedAfterADisconnectThatCrossedTheBrokers_G6) {
  watcher_.Subscribe("status", QoS::k0);
  Peer& peer = SentAway();
  peer.Publish("status", "offline");
  peer.Send(mqtt::Disconnect{});
  peer.Close();
  rig_.Pass(seconds(5));
  const std::vector<Received> got = watcher_.TakePublishes();
  ASSERT_EQ(got.size(), 1u);
  EXPECT_EQ(got[0].topic, "status") << "its last word stands for the will";
}

// The close tells the client that no will follows, also if this node dies now.
TEST_F(WillTest, AKickClosesNobodyWhoseGoodbyeIsNotRecorded_G6) {
  Peer& peer = rig_.Connect(WithWill(0, 0));
  rig_.HoldStore();
  peer.Send(mqtt::Disconnect{});
  Doomed().ending().Close(mqtt::Reason::kAdministrativeAction, "kicked",
                          net::CloseCause::kRequested);
  EXPECT_FALSE(peer.closed());
  rig_.GoOn();
  EXPECT_TRUE(peer.closed());
  EXPECT_EQ(Wills(), 0u);
}

TEST_F(WillTest, IsPublishedWhenWhoWasSentAwayCloses_G6) {
  SentAway().Close();
  EXPECT_EQ(Wills(), 1u);
}

TEST_F(WillTest, IsPublishedASecondLaterIfWhoWasSentAwayStays_G6) {
  SentAway();
  rig_.Pass(std::chrono::milliseconds(900));
  EXPECT_EQ(Wills(), 0u);
  rig_.Pass(std::chrono::milliseconds(200));
  EXPECT_EQ(Wills(), 1u);
}

TEST_F(WillTest, WhatComesForWhoWasSentAwayIsCountedAsDropped_G9) {
  Peer& peer = SentAway("t");
  watcher_.Publish("t", "a", QoS::k0);
  watcher_.Publish("t", "b", QoS::k1);
  EXPECT_EQ(rig_.counters().sent[0].Value() + rig_.counters().sent[1].Value(), 0u);
  peer.Close();
  rig_.Settle();
  EXPECT_EQ(rig_.Dropped(DropReason::kSessionEnded), 2u);
}

TEST_F(WillTest, ALateAcknowledgementSendsNothingToWhoWasSentAway) {
  Peer& peer = rig_.Connect(WithWill(0, 0));
  peer.Subscribe("t", QoS::k1);
  watcher_.Publish("t", "a", QoS::k1);
  const std::vector<Received> got = peer.TakePublishes();
  SendAway(peer);
  watcher_.Publish("t", "b", QoS::k1);
  peer.Acknowledge(got);
  EXPECT_EQ(rig_.counters().sent[1].Value(), 1u);
}

TEST_F(WillTest, AClientThatWasSentAwayAndReturnsAtOnceIsNotRecordedAsTakenOver) {
  SentAway();
  rig_.Connect("w");
  EXPECT_EQ(Wills(), 1u);
  EXPECT_EQ(rig_.sessions().recorder().history().Find("w").disconnect.value().why, "drained");
  EXPECT_EQ(rig_.counters().taken_over.Value(), 0u);
  EXPECT_EQ(rig_.net_counters().closed[std::to_underlying(net::CloseCause::kShutdown)].Value(), 1u);
}

TEST_F(WillTest, ADurableSessionThatWasSentAwayCountsAsOffline_G9) {
  Peer& peer = SentAway("t", 100);
  watcher_.Publish("t", "a", QoS::k0);
  watcher_.Publish("t", "b", QoS::k1);
  peer.Close();
  rig_.Settle();
  EXPECT_EQ(rig_.Dropped(DropReason::kOffline), 1u);
  const auto got = rig_.Connect("w", mqtt::Version::k5, false, 100).TakePublishes();
  ASSERT_EQ(got.size(), 1u);
  EXPECT_EQ(got[0].payload, "b");
  EXPECT_FALSE(got[0].dup) << "it was never written";
}

TEST_F(WillTest, AGroupPassesOverWhoWasSentAway) {
  Peer& other = rig_.Connect("other");
  other.Subscribe("$share/g/t", QoS::k1);
  SentAway("$share/g/t");
  for (int i = 0; i < 4; ++i) watcher_.Publish("t", "m");
  EXPECT_EQ(other.TakePublishes().size(), 4u);
}

TEST_F(WillTest, WaitsForItsDelay_MQTT_3_1_3_9) {
  rig_.Connect(WithWill(10, 100)).Close();
  rig_.Pass(seconds(9));
  EXPECT_EQ(Wills(), 0u);
  rig_.Pass(seconds(2));
  EXPECT_EQ(Wills(), 1u);
}

TEST_F(WillTest, IsCancelledByAResumeInTime_MQTT_3_1_3_9) {
  rig_.Connect(WithWill(10, 100)).Close();
  rig_.Pass(seconds(5));
  rig_.Connect("w", mqtt::Version::k5, false, 100);
  rig_.Pass(seconds(60));
  EXPECT_EQ(Wills(), 0u);
}

TEST_F(WillTest, ComesWithTheEndOfTheSessionBeforeItsDelay) {
  rig_.Connect(WithWill(100, 10)).Close();
  rig_.Pass(seconds(11));
  EXPECT_EQ(Wills(), 1u);
  rig_.Pass(seconds(100));
  EXPECT_EQ(Wills(), 0u);
}

TEST_F(WillTest, KeepAliveThatRunsOutPublishesIt_MQTT_3_1_2_22) {
  auto connect = WithWill(0, 0);
  connect.keep_alive_s = 10;
  Peer& peer = rig_.Connect(connect);
  rig_.Pass(seconds(14));
  EXPECT_EQ(Wills(), 0u);
  rig_.Pass(seconds(2));
  EXPECT_EQ(Wills(), 1u);
  EXPECT_EQ(peer.TakeDisconnect(), mqtt::Reason::kKeepAliveTimeout);
}

TEST_F(WillTest, BytesOfAnUnfinishedPacketKeepAliveForHalfAnHour_MQTT_3_1_2_22) {
  auto connect = WithWill(0, 0);
  connect.keep_alive_s = 60;
  Peer& peer = rig_.Connect(connect);
  peer.SendBytes(std::string("\x30\x40", 2));
  for (int i = 0; i < 31; ++i) {
    rig_.Pass(seconds(60));
    peer.SendBytes("x");
  }
  EXPECT_FALSE(peer.closed());
  rig_.Pass(seconds(40));
  EXPECT_EQ(peer.TakeDisconnect(), mqtt::Reason::kKeepAliveTimeout);
  EXPECT_EQ(Wills(), 1u);
}

}  // namespace
}  // namespace tern::session
