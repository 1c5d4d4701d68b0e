// A whole node under everything at once: clients that come, take each other's sessions, subscribe,
// publish with every QoS, unsubscribe and go in every way, on several reactors, while metrics are
// read. What the thread sanitizer sees of the broker, it sees here. In the middle of it one durable
// subscriber must get every message of one publisher, in order.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "broker/node/node.h"
#include "tests/net/sockets.h"
#include "tests/node/client.h"
#include "tests/node/folder.h"

namespace tern::node {
namespace {

using mqtt::QoS;
using std::chrono::milliseconds;

constexpr std::uint32_t kForever = mqtt::kSessionNeverExpires;

config::Settings Settings(const Folder& folder) {
  config::Settings settings;
  settings.node.name = "tern-0";
  settings.node.data_dir = folder.path().string();
  settings.storage.table_memory = 8U << 20U;
  settings.storage.free_bytes_min = 0;
  settings.node.threads = 3;
  settings.node.workers = 3;
  settings.auth.allow_anonymous = true;
  settings.listeners[0].bind = {"127.0.0.1", 0};
  settings.admin.http = {"127.0.0.1", 0};
  settings.mqtt.max_inflight = 8;
  settings.mqtt.max_grown_inflight = 0;
  return settings;
}

mqtt::Connect Connecting(std::string_view client_id, bool clean_start, std::uint32_t expiry_s) {
  mqtt::Connect connect;
  connect.client_id = client_id;
  connect.clean_start = clean_start;
  connect.properties.session_expiry_s = expiry_s;
  return connect;
}

// One of several that share a few client identifiers, so that they take each other's sessions.
class Wanderer {
 public:
  Wanderer(std::uint16_t port, std::uint64_t seed) : port_(port), random_(seed) {}

  void Run(int visits) {
    for (int i = 0; i < visits; ++i) Visit();
  }
  [[nodiscard]] int accepted() const { return accepted_; }

 private:
  std::uint64_t Below(std::uint64_t n) { return random_() % n; }
  QoS AnyQos() { return static_cast<QoS>(Below(3)); }
  std::string AnyTopic() {
    return "load/" + std::to_string(Below(3)) + "/" + std::to_string(Below(3));
  }
  std::string AnyFilter() {
    const std::string number = std::to_string(Below(3));
    switch (Below(4)) {
      case 0:
        return AnyTopic();
      case 1:
        return "load/+/" + number;
      case 2:
        return "$share/group" + number + "/load/#";
      default:
        return "load/" + number + "/#";
    }
  }

  void Visit() {
    TestClient client(port_);
    const std::string id = "wanderer" + std::to_string(Below(5));
    mqtt::Connect connect = Connecting(id, Below(3) == 0, Below(2) == 0 ? 0 : 3600);
    if (Below(2) == 0) {
      connect.will.emplace();
      connect.will->topic = "load/0/0";
      connect.will->qos = AnyQos();
      connect.will->delay_s = static_cast<std::uint32_t>(Below(2));
    }
    if (!client.Connect(connect)) return;
    ++accepted_;
    std::vector<std::string> filters;
    // Somebody else may take the identifier at any time; then the rest of the visit is over.
    for (int step = 0; step < 12; ++step) {
      switch (Below(6)) {
        case 0:
          filters.push_back(AnyFilter());
          if (!client.Subscribe(filters.back(), AnyQos())) return;
          break;
        case 1:
          if (filters.empty()) break;
          if (!client.Unsubscribe(filters[Below(filters.size())])) return;
          break;
        case 2:
          client.ReadFor(milliseconds(Below(5)));
          break;
        default: {
          const std::string payload(Below(10) == 0 ? 5000 : 20, 'x');
          if (!client.Publish(AnyTopic(), payload, AnyQos(), Below(5) == 0)) return;
        }
      }
    }
    if (Below(2) == 0) client.Disconnect();
  }

  const std::uint16_t port_;
  std::mt19937_64 random_;
  int accepted_ = 0;
};

// Reads /metrics until told to stop; returns how often.
int Scrape(std::uint16_t port, const std::atomic<bool>& stop) {
  int answers = 0;
  while (!stop) {
    auto socket = net::TestSocket::ConnectTo(port);
    socket.Send("GET /metrics HTTP/1.0\r\n\r\n");
    std::string answer;
    while (!socket.ended() && !socket.broken() && socket.WaitReadable(10'000)) {
      answer += socket.Receive();
    }
    if (answer.find("ternmq_connections ") != std::string::npos) ++answers;
  }
  return answers;
}

TEST(NodeUnderLoad, KeepsOrderAndLosesNothingWhileClientsComeAndGo_G1_G4_G5) {
  constexpr int kMessages = 150;
  constexpr int kWanderers = 4;
  constexpr int kVisits = 12;
  const Folder folder;
  const config::Settings settings = Settings(folder);
  Storage storage(settings, Chosen());
  Node node(settings, std::make_shared<const auth::AccessSet>(), storage);
  node.Start();
  const std::uint16_t port = node.ports().at(0);

  std::atomic<bool> stop{false};
  int scrapes = 0;
  std::thread scraper([&] { scrapes = Scrape(node.admin_port(), stop); });
  std::vector<Wanderer> wanderers;
  for (int i = 0; i < kWanderers; ++i) wanderers.emplace_back(port, 1000 + i);
  std::vector<std::thread> threads;
  for (Wanderer& wanderer : wanderers) threads.emplace_back([&] { wanderer.Run(kVisits); });

  // The subscriber is away now and then, and gets what it missed when it comes back.
  std::vector<int> received;
  std::atomic<bool> subscribed{false};
  std::thread subscriber([&] {
    while (received.size() < kMessages) {
      TestClient client(port);
      client.on_publish = [&](const mqtt::Publish& publish) {
        received.push_back(std::stoi(std::string(publish.payload.begin(), publish.payload.end())));
      };
      if (!client.Connect(Connecting("subscriber", false, kForever))) break;
      if (!client.session_present() && !client.Subscribe("checked", QoS::k2)) break;
      subscribed = true;
      const std::size_t enough = std::min<std::size_t>(kMessages, received.size() + 40);
      if (!client.ReadUntil([&] { return received.size() >= enough; })) break;
      client.Disconnect();
      // Nothing is in flight when it comes back: what comes behind the DISCONNECT does not count,
      // the broker takes no answer to it and sends it again.
      client.on_publish = nullptr;
      (void)client.ReadUntil([] { return false; });
    }
  });
  int published = 0;
  std::thread publisher([&] {
    while (!subscribed) std::this_thread::sleep_for(milliseconds(5));
    TestClient client(port);
    if (!client.Connect(Connecting("publisher", true, 0))) return;
    while (published < kMessages && client.Publish("checked", std::to_string(published), QoS::k2)) {
      ++published;
    }
  });

  publisher.join();
  subscriber.join();
  for (std::thread& thread : threads) thread.join();
  stop = true;
  scraper.join();
  node.Stop();

  EXPECT_EQ(published, kMessages);
  std::vector<int> all(kMessages);
  for (int i = 0; i < kMessages; ++i) all[static_cast<std::size_t>(i)] = i;
  EXPECT_THAT(received, testing::ContainerEq(all));
  EXPECT_GT(scrapes, 0);
  for (const Wanderer& wanderer : wanderers) EXPECT_GT(wanderer.accepted(), 0);
}

TEST(NodeUnderLoad, StopsWhileClientsAreBusy) {
  const Folder folder;
  const config::Settings settings = Settings(folder);
  Storage storage(settings, Chosen());
  Node node(settings, std::make_shared<const auth::AccessSet>(), storage);
  node.Start();
  const std::uint16_t port = node.ports().at(0);
  std::atomic<int> at_work{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&, i] {
      const std::string id = "busy" + std::to_string(i);
      TestClient client(port);
      ASSERT_TRUE(client.Connect(Connecting(id, true, i % 2 == 0 ? 0 : 100)));
      ASSERT_TRUE(client.Subscribe("busy/#", QoS::k1));
      ++at_work;
      while (client.Publish("busy/" + id, "x", QoS::k1)) {
      }
    });
  }
  while (at_work < 4) std::this_thread::sleep_for(milliseconds(5));
  std::this_thread::sleep_for(milliseconds(50));
  node.Stop();
  for (std::thread& thread : threads) thread.join();
}

}  // namespace
}  // namespace tern::node
