// Clients that are bridges of other brokers: subscription options, the state topic, refusals.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/mqtt/wire.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr std::string_view kEdgeState = "$SYS/broker/connection/edge/state";

mqtt::Connect MakeBridgeConnect(Version version = Version::k311, bool durable = false) {
  mqtt::Connect connect;
  connect.version = version;
  connect.bridge = true;
  connect.client_id = "edge";
  connect.clean_start = !durable;
  return connect;
}

mqtt::Connect AddStateWill(mqtt::Connect connect) {
  mqtt::Will& will = connect.will.emplace();
  will.topic = kEdgeState;
  will.payload = mqtt::AsBytes("0");
  will.qos = QoS::k1;
  will.retain = true;
  return connect;
}

// The payloads that have arrived, acknowledged; "!" marks RETAIN.
std::vector<std::string> TakeMarkedPayloads(Peer& peer) {
  const std::vector<Received> received = peer.TakePublishes();
  peer.Acknowledge(received);
  std::vector<std::string> payloads;
  payloads.reserve(received.size());
  for (const Received& one : received) payloads.push_back(one.payload + (one.retain ? "!" : ""));
  return payloads;
}

Rig::Options MakeOptionsWithAcl(std::string_view acl) {
  Rig::Options options;
  options.access.acl = auth::ParseAcl(acl).file;
  options.auth.deny_3_1_1 = config::Denied::kClose;
  return options;
}

// The parameter: whether the bridge's session is durable.
class BridgeSubscription : public testing::TestWithParam<bool> {};

TEST_P(BridgeSubscription, GetsNoEchoAndKeepsRetain) {
  for (const Version version : {Version::k31, Version::k311}) {
    Rig rig;
    Peer& bridge = rig.Connect(MakeBridgeConnect(version, GetParam()));
    Peer& local = rig.Connect("local", Version::k311);
    bridge.Subscribe("t/#", QoS::k2);
    local.Subscribe("t/#", QoS::k0);
    for (const QoS qos : {QoS::k0, QoS::k1, QoS::k2}) {
      bridge.Publish("t/up", "up", qos, false);
      bridge.Publish("t/up", "kept", qos, true);
      while (bridge.TakeAck()) continue;
    }
    EXPECT_THAT(TakeMarkedPayloads(bridge), IsEmpty());
    EXPECT_THAT(TakeMarkedPayloads(local), ElementsAre("up", "kept", "up", "kept", "up", "kept"));

    local.Publish("t/down", "down", QoS::k0, false);
    local.Publish("t/down", "kept", QoS::k0, true);
    EXPECT_THAT(TakeMarkedPayloads(bridge), ElementsAre("down", "kept!"));
    EXPECT_THAT(TakeMarkedPayloads(local), ElementsAre("down", "kept")) << "it is no bridge";
  }
}

TEST_P(BridgeSubscription, ThatIsSharedKeepsRetainButHasNoNoLocal) {
  Rig rig;
  Peer& bridge = rig.Connect(MakeBridgeConnect(Version::k311, GetParam()));
  bridge.Subscribe("$share/g/t", QoS::k0);
  bridge.Publish("t", "own", QoS::k0, true);
  EXPECT_THAT(TakeMarkedPayloads(bridge), ElementsAre("own!"));
}

INSTANTIATE_TEST_SUITE_P(EphemeralAndDurable, BridgeSubscription, testing::Bool());

TEST(BridgeClient, KeepsItsOptionsInAResumedSession) {
  Rig rig;
  Peer& first = rig.Connect(MakeBridgeConnect(Version::k311, true));
  first.Subscribe("t", QoS::k1);
  first.Close();
  rig.Connect("local").Publish("t", "queued", QoS::k1, true);
  Peer& second = rig.Connect(MakeBridgeConnect(Version::k311, true));
  EXPECT_THAT(TakeMarkedPayloads(second), ElementsAre("queued!"));
  second.Publish("t", "own");
  EXPECT_THAT(TakeMarkedPayloads(second), IsEmpty());
}

TEST(BridgeClient, ReportsItsStateWithoutRulesAndWithARuleForIt) {
  const Rig::Options with_rule =
      MakeOptionsWithAcl("topic read $SYS/#\npattern write $SYS/broker/connection/%c/state\n");
  for (const Rig::Options& options : {Rig::Options(), with_rule}) {
    Rig rig(options);
    Peer& bridge = rig.Connect(AddStateWill(MakeBridgeConnect()));
    bridge.Publish(kEdgeState, "1", QoS::k1, true);
    Peer& watcher = rig.Connect("watcher");
    watcher.Subscribe("$SYS/#", QoS::k1);
    EXPECT_THAT(TakeMarkedPayloads(watcher), ElementsAre("1!"));
    bridge.Close();
    rig.Settle();
    EXPECT_THAT(TakeMarkedPayloads(watcher), ElementsAre("0"));
    watcher.Subscribe(kEdgeState, QoS::k1);
    EXPECT_THAT(TakeMarkedPayloads(watcher), ElementsAre("0!"));
  }
}

TEST(BridgeClient, MayWriteNoStateTopicButItsOwn) {
  for (const Rig::Options& options : {Rig::Options(), MakeOptionsWithAcl("topic $SYS/#\n")}) {
    Rig rig(options);
    Peer& client = rig.Connect("edge");
    client.Publish(kEdgeState, "1", QoS::k1);
    EXPECT_EQ(client.TakeAck().value().reason, Reason::kNoMatchingSubscribers);
    for (const char* topic :
         {"$SYS/broker/connection/edgy/state", "$SYS/broker/connection/edge2/state",
          "$SYS/broker/connection//state", "$SYS/broker/connection/state",
          "$SYS/broker/connection/edge/state/x", "$SYS/broker/connection/edge/stats",
          "$SYS/Broker/connection/edge/state"}) {
      client.Publish(topic, "1", QoS::k1);
      EXPECT_EQ(client.TakeAck().value().reason, Reason::kNotAuthorized) << topic;
    }
    mqtt::Connect other = AddStateWill(MakeBridgeConnect());
    other.client_id = "other";
    Peer& refused = rig.Open(other.version);
    refused.Send(other);
    EXPECT_EQ(refused.TakeConnack().value().reason, Reason::kNotAuthorized);
  }
}

TEST(BridgeClient, StaysConnectedWhenItsStateIsDenied) {
  Rig rig(MakeOptionsWithAcl("topic t\ntopic read $SYS/#\n"));
  Peer& watcher = rig.Connect("watcher");
  watcher.Subscribe("$SYS/#", QoS::k1);
  Peer& bridge = rig.Connect(AddStateWill(MakeBridgeConnect()));
  bridge.Publish(kEdgeState, "1", QoS::k1, true);
  EXPECT_TRUE(bridge.TakeAck().has_value());
  EXPECT_FALSE(bridge.closed());
  EXPECT_EQ(rig.Dropped(DropReason::kNotAuthorized), 1U);

  // The will is gone, not merely denied for now.
  rig.UseAccess(MakeOptionsWithAcl("topic $SYS/#\n").access);
  bridge.Publish("t", "denied");
  EXPECT_TRUE(bridge.closed()) << "any other denial closes the connection";
  EXPECT_THAT(TakeMarkedPayloads(watcher), IsEmpty());
}

TEST(BridgeClient, IsRefusedInTheFormOfItsVersion) {
  for (const Version version : {Version::k31, Version::k311}) {
    Rig rig;
    mqtt::Connect connect = MakeBridgeConnect(version, true);
    connect.client_id = "";
    Peer& peer = rig.Open(version);
    peer.Send(connect);
    EXPECT_EQ(peer.TakeConnack().value().reason, Reason::kClientIdentifierNotValid);
  }
}

TEST(ReservedClientId, IsRefusedInEveryVersion) {
  Rig rig;
  for (const Version version : {Version::k31, Version::k311, Version::k5}) {
    for (const char* client_id : {"$bridge/cloud", "$bridge/", "$kafka/x"}) {
      mqtt::Connect connect;
      connect.version = version;
      connect.client_id = client_id;
      Peer& peer = rig.Open(version);
      peer.Send(connect);
      EXPECT_EQ(peer.TakeConnack().value().reason, Reason::kClientIdentifierNotValid) << client_id;
      EXPECT_TRUE(peer.closed());
    }
    for (const char* client_id : {"$bridge", "bridge/x", "a$kafka/x"}) {
      EXPECT_FALSE(rig.Connect(client_id, version).closed()) << client_id;
    }
  }
}

}  // namespace
}  // namespace tern::session
