// The shard's state machine against the store in memory, its slow, obvious model: the same clients
// do the same things at random; what each is sent, told and owed must be the same. A second replica
// applies the same entries and must have the same state after each.

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

#include "broker/store/state/shard.h"
#include "tests/routing/random_topics.h"
#include "tests/store/contract/store_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr std::uint16_t kWindow = 3;
constexpr std::uint32_t kExpiry = 30;
constexpr int kClients = 4;
constexpr int kTopics = 3;

mqtt::MessageView View(std::string_view topic, std::string_view payload, QoS qos) {
  mqtt::MessageView message;
  message.topic = topic;
  message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
  message.qos = qos;
  return message;
}

class Comparison {
 public:
  explicit Comparison(std::uint64_t seed) : random_(seed) {
    for (int i = 0; i < kClients; ++i) clients_.emplace_back().id = "c" + std::to_string(i);
  }

  void Step() {
    Pass(1);  // No two ends at the same millisecond: the model gives them no order.
    Client& client = clients_[Below(kClients)];
    switch (Below(12)) {
      case 0:
      case 1:
        return Open(client);
      case 2:
        if (client.connected) Close(client, Below(2) == 0);
        return;
      case 3:
        if (client.connected && client.durable) ChangeSubscription(client);
        return;
      case 4:
      case 5:
      case 6:
        return Publish();
      case 7:
      case 8:
        if (client.connected && client.durable) Acknowledge(client);
        return;
      case 9:
        if (client.connected && client.durable) TakeOrReleaseQos2(client);
        return;
      case 10:
        return Retain();
      default:
        return Pass(static_cast<std::uint64_t>(Below(10)) * 1000);
    }
  }

  // Everything that is owed, client by client.
  void CompareAll() {
    ASSERT_EQ(rig_.store_counters().sessions.Value(), Sessions());
    ASSERT_EQ(rig_.Retained(), RetainedOfShard());
    for (Client& client : clients_) {
      const SessionRecord* record = shard_.sessions().FindClient(client.id);
      if (client.connected) Close(client, false);
      record = shard_.sessions().FindClient(client.id);
      std::vector<std::string> owed;
      if (record != nullptr && record->durable) {
        for (const QueuedMessage& queued : record->queue.messages()) {
          owed.push_back(queued.received ? "release" : Payload(queued.message));
        }
      }
      const auto connection = rig_.Claim(client.id, {.expiry_s = kExpiry, .window = 60'000});
      ASSERT_EQ(rig_.session_present(connection), record != nullptr && record->durable);
      std::vector<std::string> sent;
      // A session that seems stuck gets one message at a time.
      for (auto some = rig_.TakeDeliveries(connection); !some.empty();
           some = rig_.TakeDeliveries(connection)) {
        for (const Delivered& delivered : some) {
          sent.push_back(delivered.release ? "release" : delivered.payload);
          if (!delivered.release) {
            ASSERT_EQ(delivered.duplicate, delivered.sequence <= record->queue.sent_up_to());
          }
          rig_.store().Finished(connection, delivered.sequence);
        }
      }
      ASSERT_EQ(owed, sent) << client.id;
    }
  }

 private:
  struct Client {
    std::string id;
    SessionId session;
    ConnectionHandle connection;
    bool connected = false;
    bool durable = false;
    std::uint64_t sent_up_to = 0;  // of this connection
    std::vector<Delivered> open;   // delivered and not finished
  };

  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  static std::string Payload(const session::MessageRef& message) {
    const auto payload = message->view().payload;
    return {payload.begin(), payload.end()};
  }
  std::string AnyTopic() { return "q/" + std::to_string(Below(kTopics)); }

  Applied Apply(EntryFields fields) {
    Applied applied;
    Applied of_second;
    const auto bytes = EncodeEntry({now_ms_, std::move(fields)});
    EXPECT_TRUE(shard_.Apply(bytes, applied).ok());
    EXPECT_TRUE(second_.Apply(bytes, of_second).ok());
    EXPECT_EQ(shard_.Hash(), second_.Hash());
    EXPECT_EQ(applied.outcome, of_second.outcome);
    return applied;
  }

  void Pass(std::uint64_t ms) {
    now_ms_ += ms;
    rig_.Pass(static_cast<std::int64_t>(ms));
    if (shard_.sessions().NextDeadlineMs() > now_ms_) return;
    Apply(PassTimeEntry{1000});
    DrainOutbox();
  }

  void Open(Client& client) {
    StoreRig::Asked asked;
    asked.clean_start = Below(4) == 0;
    asked.expiry_s = Below(4) == 0 ? 0 : kExpiry;
    asked.window = kWindow;
    const bool with_will = Below(2) == 0;
    const auto delay_s = static_cast<std::uint32_t>(Below(40));
    const std::string topic = AnyTopic();
    if (with_will) asked.will = StoreRig::WillAsked{topic, delay_s, false};
    // A takeover: the older connection ends first.
    const auto connection = rig_.Claim(client.id, asked);
    if (client.connected) {
      ASSERT_TRUE(rig_.taken_over(client.connection));
      Close(client, true);
    }
    ASSERT_TRUE(rig_.claimed(connection));
    OpenEntry open;
    open.client_id = client.id;
    open.connection = ConnectionId(connection.raw());
    open.clean_start = asked.clean_start;
    open.expiry_s = asked.expiry_s;
    open.window = kWindow;
    if (with_will) open.will = WillFields{delay_s, View(topic, "will", QoS::k1), {}};
    const Applied applied = Apply(open);
    DrainOutbox();
    ASSERT_EQ(applied.session_present, rig_.session_present(connection));
    client = {client.id, applied.session, connection, true, applied.durable, 0, {}};
  }

  void Close(Client& client, bool publish_will) {
    Take(client);
    rig_.End(client.connection, publish_will, std::nullopt, client.sent_up_to);
    Apply(CloseEntry{client.id,
                     ConnectionId(client.connection.raw()),
                     publish_will,
                     std::nullopt,
                     client.sent_up_to,
                     {},
                     false});
    DrainOutbox();
    client.connected = false;
  }

  // What the model has delivered; some of it is never written.
  void Take(Client& client) {
    for (Delivered& delivered : rig_.TakeDeliveries(client.connection)) {
      client.sent_up_to = std::max(client.sent_up_to, delivered.sequence);
      if (!delivered.release) client.open.push_back(delivered);
    }
  }

  void Acknowledge(Client& client) {
    Take(client);
    if (client.open.empty()) return;
    const std::size_t at = Below(client.open.size());
    Delivered& delivered = client.open[at];
    const bool receive = delivered.qos == QoS::k2 && !delivered.release && Below(2) == 0;
    using What = AcknowledgeEntry::What;
    if (receive) {
      rig_.store().Received(client.connection, delivered.sequence);
      delivered.release = true;
    } else {
      rig_.store().Finished(client.connection, delivered.sequence);
    }
    const Applied applied = Apply(AcknowledgeEntry{
        {{client.session, delivered.sequence, receive ? What::kReceived : What::kFinished}}});
    ASSERT_EQ(applied.outcome, Applied::Outcome::kDone);
    if (!receive) client.open.erase(client.open.begin() + static_cast<std::ptrdiff_t>(at));
  }

  void ChangeSubscription(Client& client) {
    const std::string filter = AnyTopic();
    if (Below(3) == 0) {
      const auto code = rig_.Unsubscribe(client.connection, filter);
      const Applied applied = Apply(UnsubscribeEntry{client.session, {filter}});
      ASSERT_EQ(applied.codes, std::vector<mqtt::Reason>{code});
      return;
    }
    session::SubscriptionOptions options;
    options.qos = Below(2) == 0 ? QoS::k1 : QoS::k2;
    const auto code = rig_.Subscribe(client.connection, filter, options.qos);
    const Applied applied = Apply(SubscribeEntry{client.session, {{filter, options, false}}});
    ASSERT_EQ(applied.codes, std::vector<mqtt::Reason>{code});
  }

  void Publish() {
    const std::string topic = AnyTopic();
    const std::string payload = std::to_string(++published_);
    const QoS qos = Below(2) == 0 ? QoS::k1 : QoS::k2;
    rig_.Publish(topic, payload, qos);
    Enqueue(View(topic, payload, qos));
  }

  // What the leader does: match, and log whom the message is for.
  void Enqueue(const mqtt::MessageView& message) {
    EnqueueEntry enqueue;
    enqueue.message = message;
    for (const Client& client : clients_) {
      const SessionRecord* record = shard_.sessions().FindClient(client.id);
      if (record == nullptr || !record->durable) continue;
      const KeptSubscription* found = record->subscriptions.Find(message.topic);
      if (found == nullptr) continue;
      enqueue.targets.push_back(
          {record->id, std::min(message.qos, found->options.qos), false, {}, {}});
    }
    if (!enqueue.targets.empty()) Apply(enqueue);
  }

  void DrainOutbox() {
    while (!shard_.outbox().items().empty()) {
      const ShardOutbox::Item item = shard_.outbox().items().front();
      Enqueue(item.message->view());
      Apply(TrimOutboxEntry{item.number});
    }
  }

  void TakeOrReleaseQos2(Client& client) {
    const auto packet_id = static_cast<std::uint16_t>(1 + Below(3));
    if (Below(2) == 0) {
      const auto count = static_cast<std::uint16_t>(1 + published_ % 3);
      std::vector<mqtt::Reason> expected;
      for (std::uint16_t each = packet_id; each < packet_id + count; ++each) {
        rig_.store().ReleaseQos2(client.connection, each);
        expected.push_back(rig_.released_reason);
      }
      ASSERT_EQ(Apply(ReleaseQos2Entry{client.session, packet_id, count}).codes, expected);
      return;
    }
    const std::string topic = AnyTopic();
    const std::string payload = std::to_string(++published_);
    const mqtt::MessageView message = View(topic, payload, QoS::k2);
    rig_.store().ReceiveQos2({client.connection, 0}, packet_id, message, {},
                             {client.connection, 1});
    Apply(TakeQos2Entry{client.session, packet_id, message});
    DrainOutbox();
  }

  void Retain() {
    const std::string topic = "r/" + std::to_string(Below(6));
    const std::string payload = Below(3) == 0 ? "" : std::to_string(++published_);
    mqtt::MessageView message = View(topic, payload, QoS::k1);
    message.retain = true;
    rig_.store().SetRetained(message, {}, {ConnectionHandle(0, 0, 1), 1});
    ASSERT_EQ(rig_.retained_reason, mqtt::Reason::kSuccess);
    Apply(RetainEntry{message, {}});
  }

  [[nodiscard]] std::int64_t Sessions() const {
    std::int64_t sessions = 0;
    for (const Client& client : clients_) {
      const SessionRecord* record = shard_.sessions().FindClient(client.id);
      sessions += record != nullptr && record->durable ? 1 : 0;
    }
    return sessions;
  }
  [[nodiscard]] std::map<std::string, std::string> RetainedOfShard() const {
    std::map<std::string, std::string> values;
    for (const auto& [topic, value] : shard_.retained().values()) {
      values[topic] = Payload(value.message);
    }
    return values;
  }

  std::mt19937_64 random_;
  StoreRig rig_;
  Shard shard_{ShardLimits{}};
  Shard second_{ShardLimits{}};
  std::vector<Client> clients_;
  std::uint64_t now_ms_ = 1000;
  int published_ = 0;
};

TEST(ShardModel, DoesWhatTheStoreInMemoryDoes_G1_G2_G5_G6_G7) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 30; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    Comparison comparison(seed + round);
    for (int step = 0; step < 300 && !testing::Test::HasFailure(); ++step) comparison.Step();
    if (testing::Test::HasFailure()) return;
    comparison.CompareAll();
    if (testing::Test::HasFailure()) return;
  }
}

}  // namespace
}  // namespace tern::replica
