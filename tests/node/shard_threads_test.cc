// What shard threads share and send each other, on real threads for the thread sanitizer.

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <numeric>
#include <string>
#include <thread>
#include <vector>

#include "broker/node/storage.h"
#include "broker/store/loop/store_link.h"
#include "tests/node/folder.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using net::ConnectionHandle;

constexpr std::uint32_t kPublishers = 6;  // of each ClientLoop
constexpr std::size_t kMessages = 10;     // of each publisher, before its will

template <typename Condition>
bool WaitUntil(const Condition& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
  while (!condition() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return condition();
}

// Stands for a reactor with durable clients. Slot 0 subscribes to everything. Each other slot
// publishes the digits to its own topic, with QoS 1 or retained with QoS 2, and leaves a retained
// will there.
class ClientLoop final : public EventSink, private session::Subscribers {
 public:
  using Payloads = std::map<std::string, std::string>;  // concatenated, by topic

  ClientLoop(std::uint32_t id, ShardLoops& store, routing::EpochDomain& epochs)
      : loop_(id, "clients"),
        reader_(epochs.Register()),
        link_(loop_, store),
        publisher_(routing::Destination::Reactor(id), store.shared().index,
                   routing::SharedStrategy::kRoundRobin, 1, outbox_, counters_) {
    publisher_.Wire(*this, link_);
    store.AddAsker(loop_, *this, outbox_);
  }

  void Connect(std::uint32_t slot) {
    loop_.PostCall([this, connection = ConnectionHandle(loop_.id(), slot, 1)] {
      const std::string name = GetName(connection);
      const session::Will will{MakeMessage(name, "!", QoS::k2), 0, {}};
      link_.Claim({connection, SharedText(name), false, 100, will, 8, {}});
    });
  }
  void Scan(const std::string& cursor = {}) {
    loop_.PostCall([this, cursor] {
      link_.ScanRetained({loop_.id(), 0, 1}, 1, "#", cursor, 5, {});
    });
  }
  void Submit(Event&& event) override {
    std::visit([&](const auto& body) { this->Handle(event.connection, body); }, event.body);
  }
  [[nodiscard]] net::Loop& loop() { return loop_; }

  std::atomic<bool> is_subscribed = false;
  std::atomic<std::size_t> deliveries = 0;
  std::atomic<bool> has_scanned = false;
  // For other threads once `has_scanned` is set.
  Payloads delivered;
  Payloads retained;

 private:
  static std::string GetName(ConnectionHandle connection) {
    return std::to_string(connection.reactor()) + "/" + std::to_string(connection.slot());
  }
  static session::MessageRef MakeMessage(std::string_view topic, std::string_view text, QoS qos) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = AsBytes(text);
    message.qos = qos;
    message.retain = qos == QoS::k2;
    return session::MessageRef(message);
  }
  static void Append(Payloads& payloads, const mqtt::MessageView& message) {
    payloads[std::string(message.topic)].append(message.payload.begin(), message.payload.end());
  }

  void PublishAndEnd(ConnectionHandle connection) {
    const QoS qos = connection.slot() % 2 == 0 ? QoS::k1 : QoS::k2;
    for (std::uint16_t id = 1; id <= std::uint16_t{kMessages}; ++id) {
      const auto message = MakeMessage(GetName(connection), std::to_string(id - 1), qos);
      if (qos == QoS::k2) {
        link_.ReceiveQos2({connection}, id, message->view(), {}, {connection, id});
      } else {
        session::Publication publication(message->view(), {}, {connection}, frames_);
        publisher_.Publish(publication, {connection, id});
      }
    }
    link_.End({connection, true, {}});
  }

  void Handle(ConnectionHandle connection, const event::Claimed& /*body*/) {
    if (connection.slot() != 0) return PublishAndEnd(connection);
    session::Subscription all;
    all.text = all.filter = "#";
    all.options.qos = QoS::k2;
    all.options.retain_handling = session::RetainHandling::kDoNotSend;
    link_.Subscribe(connection, {all});
  }
  void Handle(ConnectionHandle /*connection*/, const event::Subscribed& /*body*/) {
    is_subscribed = true;
  }
  void Handle(ConnectionHandle connection, const event::Delivery& body) {
    Append(delivered, body.delivery.message->view());
    ++deliveries;
    if (body.delivery.qos == QoS::k2) return link_.Received(connection, body.delivery.sequence);
    link_.Finished(connection, body.delivery.sequence);
  }
  void Handle(ConnectionHandle connection, const event::Release& body) {
    link_.Finished(connection, body.sequence);
  }
  void Handle(ConnectionHandle /*connection*/, const event::RetainedPage& body) {
    for (const session::MessageRef& message : body.messages) Append(retained, message->view());
    if (body.next) return Scan(*body.next);
    has_scanned = true;
  }
  void Handle(ConnectionHandle /*connection*/, const auto& /*body*/) {}
  void Deliver(session::Publication& /*publication*/, std::span<const session::SlotPick> /*slots*/,
               routing::Stamp /*stamp*/) override {
    ADD_FAILURE() << "no subscriber is ephemeral";
  }

  net::WorkerLoop loop_;
  routing::EpochDomain::Reader reader_;
  StoreLink link_;
  session::Outbox outbox_;
  session::Counters counters_;
  mqtt::FrameBuilder frames_;
  session::Publisher publisher_;
};

struct ShardThreads : testing::Test {
  ShardThreads() {
    for (const std::uint32_t id : {0U, 1U}) clients.emplace_back(id, store, epochs);
    store.Open();
    store.Start();
    for (ClientLoop& each : clients) each.loop().Start();
  }
  ~ShardThreads() override {
    for (ClientLoop& each : clients) {
      each.loop().RequestStop();
      each.loop().Join();
    }
    store.Stop();
    storage.Close();
  }

  [[nodiscard]] config::Settings MakeSettings() const {
    config::Settings made;
    made.node.name = "tern-0";
    made.node.data_dir = folder.path().string();
    made.storage.table_memory = 8U << 20U;
    made.storage.free_bytes_min = 0;
    made.storage.young_bytes = 1;  // Checkpoints run all the time.
    return made;
  }

  const node::Folder folder;
  const config::Settings settings = MakeSettings();
  node::Storage storage{settings, {}};
  routing::EpochDomain epochs;
  routing::Index index{epochs};
  ShardLoops store{{epochs, index, settings.mqtt, settings.cluster.shards, /*loops=*/3},
                   [this](net::Loop& loop, group::Transport* /*transport*/) {
                     return std::make_unique<ShardGroups>(loop, storage.backing());
                   }};
  std::deque<ClientLoop> clients;
};

TEST_F(ShardThreads, MessagesAndWillsArriveOnceAndInOrderDuringCheckpoints_G2_G4_G6_G7) {
  for (ClientLoop& each : clients) {
    each.Connect(0);
    ASSERT_TRUE(WaitUntil([&] { return each.is_subscribed.load(); }));
  }
  for (std::uint32_t slot = 1; slot <= kPublishers; ++slot) {
    for (ClientLoop& each : clients) each.Connect(slot);
  }
  for (ClientLoop& each : clients) {
    ASSERT_TRUE(WaitUntil([&] { return each.deliveries >= (kMessages + 1) * kPublishers * 2; }));
    each.Scan();
    ASSERT_TRUE(WaitUntil([&] { return each.has_scanned.load(); }));
    for (const auto& [topic, payloads] : each.delivered) {
      EXPECT_EQ(payloads, "0123456789!") << topic;
      EXPECT_EQ(each.retained[topic], "!") << topic;
    }
  }
  for (const auto& each : store.all()) {
    const Counter& rounds = each->hosting().host()->checkpoint_counters().rounds;
    EXPECT_TRUE(WaitUntil([&] { return rounds.Value() != 0; }));
  }
  EXPECT_TRUE(WaitUntil([&] { return store.CountUnanswered() == 0; }));
}

// An item is a message whose origin has its outbox as the slot, and its number as the hash.
struct ItemReceiver final : session::HandoffReceiver {
  void Receive(const session::HandoffBatch& batch) override {
    session::HandoffReader reader(batch);
    for (session::HandoffRecord record; reader.Next(record);) {
      numbers[record.origin.connection.slot()].push_back(record.origin.client_hash);
    }
  }

  std::map<std::uint32_t, std::vector<std::uint32_t>> numbers;
};

// The threads take the locks in opposite orders, and outboxes 1 and 3 share one.
TEST(DeliveredItems, TwoThreadsWithTheSameItemsDeliverEachOnceAndInOrder_G2_G4) {
  std::vector<std::uint32_t> numbers(2000);
  std::iota(numbers.begin(), numbers.end(), 1);
  DeliveredItems::Table table(2);
  net::WorkerLoop reactor(0, "reactor");
  ItemReceiver receiver;
  const auto deliver = [&](const std::vector<std::uint32_t>& sources) {
    session::Outbox outbox;
    outbox.AddReactor(reactor, receiver);
    DeliveredItems items(table, outbox);
    for (const std::uint32_t number : numbers) {
      for (const std::uint32_t source : sources) {
        if (!items.Insert({SourceId(source), number, 1})) continue;
        EXPECT_TRUE(outbox.Append(routing::Destination::Reactor(0), {}, {},
                                  {{0, source, 1}, number}, {}, {}));
      }
      items.Flush();
    }
  };
  std::thread other([&deliver] { deliver({1, 2, 3}); });
  deliver({2, 3, 1});
  other.join();
  while (reactor.inbox_depth() != 0) reactor.RunTurn(0);
  for (const std::uint32_t source : {1U, 2U, 3U}) EXPECT_EQ(receiver.numbers[source], numbers);
}

}  // namespace
}  // namespace tern::replica
