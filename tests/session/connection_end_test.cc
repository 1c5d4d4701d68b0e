// Every complete packet that was read before a connection ends takes effect, however it ends.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <vector>

#include "broker/mqtt/encoder.h"
#include "broker/session/client.h"
#include "tests/session/captured_log.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using std::chrono::seconds;

// Packets that a client sends in one write.
class Burst {
 public:
  template <typename Packet>
  Burst& Add(const Packet& packet) {
    EXPECT_TRUE(mqtt::Append(&bytes_, packet, Version::k5));
    return *this;
  }
  Burst& Publish(std::string_view topic, QoS qos, bool retain = false) {
    const std::string& payload = payloads_.emplace_back(std::to_string(payloads_.size()));
    mqtt::Publish publish;
    publish.topic = topic;
    publish.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    publish.qos = qos;
    publish.retain = retain;
    if (qos != QoS::k0) publish.packet_id = static_cast<mqtt::PacketId>(payloads_.size());
    return Add(publish);
  }
  // More than the receive maximum, so that some of them wait unparsed.
  static Burst OfManyRetained() {
    Burst burst;
    for (int i = 0; i < 100; ++i) burst.Publish("t/state", QoS::k1, true).Publish("t/a", QoS::k0);
    return burst;
  }
  [[nodiscard]] std::string_view bytes() const {
    return {reinterpret_cast<const char*>(bytes_.data()), bytes_.size()};
  }
  [[nodiscard]] const std::vector<std::string>& payloads() const { return payloads_; }

 private:
  std::vector<std::uint8_t> bytes_;
  std::vector<std::string> payloads_;
};

class ConnectionEnd : public testing::Test {
 protected:
  ConnectionEnd() { watcher_.Subscribe("t/#", QoS::k0); }

  Peer& ConnectScript(bool durable = false, bool will = false) {
    mqtt::Connect connect;
    connect.client_id = "script";
    connect.clean_start = !durable;
    connect.properties.session_expiry_s = durable ? 100 : 0;
    if (will) connect.will.emplace().topic = "t/will";
    return rig_.Connect(connect);
  }
  Client* FindScript() {
    const auto clients = rig_.sessions().clients();
    const auto found = std::ranges::find_if(clients, [](const auto& client) {
      return client != nullptr && client->client_id() == "script";
    });
    return found == clients.end() ? nullptr : found->get();
  }
  std::vector<std::string> Watched() {
    std::vector<std::string> payloads;
    for (const Received& message : watcher_.TakePublishes()) payloads.push_back(message.payload);
    return payloads;
  }

  Rig rig_;
  Peer& watcher_ = rig_.Connect("watcher");
};

enum class EndedBy { kDisconnect, kDisconnectAndClose, kClose, kTakeover, kKick, kDrain, kGarbage };

class EveryEnd : public ConnectionEnd,
                 public testing::WithParamInterface<std::tuple<EndedBy, bool>> {};

TEST_P(EveryEnd, LetsWhatWasReadTakeEffectInOrder) {
  const auto [ended_by, durable] = GetParam();
  Peer& script = ConnectScript(durable);
  Burst burst = Burst::OfManyRetained();
  if (ended_by == EndedBy::kDisconnect || ended_by == EndedBy::kDisconnectAndClose) {
    burst.Add(mqtt::Disconnect{});
  }
  rig_.HoldStore();
  script.SendBytes(std::string(burst.bytes()) + (ended_by == EndedBy::kGarbage ? "\xff\x01x" : ""));
  if (ended_by == EndedBy::kClose || ended_by == EndedBy::kDisconnectAndClose) script.Close();
  if (ended_by == EndedBy::kTakeover) rig_.sessions().events().OnTakenOver(FindScript()->handle());
  if (ended_by == EndedBy::kDrain)
    FindScript()->ending().SendAway(Reason::kUseAnotherServer, "drained");
  if (ended_by == EndedBy::kKick) {
    FindScript()->ending().Close(Reason::kAdministrativeAction, "kicked",
                                 net::CloseCause::kRequested);
  }
  rig_.Pass(seconds(3));
  rig_.GoOn();

  EXPECT_EQ(Watched(), burst.payloads());
  EXPECT_EQ(FindScript(), nullptr);
  EXPECT_EQ(rig_.Dropped(DropReason::kUnprocessed), 0U);
}

INSTANTIATE_TEST_SUITE_P(
    EphemeralAndDurable, EveryEnd,
    testing::Combine(testing::Values(EndedBy::kDisconnect, EndedBy::kDisconnectAndClose,
                                     EndedBy::kClose, EndedBy::kTakeover, EndedBy::kKick,
                                     EndedBy::kDrain, EndedBy::kGarbage),
                     testing::Bool()));

TEST_F(ConnectionEnd, ADisconnectThatWaitsBehindAPauseCancelsTheWill_G6) {
  Peer& script = ConnectScript(false, true);
  Burst burst = Burst::OfManyRetained();
  rig_.HoldStore();
  script.SendBytes(burst.Add(mqtt::Disconnect{}).bytes());
  script.Close();
  rig_.Settle();
  rig_.GoOn();
  EXPECT_EQ(Watched(), burst.payloads());
}

TEST_F(ConnectionEnd, ATakeoverDoesNotOvertakeInputThatHasArrived_G4_G6) {
  for (const bool closes : {true, false}) {
    Peer& script = ConnectScript(false, true);
    Burst burst = Burst::OfManyRetained();
    script.SendUnread(burst.Add(mqtt::Disconnect{}).bytes());
    if (closes) script.Close();
    rig_.sessions().events().OnTakenOver(FindScript()->handle());
    rig_.Settle();
    EXPECT_EQ(Watched(), burst.payloads()) << closes;
  }
}

TEST_F(ConnectionEnd, TheWillComesAfterTheClientsLastMessages) {
  Peer& script = ConnectScript(false, true);
  rig_.HoldStore();
  script.SendBytes(Burst().Publish("t/state", QoS::k1, true).bytes());
  script.Close();
  rig_.Settle();
  rig_.GoOn();
  EXPECT_THAT(Watched(), testing::ElementsAre("0", ""));
}

TEST_F(ConnectionEnd, AScriptThatDoesNotWaitForConnackIsHeard) {
  mqtt::Connect connect;
  connect.client_id = "script";
  Burst burst;
  burst.Add(connect).Publish("t/state", QoS::k1, true).Publish("t/a", QoS::k0);
  rig_.HoldStore();
  Peer& script = rig_.Open();
  script.SendBytes(burst.Add(mqtt::Disconnect{}).bytes());
  script.Close();
  rig_.Settle();
  rig_.GoOn();
  EXPECT_EQ(Watched(), burst.payloads());
}

TEST_F(ConnectionEnd, ADurableSubscribeBehindAPauseIsStored) {
  Peer& script = ConnectScript(true);
  const mqtt::Subscription wanted{"mail", QoS::k1, false, false, 0};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = 999;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  rig_.HoldStore();
  script.SendBytes(Burst::OfManyRetained().Add(subscribe).bytes());
  rig_.sessions().events().OnTakenOver(FindScript()->handle());
  rig_.Settle();
  rig_.GoOn();
  rig_.Connect("sender").Publish("mail", "hello", QoS::k1);
  EXPECT_EQ(ConnectScript(true).TakePublishes().size(), 1U);
}

TEST_F(ConnectionEnd, PacketsBehindAProtocolErrorOrDisconnectHaveNoEffect) {
  const std::string late(Burst().Publish("t/late", QoS::k0).bytes());
  for (const std::string& end :
       {std::string("\xff\x01x"), std::string(Burst().Add(mqtt::Disconnect{}).bytes())}) {
    Peer& script = ConnectScript(true);
    std::string bytes(Burst().Publish("t/state", QoS::k1, true).bytes());
    script.SendBytes(bytes.append(end).append(late));
    EXPECT_EQ(Watched().size(), 1U);
    EXPECT_EQ(rig_.Dropped(DropReason::kUnprocessed), 0U);
  }
}

TEST_F(ConnectionEnd, ASharedGroupDoesNotPickAMemberThatIsFinishing) {
  Peer& other = rig_.Connect("other");
  Peer& script = ConnectScript();
  other.Subscribe("$share/g/jobs", QoS::k0);
  script.Subscribe("$share/g/jobs", QoS::k0);
  rig_.HoldStore();
  script.SendBytes(Burst().Publish("t/state", QoS::k1, true).Add(mqtt::Disconnect{}).bytes());
  for (int i = 0; i < 4; ++i) watcher_.Publish("jobs", "job");
  EXPECT_EQ(other.TakePublishes().size(), 4U);
}

TEST_F(ConnectionEnd, AStoreThatDoesNotAnswerDelaysItForALimitedTime_G9) {
  Peer& script = ConnectScript();
  const Burst burst = Burst::OfManyRetained();
  rig_.HoldStore();
  script.SendBytes(burst.bytes());
  rig_.sessions().events().OnTakenOver(FindScript()->handle());
  rig_.Pass(seconds(9));
  ASSERT_NE(FindScript(), nullptr);
  rig_.Pass(seconds(2));
  EXPECT_EQ(FindScript(), nullptr);
  // What was parsed is routed, and the rest is counted.
  const std::size_t routed = config::Mqtt().publish_window;
  EXPECT_EQ(Watched().size(), routed);
  EXPECT_EQ(rig_.Dropped(DropReason::kUnprocessed), burst.payloads().size() - routed);
}

TEST_F(ConnectionEnd, UnprocessedMessagesAreLoggedWithTheirNumber) {
  const CapturedLog captured;
  Peer& script = ConnectScript();
  rig_.HoldStore();
  script.SendBytes(Burst().Publish("t/a", QoS::k1, true).Publish("t/b", QoS::k0).bytes());
  FindScript()->ending().Drop("cut off");
  rig_.GoOn();
  constexpr const char* kFields = "reason=unprocessed dropped=2\n";
  EXPECT_THAT(captured.Await(kFields),
              testing::AllOf(testing::HasSubstr("unacknowledged messages dropped"),
                             testing::HasSubstr(kFields)));
}

TEST_F(ConnectionEnd, ADisconnectDoesNotWaitForeverAndAcknowledgesNothingUnstored_G1) {
  Peer& script = ConnectScript(true);
  rig_.HoldStore();
  script.SendBytes(Burst().Publish("t/state", QoS::k1, true).Add(mqtt::Disconnect{}).bytes());
  rig_.Pass(seconds(11));
  EXPECT_EQ(Watched().size(), 1U);
  EXPECT_FALSE(script.NextType().has_value());
  rig_.GoOn();
  EXPECT_TRUE(script.closed());
  EXPECT_TRUE(Watched().empty());
}

TEST_F(ConnectionEnd, ANodeThatWasCutOffRoutesNothingMoreAndCountsIt_G8) {
  Peer& script = ConnectScript();
  const Burst burst = Burst::OfManyRetained();
  rig_.HoldStore();
  script.SendBytes(burst.bytes());
  FindScript()->ending().Drop("cut off");
  rig_.GoOn();
  EXPECT_TRUE(Watched().empty());
  EXPECT_EQ(rig_.Dropped(DropReason::kUnprocessed), burst.payloads().size());
}

}  // namespace
}  // namespace tern::session
