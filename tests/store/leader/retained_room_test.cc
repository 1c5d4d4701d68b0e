// Room for retained messages: the limits count all shards together, what there will be when the log
// is applied, and nothing whose time is over (G9).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using testing::Pair;
using testing::UnorderedElementsAre;

class RetainedRoom : public testing::Test {
 protected:
  static config::Mqtt Settings() {
    config::Mqtt settings;
    settings.retain_max_messages = 2;
    return settings;
  }
  // Topics of one shard, so that its log has them in order.
  static std::string Topic(int number) {
    for (int i = 0;; ++i) {
      std::string topic = "t/" + std::to_string(i);
      if (ShardOf(topic, LedStore::kShards) == 1 && --number < 0) return topic;
    }
  }
  Reason Retain(const std::string& topic, const std::string& payload, QoS qos,
                std::uint32_t expiry_s = mqtt::kNoExpiry) {
    rig_.Publish(topic, payload, qos, /*retain=*/true, expiry_s);
    return rig_.retained_reason;
  }
  // Asked for, and not settled.
  void Ask(const std::string& topic) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>("x"), 1};
    message.qos = QoS::k1;
    message.retain = true;
    rig_.store().SetRetained(message, {}, {ConnectionHandle(0, 0, 1), ++tickets_});
    static_cast<LedStore&>(rig_.tested()).Flush();
  }

  const std::string a_ = Topic(0);
  const std::string b_ = Topic(1);
  const std::string c_ = Topic(2);
  StoreRig rig_{Settings(), MakeLedStore};
  std::uint64_t tickets_ = 0;
};

TEST_F(RetainedRoom, WhatHasExpiredLeavesItAtOnce) {
  EXPECT_EQ(Retain(a_, "x", QoS::k1, 1), Reason::kSuccess);
  EXPECT_EQ(Retain(b_, "x", QoS::k1), Reason::kSuccess);
  EXPECT_EQ(Retain(c_, "x", QoS::k1), Reason::kQuotaExceeded);
  rig_.Pass(1000);
  EXPECT_EQ(Retain(c_, "x", QoS::k1), Reason::kSuccess);
  EXPECT_THAT(rig_.Retained(), UnorderedElementsAre(Pair(b_, "x"), Pair(c_, "x")));
}

TEST_F(RetainedRoom, WhatIsDeletedLeavesItBeforeTheLogHearsOfIt) {
  EXPECT_EQ(Retain(a_, "x", QoS::k1), Reason::kSuccess);
  EXPECT_EQ(Retain(b_, "x", QoS::k1), Reason::kSuccess);
  EXPECT_EQ(Retain(a_, "", QoS::k0), Reason::kSuccess);
  EXPECT_EQ(Retain(c_, "x", QoS::k1), Reason::kSuccess);
  rig_.Pass(2000);
  static_cast<LedStore&>(rig_.tested()).Restart();
  EXPECT_THAT(rig_.Retained(), UnorderedElementsAre(Pair(b_, "x"), Pair(c_, "x")));
}

TEST_F(RetainedRoom, IsGivenToOneOfTwoThatComeAtOnce) {
  EXPECT_EQ(Retain(a_, "x", QoS::k1), Reason::kSuccess);
  Ask(b_);
  Ask(b_);  // a newer value of the same topic
  EXPECT_EQ(rig_.retained_reason, Reason::kSuccess);
  Ask(c_);
  EXPECT_EQ(rig_.retained_reason, Reason::kQuotaExceeded);
  EXPECT_THAT(rig_.Retained(), UnorderedElementsAre(Pair(a_, "x")));
  rig_.Pass(1);
  EXPECT_THAT(rig_.Retained(), UnorderedElementsAre(Pair(a_, "x"), Pair(b_, "x")));
  EXPECT_EQ(Retain(b_, "", QoS::k1), Reason::kSuccess);
  EXPECT_EQ(Retain(c_, "x", QoS::k1), Reason::kSuccess);
}

}  // namespace
}  // namespace tern::replica
