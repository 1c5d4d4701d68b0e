// The six quotas as clients see them on a single node with two reactors, on virtual time.

#include "broker/auth/account_source.h"
#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::ElementsAre;

class ClientQuotas : public testing::Test {
 protected:
  ClientQuotas() { rig_.UseListener({.policy = {true}, .tenant = "acme"}); }
  // A paused publisher would outlive the rigseconds(') sessions.
  void TearDown() override {
    SetQuotas({});
    rig_.Pass(seconds(1));
  }

  Rig::Options MakeOptions() {
    Rig::Options options;
    options.settings.queue_qos0 = true;
    options.reactors = 2;
    options.accounts = &source_;
    return options;
  }
  void SetQuotas(const tenancy::Quotas& quotas, tenancy::State state = {}) {
    auto accounts = std::make_shared<auth::Accounts>(*source_.Get());
    ++accounts->revision;
    accounts->tenants.Put({"acme", 1, quotas, state});
    accounts->reserves_tenant_prefix = true;
    source_.Publish(accounts);
    rig_.EnforceAccounts();
  }
  Peer& Join(std::string_view id, bool is_durable = false, std::uint32_t reactor = 0) {
    return rig_.Connect(id, mqtt::Version::k5, !is_durable, is_durable ? 1000 : 0, reactor);
  }
  Peer& Knock(std::string_view id, std::uint32_t expiry_s = 0, std::uint16_t keep_alive_s = 0) {
    mqtt::Connect connect;
    connect.client_id = id;
    connect.clean_start = true;
    connect.keep_alive_s = keep_alive_s;
    connect.properties.session_expiry_s = expiry_s;
    connect.will = {"will", mqtt::AsBytes("gone"), QoS::k0, false, 0, {}};
    Peer& peer = rig_.Open(mqtt::Version::k5, 1);
    peer.Send(connect);
    return peer;
  }
  static Reason ReadConnack(Peer& peer) { return peer.TakeConnack().value().reason; }
  static std::vector<std::uint8_t> Subscribe(Peer& peer, std::string_view letters) {
    std::vector<mqtt::Subscription> filters;
    for (const char& letter : letters) filters.push_back({{&letter, 1}, QoS::k0, false, false, 0});
    PacketBytes().Subscribe(filters).SendTo(peer);
    return peer.TakeSuback();
  }
  static void Flood(Peer& peer, std::string_view topic, int count, std::size_t bytes = 1) {
    PacketBytes packets;
    for (int i = 0; i < count; ++i) packets.Publish(topic, std::string(bytes, 'x'), 0, QoS::k0);
    packets.SendTo(peer);
  }
  // Returns the messages by topic; "" has all.
  std::map<std::string, int> Receive(Peer& peer, std::chrono::milliseconds time) {
    std::map<std::string, int> counts;
    for (; time > milliseconds(0); time -= milliseconds(10)) {
      rig_.Pass(milliseconds(10));
      for (const Received& message : peer.TakePublishes()) {
        ++counts[message.topic];
        ++counts[""];
      }
    }
    return counts;
  }
  Peer& Watch() {
    Peer& watcher = Join("watcher");
    watcher.Subscribe("#", QoS::k0);
    return watcher;
  }
  tenancy::Usage ReadUsage() {
    rig_.Pass(seconds(1));
    return rig_.store().shared().ledger.Read("acme");
  }
  std::uint64_t CountRejected(tenancy::Quota quota) {
    return ReadUsage().totals[tenancy::figure::kRejected + quota];
  }

  auth::AccountSource source_;
  Rig rig_{MakeOptions()};
};

TEST_F(ClientQuotas, OnlyATakeoverNeedsNoConnection) {
  SetQuotas({.max_connections = 2});
  Join("away", true).Close();
  Peer& watcher = Watch();
  Peer& first = Join("a");
  EXPECT_EQ(ReadConnack(Knock("away")), Reason::kQuotaExceeded);
  EXPECT_EQ(ReadUsage().sessions, 1U) << "a refused clean start ends no session";
  EXPECT_TRUE(watcher.TakePublishes().empty()) << "and has no will";

  SetQuotas({.max_connections = 1});
  Peer& second = Join("a", false, 1);
  EXPECT_TRUE(first.closed());
  EXPECT_EQ(ReadUsage().connections, 2U);
  second.Close();
  watcher.Close();
  rig_.Settle();
  EXPECT_EQ(ReadConnack(Knock("b")), Reason::kSuccess);
  EXPECT_EQ(CountRejected(tenancy::kConnections), 1U);
}

TEST_F(ClientQuotas, ConcurrentClaimsFillTheSessionsExactly) {
  SetQuotas({.max_sessions = 2});
  Join("old", true).Close();
  rig_.HoldStore();
  Peer& replacing = Knock("old", 1000);
  Peer& last = Knock("last", 1000);
  Peer& excess = Knock("excess", 1000);
  rig_.GoOn();
  EXPECT_EQ(ReadConnack(replacing), Reason::kSuccess);
  EXPECT_EQ(ReadConnack(last), Reason::kSuccess);
  EXPECT_EQ(ReadConnack(excess), Reason::kQuotaExceeded);
  Join("old", true);
  EXPECT_TRUE(rig_.session_present());
  EXPECT_EQ(ReadConnack(Knock("last")), Reason::kSuccess);  // ends its session
  EXPECT_EQ(ReadConnack(Knock("excess", 1000)), Reason::kSuccess);
  EXPECT_EQ(CountRejected(tenancy::kSessions), 1U);
}

TEST_F(ClientQuotas, ClientsThatEndWhileTheyWaitLeaveNoReservation) {
  SetQuotas({2, 1});
  rig_.HoldStore();
  for (const char* id : {"a", "b", "c"}) Knock(id, 1000);
  for (const std::uint32_t reactor : {0U, 1U}) rig_.sessions(reactor).DropAll("test");
  rig_.GoOn();
  const tenancy::Usage usage = ReadUsage();
  for (std::size_t i = 0; i < tenancy::figure::kInShards; ++i) EXPECT_EQ(usage.totals[i], 0U) << i;
}

TEST_F(ClientQuotas, OnlyNewSubscriptionsNeedRoom) {
  SetQuotas({.max_subscriptions = 3});
  Peer& durable = Join("d", true);
  Peer& ephemeral = Join("e", false, 1);
  EXPECT_THAT(Subscribe(durable, "a"), ElementsAre(0));
  EXPECT_THAT(Subscribe(ephemeral, "aabca"), ElementsAre(0, 0, 0, 0x97, 0));
  EXPECT_THAT(Subscribe(durable, "ba"), ElementsAre(0x97, 0));
  const std::string_view filter = "a";
  mqtt::Unsubscribe unsubscribe;
  unsubscribe.packet_id = 1;
  unsubscribe.filters = mqtt::TopicFilters(std::span(&filter, 1));
  PacketBytes().Add(unsubscribe).SendTo(ephemeral);
  EXPECT_THAT(Subscribe(durable, "abc"), ElementsAre(0, 0, 0x97));
  ephemeral.Close();
  durable.Close();
  EXPECT_EQ(ReadUsage().subscriptions, 2U);
  EXPECT_EQ(CountRejected(tenancy::kSubscriptions), 3U);
}

TEST_F(ClientQuotas, AFullTenantCanOnlyDeleteAndConsume) {
  SetQuotas({.max_stored_bytes = 1000});
  Peer& away = Join("away", true);
  away.Subscribe("q", QoS::k1);
  away.Close();
  Peer& watcher = Watch();
  Peer& peer = Join("p");
  const auto publish = [&](std::string_view topic, std::size_t bytes, QoS qos, bool retain) {
    peer.Publish(topic, std::string(bytes, 'x'), qos, retain);
    rig_.Pass(milliseconds(20));
    return peer.TakeAck().value().reason;
  };
  EXPECT_EQ(publish("r", 1, QoS::k1, true), Reason::kSuccess);
  EXPECT_EQ(publish("q", 1000, QoS::k1, false), Reason::kSuccess);
  EXPECT_EQ(publish("q", 1, QoS::k1, false), Reason::kQuotaExceeded);
  EXPECT_EQ(publish("q", 1, QoS::k2, false), Reason::kQuotaExceeded);
  peer.Publish("r2", "x", QoS::k0, true);
  peer.Publish("q", "delivered, but not queued");
  EXPECT_EQ(publish("r", 0, QoS::k1, true), Reason::kSuccess);
  EXPECT_EQ(watcher.TakePublishes().size(), 4U);
  EXPECT_EQ(CountRejected(tenancy::kStoredBytes), 3U);
  EXPECT_EQ(ReadUsage().totals[tenancy::figure::kDropped], 4U);
  EXPECT_EQ(rig_.Dropped(DropReason::kTenantFull), 4U);

  Peer& back = Join("away", true);
  const std::vector<Received> queued = back.TakePublishes();
  EXPECT_EQ(queued.size(), 1U);
  back.Acknowledge(queued);
  EXPECT_EQ(ReadUsage().stored_bytes, 0U);
  EXPECT_EQ(publish("q", 1, QoS::k1, false), Reason::kSuccess);
}

TEST_F(ClientQuotas, PublishersShareTheRateEvenlyAndLoseNothing) {
  SetQuotas({.publish_rate = 400});
  Peer& watcher = Watch();
  for (const std::string id : {"a", "b", "c", "d"})
    Flood(Join(id, false, id == "d" ? 1 : 0), id, 2000);
  std::map<std::string, int> counts = Receive(watcher, seconds(10));
  EXPECT_NEAR(counts[""], 4000, 250);
  for (const char* id : {"b", "c", "d"}) EXPECT_NEAR(counts[id], 1000, 100) << id;
  SetQuotas({});
  EXPECT_EQ(counts[""] + Receive(watcher, milliseconds(200))[""], 8000);
  const tenancy::Figures totals = ReadUsage().totals;
  for (const std::size_t pair : {tenancy::figure::kReceived, tenancy::figure::kSent}) {
    EXPECT_EQ(totals[pair], 8000U);
    EXPECT_EQ(totals[pair + 1], 7 * 8000U);
  }
  EXPECT_EQ(totals[tenancy::figure::kPaused], 0U);
}

TEST_F(ClientQuotas, ALongPauseForBytesDoesNotEndTheKeepAlive) {
  SetQuotas({.publish_rate = 1000, .publish_bytes_rate = 1'000'000'000});
  Peer& watcher = Watch();
  Peer& peer = Knock("p", 0, /*keep_alive_s=*/1);
  peer.Publish("draws credit at the old rate", "");
  SetQuotas({.publish_rate = 1000, .publish_bytes_rate = 100});
  Flood(peer, "t", 10, 300);
  EXPECT_EQ(Receive(watcher, seconds(10))["t"], 4);
  EXPECT_FALSE(peer.closed());
  EXPECT_EQ(CountRejected(tenancy::kByteRate), 4U);
}

TEST_F(ClientQuotas, NewConnectionsAndTakeoversDoNotEscapeTheRate) {
  SetQuotas({.publish_rate = 10});
  Peer& watcher = Watch();
  for (int i = 0; i < 100; ++i) {
    Peer& peer = Join(std::to_string(i));
    Flood(peer, "t", 20);
    if (i % 2 == 0) {
      peer.Close();
    } else {
      Knock(std::to_string(i));
    }
  }
  EXPECT_NEAR(Receive(watcher, seconds(5))["t"], 55, 2);
  SetQuotas({}, tenancy::State::kDisabled);
  EXPECT_EQ(ReadUsage().connections, 0U);
  EXPECT_LE(ReadUsage().totals[tenancy::figure::kReceived], 57U);
}

}  // namespace
}  // namespace tern::session
