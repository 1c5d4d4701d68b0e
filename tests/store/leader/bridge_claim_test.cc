// The claim of a bridge's session: one runner, its own queue limits, and QoS 0 that is queued.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class BridgeClaimTest : public testing::Test {
 protected:
  static config::Mqtt MakeSettings() {
    config::Mqtt settings;
    settings.max_queued_messages = 2;
    return settings;
  }

  ConnectionHandle ClaimFrom(std::uint32_t reactor, std::uint32_t window,
                             const session::BridgeClaim& claim = {{}, 1}) {
    session::ClaimRequest request;
    const ConnectionHandle connection(reactor, ++slot_, 1);
    request.connection = connection;
    request.client_id = SharedText("$bridge/b");
    request.expiry_s = mqtt::kSessionNeverExpires;
    request.window = window;
    request.bridge = claim;
    rig_.store().Claim(std::move(request));
    rig_.tested().Settle();
    return connection;
  }
  void PublishDigits(const std::string& digits, mqtt::QoS qos) {
    for (const char digit : digits) rig_.Publish("t", std::string(1, digit), qos);
  }
  LedStore& led() { return static_cast<LedStore&>(rig_.tested()); }

  StoreRig rig_{MakeSettings(), MakeLedStore};
  std::uint32_t slot_ = 100;
};

TEST_F(BridgeClaimTest, AnotherReactorIsRefusedUntilTheRunnerEnds_G5) {
  const ConnectionHandle runner = ClaimFrom(0, 0, {{}, 77});
  const ConnectionHandle refused = ClaimFrom(1, 0);
  EXPECT_EQ(rig_.answer(refused).runner_definition, 77U);
  EXPECT_FALSE(rig_.taken_over(runner));

  rig_.End(runner);
  const ConnectionHandle next = ClaimFrom(1, 0);
  EXPECT_FALSE(rig_.answer(next).runner_definition);
  EXPECT_TRUE(rig_.session_present(next));
}

TEST_F(BridgeClaimTest, NobodySlipsInWhileTheRunnerClaimsAgain) {
  const ConnectionHandle parked = ClaimFrom(0, 0);
  rig_.Subscribe(parked, "t", mqtt::QoS::k2);
  const ConnectionHandle active = ClaimFrom(0, 8);
  EXPECT_TRUE(rig_.taken_over(parked));
  EXPECT_TRUE(rig_.answer(ClaimFrom(1, 0)).runner_definition);

  rig_.End(parked);
  ASSERT_TRUE(rig_.claimed(active));
  ASSERT_EQ(rig_.answer(active).filters.size(), 1U);
  EXPECT_EQ(rig_.answer(active).filters[0].text, "t");
  EXPECT_EQ(rig_.answer(active).filters[0].qos, mqtt::QoS::k2);
}

TEST_F(BridgeClaimTest, AParkedSessionQueuesUpToItsOwnLimitAlsoAfterARestart) {
  const session::BridgeClaim claim{{.messages = 4, .full = config::QueueFull::kDropOldest}, 1};
  const ConnectionHandle parked = ClaimFrom(0, 0, claim);
  rig_.Subscribe(parked, "t", mqtt::QoS::k1);
  PublishDigits("123", mqtt::QoS::k1);
  EXPECT_THAT(rig_.TakeDeliveries(parked), testing::IsEmpty());
  led().Restart();
  PublishDigits("456", mqtt::QoS::k1);
  EXPECT_THAT(rig_.Drain(ClaimFrom(0, 8, claim)), testing::ElementsAre("3", "4", "5", "6"));
  EXPECT_EQ(rig_.Dropped(session::DropReason::kQueueFull), 2U);
}

TEST_F(BridgeClaimTest, Qos0IsQueuedOnlyWithKeepQos0) {
  const ConnectionHandle first = ClaimFrom(0, 0);
  rig_.Subscribe(first, "t", mqtt::QoS::k0);
  rig_.End(first);
  PublishDigits("1", mqtt::QoS::k0);

  const session::BridgeClaim keeps{{.keep_qos0 = true}, 1};
  rig_.End(ClaimFrom(0, 0, keeps));
  PublishDigits("2", mqtt::QoS::k0);
  led().Restart();
  PublishDigits("3", mqtt::QoS::k2);
  const auto deliveries = rig_.TakeDeliveries(ClaimFrom(0, 8, keeps));
  ASSERT_EQ(deliveries.size(), 2U);
  EXPECT_EQ(deliveries[0].payload + deliveries[1].payload, "23");
  EXPECT_EQ(deliveries[0].qos, mqtt::QoS::k1);
  EXPECT_EQ(deliveries[1].qos, mqtt::QoS::k1);
}

TEST_F(BridgeClaimTest, Qos0IsDroppedAndCountedWhileTheLogIsFarBehind) {
  rig_.Subscribe(ClaimFrom(0, 0, {{.keep_qos0 = true}, 1}), "t", mqtt::QoS::k0);
  const std::string megabyte(std::size_t{1} << 20U, 'x');
  for (int i = 0; i < 40; ++i) rig_.PublishAsked("t", megabyte, mqtt::QoS::k0, 0);
  EXPECT_EQ(rig_.Dropped(session::DropReason::kHandoffFull), 8U);
  rig_.Publish("t", megabyte, mqtt::QoS::k0);
  EXPECT_EQ(rig_.queued(), 33);
}

}  // namespace
}  // namespace tern::replica
