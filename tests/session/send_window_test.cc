// The in-flight window that grows: SendWindow against a model of a client, then in a broker.
#include "broker/session/deliver/send_window.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

// A client with an endless backlog that handles one packet at a time.
struct WindowModel {
  // Returns the largest window until so many more deliveries are finished.
  std::uint16_t Run(int deliveries) {
    std::uint16_t largest = 0;
    while (deliveries > 0) {
      for (; in_flight < window.size(); ++next) {
        window.OnSent({next, ++in_flight, next % 50 == 0 ? std::max(bytes, rare_bytes) : bytes},
                      {1024}, now_us / 1000);
        Transmit(next, is_qos2, publish_us);
      }
      if (has_backlog) window.OnBacklog();
      const Response response = responses.front();
      responses.pop_front();
      now_us = response.at_us;
      if (response.is_pubrec) {
        window.OnReceived(response.sequence, now_us / 1000);
        Transmit(response.sequence, false, pubrel_us);
        continue;
      }
      window.OnFinished(response.sequence, now_us / 1000);
      --in_flight;
      --deliveries;
      largest = std::max(largest, window.size());
    }
    return largest;
  }
  void Transmit(std::uint64_t sequence, bool is_pubrec, std::uint64_t work_us) {
    busy_until_us = std::max(busy_until_us, now_us) + work_us;
    responses.push_back({busy_until_us + distance_us, sequence, is_pubrec});
  }

  struct Response {
    std::uint64_t at_us;
    std::uint64_t sequence;
    bool is_pubrec;
  };
  std::uint64_t distance_us = 50'000;
  std::uint64_t publish_us = 10;
  std::uint64_t pubrel_us = 0;
  std::uint64_t bytes = 100;
  bool is_qos2 = false;
  bool has_backlog = true;
  SendWindow window{32};
  std::uint64_t rare_bytes = 0;  // of every 50th delivery
  std::deque<Response> responses = {};
  // Both wrap in SendWindow soon.
  std::uint64_t now_us = (std::uint64_t{UINT32_MAX} - 70) * 1000;
  std::uint64_t next = UINT16_MAX - 40;
  std::uint64_t busy_until_us = 0;
  std::uint32_t in_flight = 0;
};

TEST(SendWindow, GrowsForAFastClientAtAnyDistance) {
  for (const std::uint64_t distance_us : {100, 50'000, 600'000}) {
    for (const bool is_qos2 : {false, true}) {
      WindowModel model{.distance_us = distance_us, .publish_us = 5, .is_qos2 = is_qos2};
      EXPECT_EQ(model.Run(5000), 1024) << distance_us;
    }
  }
}

TEST(SendWindow, StaysForASlowClientAtAnyDistance) {
  for (const std::uint64_t distance_us : {100, 50'000}) {
    for (const std::uint64_t work_us : {5000, 20'000, 3'000'000}) {
      EXPECT_EQ((WindowModel{distance_us, work_us}.Run(5000)), 32);
      EXPECT_EQ((WindowModel{distance_us, work_us, 0, 100, true}.Run(5000)), 32);
      EXPECT_EQ((WindowModel{distance_us, 0, work_us, 100, true}.Run(5000)), 32);
    }
  }
}

TEST(SendWindow, StaysWithoutABacklog) {
  EXPECT_EQ(WindowModel{.has_backlog = false}.Run(5000), 32);
}

TEST(SendWindow, ShrinksWhileTheClientIsSlow) {
  WindowModel model;
  ASSERT_EQ(model.Run(5000), 1024);
  model.publish_us = 10'000;
  model.Run(5000);
  EXPECT_EQ(model.Run(5000), 32);
  model.publish_us = 10;
  EXPECT_EQ(model.Run(5000), 1024);
}

TEST(SendWindow, IsBoundedInBytes) {
  WindowModel model{.bytes = 8192};
  EXPECT_EQ(model.Run(5000), 128);
  model.bytes = 1'000'000;
  EXPECT_EQ(model.Run(5000), 32);
}

TEST(SendWindow, GoesByTheMeanOfMixedSizes) {
  WindowModel model{.bytes = 2000, .rare_bytes = 40'000};
  EXPECT_EQ(model.Run(5000), 256);
  EXPECT_EQ(model.window.size(), 256);
  model.bytes = 40'000;
  model.Run(500);
  EXPECT_EQ(model.window.size(), 32);
}

TEST(SendWindow, KeepsItsSizeUnderANewLeader) {
  WindowModel model{.publish_us = 10'000, .window = SendWindow(32, 256)};
  EXPECT_EQ(model.Run(5000), 256);
  EXPECT_EQ(model.window.size(), 32);
}

struct WindowRig {
  explicit WindowRig(const config::Mqtt& settings = {}) : rig({.settings = settings}) {}

  Peer& Join(std::string_view id, bool is_durable, std::string_view filter = "t",
             std::uint16_t receive_maximum = UINT16_MAX) {
    mqtt::Connect connect;
    connect.version = mqtt::Version::k5;
    connect.client_id = id;
    connect.keep_alive_s = keep_alive_s;
    connect.clean_start = !is_durable;
    connect.properties.session_expiry_s = is_durable ? 1000 : 0;
    connect.properties.receive_maximum = receive_maximum;
    Peer& peer = rig.Connect(connect);
    if (!rig.session_present()) peer.Subscribe(filter, mqtt::QoS::k2);
    return peer;
  }
  void Publish(int count, mqtt::QoS qos = mqtt::QoS::k1) {
    while (count-- > 0) publisher.Publish("t", std::to_string(published++), qos);
  }
  // Acknowledges all that has come, every 50 ms. Returns what is in flight afterwards.
  std::vector<Received> RunRounds(Peer& peer, int rounds) {
    while (rounds-- > 0) {
      rig.Pass(std::chrono::milliseconds(50));
      peer.Acknowledge(peer.TakePublishes());
    }
    return peer.TakePublishes();
  }
  std::uint16_t GetLoggedWindow() {
    return rig.store().OfClient("s").view().FindSession("s")->window;
  }

  Rig rig;
  Peer& publisher = rig.Connect("p");
  int published = 0;
  std::uint16_t keep_alive_s = 0;
};

// The parameter: the session is durable.
using GrowingWindow = testing::TestWithParam<bool>;
INSTANTIATE_TEST_SUITE_P(Sessions, GrowingWindow, testing::Bool());

TEST_P(GrowingWindow, ADistantSubscriberGetsMoreUntilItSlowsDown) {
  WindowRig broker;
  Peer& peer = broker.Join("s", GetParam());
  broker.Publish(900);
  std::vector<Received> open = broker.RunRounds(peer, 3);
  EXPECT_EQ(open.size(), 128U);
  for (int round = 0; round < 3; ++round) {
    broker.rig.Pass(std::chrono::milliseconds(500));
    peer.Acknowledge(open);
    open = peer.TakePublishes();
  }
  EXPECT_EQ(open.size(), 32U);
  if (!GetParam()) return;
  EXPECT_EQ(broker.GetLoggedWindow(), 32);
}

TEST_P(GrowingWindow, ASlowDeviceStaysAt32) {
  WindowRig broker;
  Peer& peer = broker.Join("s", GetParam());
  broker.Publish(250);
  for (int round = 0; round < 6; ++round) {
    const std::vector<Received> open = peer.TakePublishes();
    ASSERT_EQ(open.size(), 32U);
    for (const Received& each : open) {
      broker.rig.Pass(std::chrono::milliseconds(2));
      peer.Acknowledge({each});
    }
  }
}

TEST_P(GrowingWindow, KeepAliveLimitsIt) {
  WindowRig broker;
  broker.keep_alive_s = 10;
  Peer& peer = broker.Join("s", GetParam());
  broker.Publish(400);
  EXPECT_EQ(broker.RunRounds(peer, 4).size(), 64U);
}

TEST_P(GrowingWindow, GrowsForAcknowledgementsAtIntervalsButNotForSlowBatches) {
  for (const bool is_slow : {false, true}) {
    WindowRig broker;
    Peer& peer = broker.Join("s", GetParam());
    broker.Publish(600);
    for (int round = 0; round < 4; ++round) {
      const std::vector<Received> open = peer.TakePublishes();
      broker.rig.Pass(std::chrono::milliseconds(is_slow ? 100 * std::ssize(open) : 10'000));
      peer.Acknowledge(open);
    }
    EXPECT_EQ(peer.TakePublishes().size(), is_slow ? 32U : 256U);
  }
}

TEST_P(GrowingWindow, AnotherBrokersBridgeGets20) {
  WindowRig broker;
  mqtt::Connect connect;
  connect.version = mqtt::Version::k311;
  connect.bridge = true;
  connect.client_id = "s";
  connect.clean_start = !GetParam();
  Peer& peer = broker.rig.Connect(connect);
  peer.Subscribe("t", mqtt::QoS::k2);
  broker.Publish(40, mqtt::QoS::k2);
  EXPECT_EQ(peer.TakePublishes().size(), 20U);
}

TEST_P(GrowingWindow, ReceiveMaximumIsFixed) {
  WindowRig broker;
  Peer& peer = broker.Join("s", GetParam(), "t", 32);
  broker.Publish(200);
  EXPECT_EQ(broker.RunRounds(peer, 3).size(), 32U);
}

TEST_P(GrowingWindow, AConfiguredWindowIsFixed) {
  config::Mqtt settings;
  settings.max_grown_inflight = 0;
  WindowRig broker(settings);
  Peer& peer = broker.Join("s", GetParam());
  broker.Publish(200);
  EXPECT_EQ(broker.RunRounds(peer, 3).size(), 32U);
}

TEST_P(GrowingWindow, OtherMembersOfAGroupKeepTheirShare) {
  WindowRig broker;
  Peer& grown = broker.Join("s", GetParam(), "$share/g/t");
  broker.Publish(200);
  ASSERT_GT(broker.RunRounds(grown, 3).size(), 32U);
  Peer& other = broker.Join("o", GetParam(), "$share/g/t");
  broker.Publish(20);
  EXPECT_EQ(grown.TakePublishes().size(), 10U);
  EXPECT_EQ(other.TakePublishes().size(), 10U);
}

TEST(GrownWindow, AGroupGetsBackWhatIsUnacknowledged) {
  WindowRig broker;
  Peer& grown = broker.Join("s", false, "$share/g/t");
  broker.Publish(200);
  const std::vector<Received> open = broker.RunRounds(grown, 3);
  ASSERT_EQ(open.size(), 72U);
  Peer& other = broker.Join("o", false, "$share/g/t", 1000);
  for (std::size_t i = 1; i < open.size(); i += 2) grown.Acknowledge({open[i]});
  grown.Close();
  const std::vector<Received> again = other.TakePublishes();
  ASSERT_EQ(again.size(), 36U);
  for (std::size_t i = 0; i < again.size(); ++i) EXPECT_EQ(again[i].payload, open[2 * i].payload);
}

TEST(GrownWindow, AReconnectRepeatsItBeginningWith32) {
  WindowRig broker;
  Peer& first = broker.Join("s", true);
  broker.Publish(128);
  broker.Publish(150, mqtt::QoS::k2);
  const std::vector<Received> open = broker.RunRounds(first, 3);
  ASSERT_EQ(open.size(), 128U);
  EXPECT_EQ(broker.GetLoggedWindow(), 128);
  first.Close();

  Peer& second = broker.Join("s", true);
  std::vector<Received> again = second.TakePublishes();
  EXPECT_EQ(again.size(), 32U);
  second.Ack(mqtt::PacketType::kPubrec, open.back().packet_id);
  EXPECT_FALSE(second.NextType()) << "after a PUBREL the repeat would be a new message";
  for (std::size_t i = 0; i < again.size(); ++i) {
    second.Acknowledge({again[i]});
    for (const Received& each : second.TakePublishes()) again.push_back(each);
    EXPECT_EQ(again[i].payload, std::to_string(128 + i));
    EXPECT_EQ(again[i].dup, i < open.size());
    EXPECT_TRUE(i >= open.size() || again[i].packet_id == open[i].packet_id);
  }
  EXPECT_EQ(again.size(), 150U);
}

TEST(GrownWindow, GrowsAfterAReconnectThatBeginsWithAPubrel) {
  WindowRig broker;
  Peer& first = broker.Join("s", true);
  broker.Publish(1, mqtt::QoS::k2);
  const mqtt::PacketId packet_id = first.TakePublishes().at(0).packet_id;
  first.Ack(mqtt::PacketType::kPubrec, packet_id);
  first.Close();
  broker.Publish(300);

  Peer& second = broker.Join("s", true);
  ASSERT_EQ(second.TakeAck().value().type, mqtt::PacketType::kPubrel);
  broker.rig.Pass(std::chrono::milliseconds(50));
  second.Ack(mqtt::PacketType::kPubcomp, packet_id);
  EXPECT_GT(broker.RunRounds(second, 3).size(), 32U);
}

TEST(GrownWindow, LeavesRoomForDropOldest) {
  config::Mqtt settings;
  settings.max_queued_messages = 512;
  settings.queue_full = config::QueueFull::kDropOldest;
  WindowRig broker(settings);
  Peer& peer = broker.Join("s", true);
  broker.Publish(400);
  std::vector<Received> open = broker.RunRounds(peer, 4);
  ASSERT_EQ(open.size(), 64U);
  broker.Publish(400);
  std::size_t delivered = 0;
  std::string last;
  for (; !open.empty(); open = peer.TakePublishes()) {
    delivered += open.size();
    last = open.back().payload;
    peer.Acknowledge(open);
  }
  EXPECT_EQ(delivered, 512U);
  EXPECT_EQ(last, "799");
}

}  // namespace
}  // namespace tern::session
