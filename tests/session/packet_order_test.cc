// The packets of one connection take effect in their order, also if its client does not wait.

#include <gtest/gtest.h>

#include <span>
#include <string>
#include <tuple>

#include "tests/session/rig.h"

namespace tern::session {
namespace {

// The QoS of the publish, and whether the session is durable.
class PacketOrder : public testing::TestWithParam<std::tuple<mqtt::QoS, bool>> {
 protected:
  // Until TakeCopies() the store answers nothing.
  void PublishRetained() {
    rig_.HoldStore();
    client_.Publish("t", "x", std::get<0>(GetParam()), /*retain=*/true);
  }
  void SendSubscribe(std::uint8_t retain_handling) {
    const mqtt::Subscription wanted{"t", mqtt::QoS::k0, false, false, retain_handling};
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 100;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    client_.Send(subscribe);
  }
  void SendUnsubscribe() { client_.SendBytes(std::string("\xA2\x06\0\x65\0\0\1t", 8)); }
  // One letter for each PUBLISH: R if it has RETAIN, else L.
  std::string TakeCopies() {
    rig_.GoOn();
    std::string copies;
    while (const auto type = client_.NextType()) {
      if (type == mqtt::PacketType::kPublish) {
        for (const Received& each : client_.TakePublishes()) copies += each.retain ? 'R' : 'L';
      } else if (type == mqtt::PacketType::kSuback) {
        std::ignore = client_.TakeSuback();
      } else if (type == mqtt::PacketType::kUnsuback) {
        std::ignore = client_.TakeUnsuback();
      } else if (!client_.TakeAck()) {
        return "closed";
      }
    }
    return copies;
  }

 private:
  Rig rig_;
  Peer& client_ = rig_.Connect("c", mqtt::Version::k5, true, std::get<1>(GetParam()) ? 100 : 0);
};

INSTANTIATE_TEST_SUITE_P(Sessions, PacketOrder,
                         testing::Combine(testing::Values(mqtt::QoS::k0, mqtt::QoS::k1,
                                                          mqtt::QoS::k2),
                                          testing::Bool()));

TEST_P(PacketOrder, ASubscribeFindsTheEarlierPublishRetained) {
  PublishRetained();
  SendSubscribe(0);
  EXPECT_EQ(TakeCopies(), "R");
}

TEST_P(PacketOrder, ASubscribeWithoutRetainedMessagesMissesTheEarlierPublish) {
  PublishRetained();
  SendSubscribe(2);
  EXPECT_EQ(TakeCopies(), "");
}

TEST_P(PacketOrder, AnUnsubscribeLeavesTheEarlierPublishItsSubscriber) {
  SendSubscribe(0);
  EXPECT_EQ(TakeCopies(), "");
  PublishRetained();
  SendUnsubscribe();
  EXPECT_EQ(TakeCopies(), "L");
}

}  // namespace
}  // namespace tern::session
