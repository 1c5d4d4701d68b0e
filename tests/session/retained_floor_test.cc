// Retained writes and new subscriptions on one node whose store or reactors are behind (G7).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tests/session/captured_log.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using testing::ElementsAre;
using testing::IsEmpty;

class RetainedFloors : public testing::TestWithParam<std::size_t> {
 protected:
  static constexpr std::chrono::milliseconds kVersionWait{kVersionWaitMs};
  static constexpr std::chrono::milliseconds kMargin{100};

  // A replayed message begins with "stored ".
  static std::vector<std::string> TakePayloads(Peer& peer) {
    std::vector<std::string> payloads;
    for (const Received& received : peer.TakePublishes()) {
      payloads.push_back((received.retain ? "stored " : "") + received.payload);
    }
    return payloads;
  }
  static void SendSubscribe(Peer& peer, std::string_view filter) {
    const mqtt::Subscription wanted{filter, QoS::k0, false, false, 0};
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 1;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    peer.Send(subscribe);
  }
  [[nodiscard]] std::uint64_t CountUnorderedWrites() const {
    return rig_.counters().unordered[static_cast<std::size_t>(UnorderedCause::kWrite)].Value();
  }
  Rig& rig() { return rig_; }

 private:
  Rig rig_{{.settings = {}, .reactors = 2, .workers = GetParam()}};
};

INSTANTIATE_TEST_SUITE_P(Workers, RetainedFloors, testing::Values(1, 3));

TEST_P(RetainedFloors, ASlowReactorsOlderWriteReachesOnlyEarlierSubscribers_G3_G7) {
  Peer& slow = rig().Connect("slow", mqtt::Version::k5, true, 0, /*reactor=*/1);
  Peer& fast = rig().Connect("fast");
  for (const QoS qos : {QoS::k0, QoS::k1}) {
    const std::string topic = "t" + std::to_string(static_cast<int>(qos));
    Peer& established = rig().Connect("established-" + topic);
    Peer& late = rig().Connect("late-" + topic);
    established.Subscribe(topic, QoS::k0);
    rig().HoldStore();
    slow.Publish(topic, "older", qos, true);
    rig().Hold(1);
    rig().ReleaseStore();
    fast.Publish(topic, "newer", QoS::k1, true);
    late.Subscribe(topic, QoS::k0);
    rig().GoOn();
    slow.Publish(topic, "next", qos, true);
    EXPECT_THAT(TakePayloads(established), ElementsAre("newer", "older", "next"));
    EXPECT_THAT(TakePayloads(late), ElementsAre("stored newer", "next"));
  }
}

TEST_P(RetainedFloors, SubackDoesNotWaitForTheStoreBeforeTheFirstRetainedWrite) {
  Peer& subscriber = rig().Connect("s");
  rig().HoldStore();
  SendSubscribe(subscriber, "#");
  EXPECT_THAT(subscriber.TakeSuback(), ElementsAre(0));
  rig().GoOn();
}

TEST_P(RetainedFloors, AWriteOnItsWayToTheStoreIsReplayedOnce_G7) {
  Peer& publisher = rig().Connect("p");
  Peer& subscriber = rig().Connect("s");
  rig().HoldStore();
  publisher.Publish("t", "value", QoS::k0, true);
  SendSubscribe(subscriber, "t");
  rig().GoOn();
  EXPECT_THAT(subscriber.TakeSuback(), ElementsAre(0));
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("stored value"));
}

TEST_P(RetainedFloors, Qos0WaitsOnceForAStoreThatDoesNotAnswer_G4) {
  const CapturedLog log;
  Peer& publisher = rig().Connect("p");
  Peer& subscriber = rig().Connect("s");
  subscriber.Subscribe("#", QoS::k0);
  rig().HoldStore();
  publisher.Publish("t", "1", QoS::k0, true);
  publisher.Publish("t", "2");
  rig().Pass(kVersionWait - kMargin);
  EXPECT_THAT(TakePayloads(subscriber), IsEmpty());
  rig().Pass(2 * kMargin);
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("1", "2"));
  publisher.Publish("t", "3", QoS::k0, true);
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("3"));
  rig().Pass(std::chrono::seconds(15));
  EXPECT_FALSE(publisher.closed());
  EXPECT_EQ(CountUnorderedWrites(), 2U);
  constexpr std::string_view kWarning = "retained messages delivered before the store confirmed";
  EXPECT_THAT(log.Await(kWarning), testing::HasSubstr(std::string(kWarning)));

  rig().GoOn();
  publisher.Publish("t", "4", QoS::k0, true);
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("4"));
  EXPECT_EQ(CountUnorderedWrites(), 2U);
}

TEST_P(RetainedFloors, Qos0OfAPublisherThatHasLeftWaitsNoLonger) {
  Peer& publisher = rig().Connect("p");
  Peer& subscriber = rig().Connect("s");
  subscriber.Subscribe("#", QoS::k0);
  publisher.Publish("t", "1", QoS::k0, true);
  rig().Pass(kVersionWait / 2);
  rig().HoldStore();
  publisher.Publish("t", "2", QoS::k0, true);
  publisher.Close();
  rig().Pass(kVersionWait - kMargin);
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("1"));
  rig().Pass(2 * kMargin);
  EXPECT_THAT(TakePayloads(subscriber), ElementsAre("2"));
  rig().GoOn();
}

}  // namespace
}  // namespace tern::session
