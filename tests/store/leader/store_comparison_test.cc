// The replicated store against the model in memory: the same clients do the same things at random,
// and both stores say, send, keep and count the same after each.
//
// Left out is what both may do in one of two orders: a will that meets the end of its own client's
// session, or of another that ends at the same time (so only the first client, which has none and
// does not expire, gets wills), and what members of a shared group leave to others that end at the
// same time (shared_group_test.cc has groups). Nor do retained messages expire: until when one that
// is over counts in the limit is not the same. With several shards no subscription replays retained
// messages, because a replay from other shards skips the topics that were just sent live.

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "tests/routing/random_topics.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr int kClients = 5;
constexpr std::uint32_t kWindow = 3;

config::Mqtt Settings() {
  config::Mqtt settings;
  settings.max_subscriptions = 4;
  settings.retain_max_messages = 3;
  return settings;
}

class Comparison {
 public:
  Comparison(std::uint64_t seed, const config::Mqtt& settings, const LedStore::Storage& storage)
      : replays_retained_(storage.shards == 1),
        random_(seed),
        model_(settings, MakeModelStore),
        led_(settings, [&storage](const auto& environment) {
          return std::make_unique<LedStore>(environment, storage);
        }) {
    for (int i = 0; i < kClients; ++i) clients_.push_back({"c" + std::to_string(i), {}, {}});
  }

  void Step() {
    // No two ends at the same millisecond: the model gives them no order.
    Both([](StoreRig& rig) { rig.Pass(1); });
    Client& client = clients_[Below(kClients)];
    switch (Below(14)) {
      case 0:
      case 1:
        Claim(client);
        break;
      case 2:
        End(client);
        break;
      case 3:
      case 4:
        Subscribe(client);
        break;
      case 5:
      case 6:
      case 7:
        Publish();
        break;
      case 8:
      case 9:
      case 10:
        Acknowledge(client);
        break;
      case 11:
        TakeOrRelease(client);
        break;
      case 12:
        Both([pass = static_cast<std::int64_t>(Below(10)) * 1000](StoreRig& rig) {
          rig.Pass(pass);
        });
        break;
      default:
        Publish(true);
        break;
    }
    Compare();
  }
  // What the tables have need not stay in memory.
  void Checkpoint() { static_cast<LedStore&>(led_.tested()).host().Checkpoint(); }

 private:
  struct Client {
    std::string id;
    ConnectionHandle connection;
    std::vector<Delivered> open;  // delivered and not finished
  };

  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  QoS AnyQos() { return static_cast<QoS>(Below(3)); }
  std::string AnyTopic() { return "t/" + std::to_string(Below(4)); }
  std::string AnyFilter() {
    switch (Below(4)) {
      case 0:
        return "t/#";
      case 1:
        return "t/+";
      default:
        return AnyTopic();
    }
  }

  template <typename Action>
  void Both(Action action) {
    action(model_);
    action(led_);
  }

  void Claim(Client& client) {
    StoreRig::Asked asked;
    asked.clean_start = Below(4) == 0;
    const bool gets_wills = &client == &clients_.front();
    const std::uint32_t kept_s = gets_wills ? mqtt::kSessionNeverExpires : 30;
    asked.expiry_s = Below(4) == 0 ? 0 : kept_s;
    asked.window = kWindow;
    if (!gets_wills && Below(3) == 0) {
      asked.will = StoreRig::WillAsked{"w/" + std::to_string(Below(4)),
                                       static_cast<std::uint32_t>(Below(40)), Below(3) == 0};
    }
    const ConnectionHandle older = client.connection;
    client.connection = model_.Claim(client.id, asked);
    ASSERT_EQ(led_.Claim(client.id, asked), client.connection);
    all_.push_back(client.connection);
    client.open.clear();
    if (!older) return;
    Both([&](StoreRig& rig) { ASSERT_FALSE(rig.claimed(client.connection)) << "(G5)"; });
    Both([&](StoreRig& rig) { rig.End(older); });
  }

  void End(Client& client) {
    if (!client.connection) return;
    const bool publish_will = Below(2) == 0;
    const auto expiry_s = Below(4) == 0 && &client != &clients_.front()
                              ? std::optional(static_cast<std::uint32_t>(Below(2) * 20))
                              : std::nullopt;
    // Some of what was delivered was never written.
    const std::uint64_t sent_up_to = client.open.empty() ? 0 : client.open.back().sequence;
    const auto told = Below(2) == 0 ? std::nullopt : std::optional(sent_up_to);
    Both([&](StoreRig& rig) { rig.End(client.connection, publish_will, expiry_s, told); });
    client.connection = {};
    client.open.clear();
  }

  void Subscribe(Client& client) {
    if (!client.connection || !durable(client)) return;
    const bool wills = &client == &clients_.front() && Below(2) == 0;
    const std::string filter = wills ? "w/#" : AnyFilter();
    if (Below(3) == 0) {
      ASSERT_EQ(model_.Unsubscribe(client.connection, filter),
                led_.Unsubscribe(client.connection, filter));
      return;
    }
    const QoS qos = AnyQos();
    const auto identifier = static_cast<std::uint32_t>(Below(3));
    const mqtt::Reason granted =
        model_.Subscribe(client.connection, filter, qos, identifier, replays_retained_);
    ASSERT_EQ(led_.Subscribe(client.connection, filter, qos, identifier, replays_retained_),
              granted);
    if (mqtt::IsError(granted)) return;
    // The leader looks at the queue now, and drops what has expired. The model does so only when
    // something is finished.
    Both([&](StoreRig& rig) { rig.store().Finished(client.connection, UINT64_MAX); });
  }

  bool durable(const Client& client) { return model_.durable(client.connection); }

  void Publish(bool retain = false) {
    const std::string topic = AnyTopic();
    const std::string payload = retain && Below(3) == 0 ? "" : std::to_string(++published_);
    const QoS qos = AnyQos();
    const std::uint32_t expiry_s =
        !retain && Below(4) == 0 ? static_cast<std::uint32_t>(1 + Below(9)) : mqtt::kNoExpiry;
    Both([&](StoreRig& rig) { rig.Publish(topic, payload, qos, retain, expiry_s); });
    ASSERT_EQ(model_.retained_reason, led_.retained_reason);
  }

  void Acknowledge(Client& client) {
    if (!client.connection || client.open.empty()) return;
    const std::size_t at = Below(client.open.size());
    Delivered& delivered = client.open[at];
    if (delivered.qos == QoS::k2 && !delivered.release) {
      Both([&](StoreRig& rig) { rig.store().Received(client.connection, delivered.sequence); });
    } else {
      Both([&](StoreRig& rig) { rig.store().Finished(client.connection, delivered.sequence); });
    }
    client.open.erase(client.open.begin() + static_cast<std::ptrdiff_t>(at));
  }

  void TakeOrRelease(Client& client) {
    if (!client.connection || !durable(client)) return;
    const auto packet_id = static_cast<std::uint16_t>(1 + Below(3));
    if (Below(2) == 0) {
      Both([&](StoreRig& rig) { rig.store().ReleaseQos2(client.connection, packet_id); });
      return;
    }
    const std::string topic = AnyTopic();
    const std::string payload = std::to_string(++published_);
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    message.qos = QoS::k2;
    message.retain = Below(3) == 0;
    Both([&](StoreRig& rig) {
      rig.store().ReceiveQos2({client.connection, 0}, packet_id, message, {},
                              {client.connection, 1});
    });
  }

  void Compare() {
    for (const ConnectionHandle connection : all_) {
      const auto of_model = model_.TakeDeliveries(connection);
      ASSERT_EQ(led_.TakeDeliveries(connection), of_model);
      for (Client& client : clients_) {
        if (client.connection != connection) continue;
        for (const Delivered& delivered : of_model) {
          if (delivered.sequence != 0) client.open.push_back(delivered);
        }
      }
      ASSERT_EQ(led_.claimed(connection), model_.claimed(connection));
      ASSERT_EQ(led_.session_present(connection), model_.session_present(connection));
      ASSERT_EQ(led_.durable(connection), model_.durable(connection));
      ASSERT_EQ(led_.taken_over(connection), model_.taken_over(connection));
      ASSERT_EQ(led_.ended(connection), model_.ended(connection));
    }
    ASSERT_EQ(led_.released_reason, model_.released_reason);
    ASSERT_EQ(led_.published, model_.published);
    CompareCounts();
    ASSERT_EQ(led_.Retained(), model_.Retained());
  }

  void CompareCounts() {
    const StoreCounters& led = led_.store_counters();
    const StoreCounters& model = model_.store_counters();
    ASSERT_EQ(led.sessions.Value(), model.sessions.Value());
    ASSERT_EQ(led.subscriptions.Value(), model.subscriptions.Value());
    ASSERT_EQ(led.queued.Value(), model.queued.Value());
    ASSERT_EQ(led.wills_published.Value(), model.wills_published.Value());
    ASSERT_EQ(led.sessions_expired.Value(), model.sessions_expired.Value());
    for (std::size_t reason = 0; reason < session::kDropReasons; ++reason) {
      ASSERT_EQ(led_.Dropped(static_cast<session::DropReason>(reason)),
                model_.Dropped(static_cast<session::DropReason>(reason)))
          << session::ToString(static_cast<session::DropReason>(reason));
    }
  }

  const bool replays_retained_;
  std::mt19937_64 random_;
  StoreRig model_;
  StoreRig led_;
  std::vector<Client> clients_;
  std::vector<ConnectionHandle> all_;
  int published_ = 0;
};

// With tables, few queued messages are in memory, or none but those on their way to a client.
void CompareShards(std::uint32_t shards, std::uint64_t seed, table::Engine* tables) {
  SCOPED_TRACE(std::to_string(shards) + " shards");
  for (std::uint64_t round = 0; round < 12; ++round) {
    SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
    if (tables != nullptr) {
      for (std::uint32_t shard = 0; shard < LedStore::kShards; ++shard) {
        ASSERT_TRUE(tables->DropShard(table::ShardId(shard)).ok());
      }
    }
    Comparison comparison(seed + round, Settings(),
                          {.tables = tables, .queue_memory = round % 3 * 200, .shards = shards});
    for (int step = 0; step < 150; ++step) {
      SCOPED_TRACE("step " + std::to_string(step));
      comparison.Step();
      if (testing::Test::HasFailure()) return;
      if (tables != nullptr && step % 3 == 0) comparison.Checkpoint();
    }
  }
}

void CompareFrom(std::uint64_t seed, table::Engine* tables = nullptr) {
  for (const std::uint32_t shards : {1U, LedStore::kShards}) CompareShards(shards, seed, tables);
}

TEST(StoreComparison, DoesWhatTheModelDoes_G2_G4_G5_G6_G7) {
  CompareFrom(routing::TestSeed());
}

TEST(StoreComparison, WhereverMessagesAreItDoesTheSame_G2_G4_G5_G6_G7) {
  TableRig tables;
  CompareFrom(routing::TestSeed(), &tables.engine());
}

// Seeds that have shown a difference.
TEST(StoreComparison, DoesWhatItOnceDidNot) {
  // Retained messages that had expired stood in the way of others.
  CompareFrom(2516435277306620617U);
  // A shard refused a retained message that the broker had room for.
  CompareFrom(557277698674645732U);
  // Two retained messages of one moment were given the same room.
  CompareFrom(14785227464324647251U);
}

}  // namespace
}  // namespace tern::replica
