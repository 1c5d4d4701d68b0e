// A client is not blamed for time in which the node did not listen: a stopped process, or a reactor
// without a serving lease.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "broker/net/licence.h"
#include "broker/session/client.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using std::chrono::seconds;

class Pause : public testing::Test {
 protected:
  Pause() {
    GrantLease();
    watcher_ = &rig_.Connect("watcher");
    watcher_->Subscribe("will", QoS::k0);
  }
  // The rig closes its connections at the end, which takes a reactor that reads.
  void TearDown() override { GrantLease(); }

  static mqtt::Connect MakeConnectWithWill(std::uint16_t keep_alive_s) {
    mqtt::Connect connect;
    connect.client_id = "w";
    connect.keep_alive_s = keep_alive_s;
    connect.will.emplace();
    connect.will->topic = "will";
    connect.will->payload = AsBytes("gone");
    connect.will->retain = true;
    return connect;
  }
  Peer& ConnectWithWill(std::uint16_t keep_alive_s) {
    return rig_.Connect(MakeConnectWithWill(keep_alive_s));
  }
  std::size_t CountWills() { return watcher_->TakePublishes().size(); }
  // For tests in which the watcher is disconnected too.
  std::size_t CountRetainedWills() {
    Peer& late = rig_.Connect("late watcher");
    late.Subscribe("will", QoS::k0);
    return late.TakePublishes().size();
  }
  void GrantLease() { lease_.SetUntil(UINT64_MAX); }
  void RevokeLease() { lease_.SetUntil(0); }
  Rig& rig() { return rig_; }
  Peer& watcher() { return *watcher_; }

 private:
  static config::Mqtt MakeSettings() {
    config::Mqtt settings;
    settings.connect_timeout = seconds(5);
    settings.progress_timeout = seconds(5);
    return settings;
  }

  net::Licence lease_;
  Rig rig_{{.settings = MakeSettings(), .licence = &lease_}};
  Peer* watcher_ = nullptr;
};

TEST_F(Pause, APingThatArrivesRightAfterAStallKeepsTheClient) {
  Peer& peer = ConnectWithWill(2);
  Rig::Stall(seconds(20));
  rig().Settle();
  peer.Send(mqtt::Pingreq{});
  rig().Pass(seconds(2));
  peer.Send(mqtt::Pingreq{});
  rig().Pass(seconds(2));
  EXPECT_FALSE(peer.closed());
  EXPECT_EQ(CountWills(), 0U);
}

TEST_F(Pause, ASilentClientStillTimesOutAfterAStall) {
  Peer& peer = ConnectWithWill(2);
  Rig::Stall(seconds(20));
  rig().Pass(seconds(4));
  EXPECT_EQ(peer.TakeDisconnect(), mqtt::Reason::kKeepAliveTimeout);
  EXPECT_EQ(CountWills(), 1U);
}

TEST_F(Pause, AStallDoesNotUseUpTheConnectTimeout) {
  Peer& peer = rig().Open();
  Peer& silent = rig().Open();
  Rig::Stall(seconds(20));
  rig().Settle();
  mqtt::Connect connect;
  connect.client_id = "late";
  peer.Send(connect);
  EXPECT_TRUE(peer.TakeConnack().has_value());
  rig().Pass(seconds(4));
  EXPECT_FALSE(peer.closed());
  EXPECT_TRUE(silent.closed());
}

TEST_F(Pause, APublishThatTheStalledStoreHasNotAnsweredKeepsTheClient) {
  Peer& peer = ConnectWithWill(0);
  rig().HoldStore();
  peer.Publish("t", "m", QoS::k1, true);
  Rig::Stall(seconds(20));
  rig().Settle();
  rig().GoOn();
  EXPECT_TRUE(peer.TakeAck().has_value());
  rig().Pass(seconds(4));
  EXPECT_FALSE(peer.closed());
  EXPECT_EQ(CountWills(), 0U);
}

TEST_F(Pause, AClientThatPingsSurvivesALostLease) {
  Peer& peer = ConnectWithWill(2);
  RevokeLease();
  peer.Send(mqtt::Pingreq{});
  rig().Pass(seconds(19));
  GrantLease();
  rig().Pass(seconds(2));
  EXPECT_EQ(peer.NextType(), mqtt::PacketType::kPingresp);
  EXPECT_FALSE(peer.closed());
  EXPECT_EQ(CountWills(), 0U);
  rig().Pass(seconds(3));
  EXPECT_EQ(CountWills(), 1U) << "keep alive applies again";
}

TEST_F(Pause, ALostLeaseDoesNotUseUpTheProgressTimeout) {
  Peer& peer = ConnectWithWill(0);
  peer.Subscribe("t", QoS::k1);
  rig().Connect("publisher").Publish("t", "m", QoS::k1);
  RevokeLease();
  rig().Pass(seconds(19));
  GrantLease();
  rig().Pass(seconds(1));
  peer.Acknowledge(peer.TakePublishes());
  rig().Pass(seconds(10));
  EXPECT_FALSE(peer.closed());
}

TEST_F(Pause, AClientThatIsDisconnectedForALostLeaseHasItsWillPublished_G6) {
  Peer& peer = ConnectWithWill(0);
  RevokeLease();
  rig().Pass(seconds(21));
  ASSERT_TRUE(peer.closed());
  peer.Close();
  GrantLease();
  rig().Pass(seconds(6));
  EXPECT_EQ(CountRetainedWills(), 1U);
}

TEST_F(Pause, TheRecordedTimesOfAnOutageAreThoseThatTheClientSaw) {
  Peer& peer = ConnectWithWill(0);
  const std::uint64_t lost_ms = rig().sessions().now_ms();
  RevokeLease();
  rig().Pass(seconds(40));
  peer.Close();
  rig().Open().Send(MakeConnectWithWill(0));
  rig().Pass(seconds(4));
  GrantLease();
  rig().Pass(seconds(1));
  const auto end = rig().sessions().recorder().history().Find("w").disconnect.value();
  EXPECT_EQ(end.why, "the node had no serving lease");
  EXPECT_NEAR(static_cast<double>(end.at_ms - lost_ms), 21'000, 1500);
  const auto& clients = rig().sessions().clients();
  const auto returned = std::ranges::find_if(
      clients, [](const auto& client) { return client != nullptr && client->client_id() == "w"; });
  ASSERT_NE(returned, clients.end());
  EXPECT_GT((*returned)->opened_ms(), lost_ms + 43'000);
}

TEST_F(Pause, ADisconnectThatWaitedForTheLeaseCancelsTheWill_G6) {
  Peer& peer = ConnectWithWill(0);
  RevokeLease();
  peer.Send(mqtt::Disconnect{});
  rig().Pass(seconds(40));
  ASSERT_TRUE(peer.closed());
  peer.Close();
  GrantLease();
  rig().Pass(seconds(6));
  EXPECT_EQ(CountRetainedWills(), 0U);
}

TEST_F(Pause, AClientThatRetriesAnInterruptedConnectIsNotRecordedAsTakenOver) {
  rig().HoldStore();
  Peer& first = rig().Open();
  first.Send(MakeConnectWithWill(0));
  rig().Settle();
  RevokeLease();
  rig().Pass(seconds(21));
  ASSERT_TRUE(first.closed());
  GrantLease();
  rig().Open().Send(MakeConnectWithWill(0));
  rig().Pass(seconds(1));
  rig().ReleaseStore();
  EXPECT_EQ(rig().sessions().recorder().history().Find("w").refusal.value().why,
            "the node had no serving lease");
  EXPECT_EQ(rig().counters().taken_over.Value(), 0U);
}

TEST_F(Pause, AConnectThatWasAbandonedWithoutALeaseTakesNothingOverAndHasNoWill) {
  Peer& live = ConnectWithWill(0);
  RevokeLease();
  rig().Pass(seconds(1));
  Peer& abandoned = rig().Open();
  abandoned.Send(MakeConnectWithWill(0));
  abandoned.Publish("t", "Paho does not wait for CONNACK", QoS::k1);
  abandoned.Close();
  GrantLease();
  rig().Pass(seconds(1));
  EXPECT_FALSE(live.closed());
  EXPECT_EQ(CountWills(), 0U);
  EXPECT_EQ(rig().net_counters().closed[std::to_underlying(net::CloseCause::kNoLease)].Value(), 1U);
}

TEST_F(Pause, AScriptThatPublishedAndLeftWithoutALeaseIsStillRead) {
  RevokeLease();
  rig().Pass(seconds(1));
  Peer& script = rig().Open();
  script.Send(MakeConnectWithWill(0));
  script.Publish("will", "not a will", QoS::k0, true);
  script.Send(mqtt::Disconnect{});
  script.Close();
  GrantLease();
  rig().Pass(seconds(1));
  const auto received = watcher().TakePublishes();
  ASSERT_EQ(received.size(), 1U);
  EXPECT_EQ(received[0].payload, "not a will");
}

// Otherwise clients that retry would pile up unread on a node that has lost its quorum.
TEST_F(Pause, TheConnectTimeoutAppliesWithoutALease) {
  RevokeLease();
  Peer& peer = rig().Open();
  rig().Pass(seconds(6));
  EXPECT_TRUE(peer.closed());
}

}  // namespace
}  // namespace tern::session
