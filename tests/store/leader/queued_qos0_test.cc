// mqtt.queue_qos0: QoS 0 is queued for offline sessions, in order and at most once.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class QueuedQos0Test : public testing::Test {
 protected:
  static config::Mqtt MakeSettings() {
    config::Mqtt settings;
    settings.queue_qos0 = true;
    settings.max_queued_messages = 4;
    return settings;
  }

  ConnectionHandle Connect(std::uint32_t window = 32) {
    return rig_.Claim("c", {.expiry_s = mqtt::kSessionNeverExpires, .window = window});
  }
  void SubscribeAndLeave(mqtt::QoS qos) {
    const ConnectionHandle connection = Connect();
    rig_.Subscribe(connection, "t", qos);
    rig_.End(connection);
  }
  // Payload and QoS of each delivery, such as "a0 b1 ". Acknowledges them.
  std::string Receive(ConnectionHandle connection) {
    std::string received;
    for (auto some = rig_.TakeDeliveries(connection); !some.empty();
         some = rig_.TakeDeliveries(connection)) {
      for (const Delivered& delivery : some) {
        received += delivery.payload + std::to_string(static_cast<int>(delivery.qos)) + " ";
        EXPECT_FALSE(delivery.qos == mqtt::QoS::k0 && delivery.duplicate) << "[MQTT-3.3.1-2]";
        if (delivery.sequence != 0) rig_.store().Finished(connection, delivery.sequence);
      }
    }
    return received;
  }
  LedStore& led() { return static_cast<LedStore&>(rig_.tested()); }

  StoreRig rig_{MakeSettings(), MakeLedStore};
};

TEST_F(QueuedQos0Test, IsQueuedInOrderUpToTheLimitAndSurvivesARestart) {
  SubscribeAndLeave(mqtt::QoS::k1);
  rig_.Publish("t", "a", mqtt::QoS::k0);
  rig_.Publish("t", "b", mqtt::QoS::k1);
  led().Restart();
  for (const char* payload : {"c", "d", "e"}) rig_.Publish("t", payload, mqtt::QoS::k0);
  EXPECT_EQ(Receive(Connect()), "a0 b1 c0 d0 ");
  EXPECT_EQ(rig_.Dropped(session::DropReason::kQueueFull), 1U);
  EXPECT_EQ(rig_.queued(), 0);
}

TEST_F(QueuedQos0Test, AQos0SubscriptionQueuesEveryQosAsQos0) {
  SubscribeAndLeave(mqtt::QoS::k0);
  rig_.Publish("t", "a", mqtt::QoS::k2);
  rig_.Publish("t", "b", mqtt::QoS::k0);
  EXPECT_EQ(Receive(Connect()), "a0 b0 ");
}

TEST_F(QueuedQos0Test, ALiveMessageOvertakesNoQueuedOne_G4) {
  SubscribeAndLeave(mqtt::QoS::k1);
  for (const char* payload : {"a", "b"}) rig_.Publish("t", payload, mqtt::QoS::k0);
  const ConnectionHandle connection = Connect(1);
  rig_.Publish("t", "c", mqtt::QoS::k0);
  EXPECT_EQ(Receive(connection), "a0 b0 c0 ");

  rig_.PublishAsked("t", "d", mqtt::QoS::k1, 1);  // still in the log
  rig_.PublishAsked("t", "e", mqtt::QoS::k0, 0);
  EXPECT_EQ(Receive(connection), "d1 e0 ");

  rig_.Publish("t", "f", mqtt::QoS::k0);
  const std::vector<Delivered> live = rig_.TakeDeliveries(connection);
  ASSERT_EQ(live.size(), 1U);
  EXPECT_EQ(live[0].sequence, 0U) << "without a backlog it costs no entry";
}

TEST_F(QueuedQos0Test, WhatMayHaveBeenSentIsNotRepeated) {
  SubscribeAndLeave(mqtt::QoS::k1);
  rig_.Publish("t", "a", mqtt::QoS::k0);
  rig_.Publish("t", "b", mqtt::QoS::k1);
  rig_.Publish("t", "c", mqtt::QoS::k0);
  EXPECT_EQ(rig_.TakeDeliveries(Connect(1)).size(), 1U);
  led().Restart();
  EXPECT_EQ(Receive(Connect()), "b1 c0 ");
  EXPECT_EQ(rig_.queued(), 0);
}

TEST_F(QueuedQos0Test, ARetainedValueIsRepeatedWithoutDup) {
  rig_.Publish("t", "a", mqtt::QoS::k1, true);
  rig_.Subscribe(Connect(), "t", mqtt::QoS::k0);
  led().Restart();
  EXPECT_EQ(Receive(Connect()), "a0 ");
}

TEST_F(QueuedQos0Test, IsNotQueuedWhileTheDiskIsFull) {
  SubscribeAndLeave(mqtt::QoS::k1);
  led().node_store().SetResourcePressure(0, true);
  rig_.Publish("t", "a", mqtt::QoS::k0);
  EXPECT_EQ(rig_.Dropped(session::DropReason::kDiskFull), 1U);
  led().node_store().SetResourcePressure(0, false);
  rig_.Publish("t", "b", mqtt::QoS::k0);
  EXPECT_EQ(Receive(Connect()), "b0 ");
}

}  // namespace
}  // namespace tern::replica
