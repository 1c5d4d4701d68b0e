// Subscriber lists under change, and the replays of a SUBSCRIBE with many filters.

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class DurableSubscriptions : public ::testing::Test {
 protected:
  LedStore& store() { return static_cast<LedStore&>(rig_.tested()); }

  ConnectionHandle Connect(const std::string& id) { return rig_.Claim(id, {.expiry_s = 100}); }

  const SessionRecord& GetRecord(const std::string& id) {
    return *store().view().shard(ShardOf(id, LedStore::kShards)).sessions().FindClient(id);
  }

  // One request for the filters PREFIX0, PREFIX1 and so on. Only its own entry is applied.
  void SubscribeMany(ConnectionHandle client, const std::string& prefix, int count) {
    std::vector<session::Subscription> subscriptions;
    subscriptions.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i) {
      subscriptions.push_back(ParseSubscription(prefix + std::to_string(i)));
      subscriptions.back().options.qos = mqtt::QoS::k1;
    }
    rig_.store().Subscribe(client, std::move(subscriptions));
    store().ApplyOnly(1);
  }

  StoreRig rig_{{}, MakeLedStore};
};

// Removing a subscriber moves another one in the list, whose session must learn the new position.
TEST_F(DurableSubscriptions, OptionsStayWithTheirSessionWhenOthersLeave) {
  for (const std::string topic : {"plain", "shared"}) {
    const bool shared = topic == "shared";
    const std::string filter = shared ? "$share/g/shared" : "plain";
    std::vector<ConnectionHandle> clients;
    for (std::uint32_t i = 0; i < 12; ++i) {
      clients.push_back(Connect(topic + std::to_string(i)));
      rig_.Subscribe(clients[i], "other/" + std::to_string(i), mqtt::QoS::k1);
      rig_.Subscribe(clients[i], filter, mqtt::QoS::k1, 100 + i);
    }
    for (const std::size_t i : {0U, 11U, 4U}) rig_.Unsubscribe(clients[i], filter);
    rig_.End(clients[2], true, /*expiry_s=*/0);
    rig_.End(clients[9]);
    clients[9] = Connect(topic + "9");
    const std::vector<std::uint32_t> remaining{1, 3, 5, 6, 7, 8, 9, 10};
    for (const std::uint32_t i : remaining) rig_.Subscribe(clients[i], filter, mqtt::QoS::k1, i);
    for (std::size_t i = 0; i < (shared ? remaining.size() : 1); ++i) {
      rig_.Publish(topic, "m", mqtt::QoS::k1);
    }
    for (const std::uint32_t i : remaining) {
      const auto delivered = rig_.TakeDeliveries(clients[i]);
      ASSERT_EQ(delivered.size(), 1U) << filter << " " << i;
      EXPECT_EQ(delivered[0].identifiers, std::vector<std::uint32_t>{i}) << filter;
    }
  }
}

TEST_F(DurableSubscriptions, AClientThatLeavesAfterItsSubackLeavesNoEmptyReplays) {
  const auto client = Connect("c");
  SubscribeMany(client, "t/", 50);
  ASSERT_EQ(GetRecord("c").replays.size(), 50U);
  rig_.End(client);
  EXPECT_EQ(GetRecord("c").subscriptions.size(), 50U);
  EXPECT_EQ(GetRecord("c").replays.capacity(), 0U);
}

TEST_F(DurableSubscriptions, ABatchOfReplaysHasABudget) {
  for (const auto& [prefix, batch] : {std::pair{"t/", 64U}, std::pair{"+/", 8U}}) {
    const auto client = Connect(prefix);
    SubscribeMany(client, prefix, 100);
    rig_.End(client);
    EXPECT_EQ(GetRecord(prefix).replays.size(), 100 - batch) << prefix;
  }
}

TEST_F(DurableSubscriptions, RetainedMessagesBetweenEmptyReplaysArriveOnceAndInOrder) {
  const std::vector<std::string> retained{"0", "1", "30", "94", "95", "199"};
  for (const std::string& number : retained)
    rig_.Publish("t/" + number, number, mqtt::QoS::k1, true);
  const auto client = Connect("c");
  const std::size_t before = store().host().entries();
  SubscribeMany(client, "t/", 200);
  for (int i = 0; i < 200; ++i) store().ApplyOnly(1);
  EXPECT_EQ(store().host().entries() - before, 201U) << "no page is proposed twice";
  EXPECT_EQ(rig_.Drain(client), retained);
  EXPECT_TRUE(GetRecord("c").replays.empty());
}

}  // namespace
}  // namespace tern::replica
