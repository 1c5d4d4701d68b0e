// A device leaves "offline" as a retained will, comes back and says "online". The log moves one
// entry at a time, and the device is as quick as its CONNACK lets it be.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"

namespace tern::replica {
namespace {

class ComingBack : public testing::Test {
 protected:
  static constexpr std::uint32_t kDevices = 20;  // several in each outbox

  static std::string Device(std::uint32_t number) { return "device" + std::to_string(number); }
  static mqtt::MessageView Retained(std::string_view topic, std::string_view payload) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = AsBytes(payload);
    message.qos = mqtt::QoS::k1;
    message.retain = true;
    return message;
  }

  LedStore& led() { return static_cast<LedStore&>(rig_.tested()); }
  std::int64_t waiting() { return led().store_counters().claims_behind_wills.Value(); }

  // Neither of the two moves the log.
  ConnectionHandle Connect(std::uint32_t device, bool with_will) {
    session::ClaimRequest request;
    request.connection = ConnectionHandle(0, ++connections_, 1);
    request.client_id = SharedText(Device(device));
    if (with_will) {
      request.will = session::Will{session::MessageRef(Retained(Device(device), "offline")), 0, {}};
    }
    const ConnectionHandle connection = request.connection;
    rig_.store().Claim(std::move(request));
    return connection;
  }
  void Break(ConnectionHandle connection) {
    session::EndRequest request;
    request.connection = connection;
    request.publish_will = true;
    rig_.store().End(request);
  }

  // One turn, and all that it has proposed.
  void Commit() {
    led().Flush();
    while (led().host().ApplyOne()) {
    }
  }

  std::vector<ConnectionHandle> ConnectAll(bool with_will) {
    std::vector<ConnectionHandle> all;
    for (std::uint32_t device = 0; device < kDevices; ++device)
      all.push_back(Connect(device, with_will));
    return all;
  }
  void LoseAll() {
    const auto all = ConnectAll(true);
    led().Settle();
    for (const ConnectionHandle connection : all) Break(connection);
  }
  void ExpectAllToEndOnline(std::vector<ConnectionHandle> silent) {
    for (std::uint32_t entries = 0; entries < 10 * kDevices; ++entries) {
      for (std::uint32_t device = 0; device < kDevices; ++device) {
        if (!silent[device] || !rig_.claimed(silent[device])) continue;
        rig_.store().SetRetained(Retained(Device(device), "online"), {}, {silent[device], 1});
        silent[device] = {};
      }
      led().ApplyOnly(1);
    }
    const auto values = rig_.Retained();
    EXPECT_EQ(values.size(), kDevices);
    for (const auto& [topic, value] : values) EXPECT_EQ(value, "online") << topic;
    EXPECT_EQ(waiting(), 0);
  }

  StoreRig rig_{config::Mqtt{}, MakeLedStore};
  std::uint32_t connections_ = 0;
};

TEST_F(ComingBack, AWillDoesNotOvertakeWhatItsClientSaysNext_G4_G7) {
  LoseAll();
  ExpectAllToEndOnline(ConnectAll(true));
  EXPECT_EQ(rig_.store_counters().wills_published.Value(), kDevices);
}

TEST_F(ComingBack, NorThatOfAClaimThatWouldNeedNoEntry_G7) {
  LoseAll();
  led().ApplyOnly(kDevices);
  ExpectAllToEndOnline(ConnectAll(false));
}

TEST_F(ComingBack, NorWhenTheNextLeaderFindsItInTheOutbox_G7) {
  LoseAll();
  led().ApplyOnly(kDevices);
  led().Restart();
  led().membership().has_lease = false;  // so nothing leaves its outboxes
  const auto all = ConnectAll(true);
  led().Settle();
  for (const ConnectionHandle connection : all) EXPECT_FALSE(rig_.claimed(connection));
  led().membership().has_lease = true;
  ExpectAllToEndOnline(all);
}

TEST_F(ComingBack, WillsShareCommitsAndKeepTheirOrder_G6_G9) {
  constexpr std::size_t kAtOnce = 256;
  const ConnectionHandle watcher = rig_.Claim("watcher", {.expiry_s = 100, .window = 1000});
  ++connections_;
  rig_.Subscribe(watcher, "#", mqtt::QoS::k1);
  std::vector<std::string> topics;
  std::vector<ConnectionHandle> all;
  for (std::uint32_t device = 0; all.size() <= kAtOnce; ++device) {
    if (ShardOf(Device(device), LedStore::kShards) != 0) continue;
    topics.push_back(Device(device));
    all.push_back(Connect(device, true));
  }
  led().Settle();
  for (const ConnectionHandle connection : all) Break(connection);
  Commit();  // their ends
  Commit();
  EXPECT_EQ(led().store_counters().retained.Value(), kAtOnce);
  std::vector<std::string> got;
  for (const Delivered& will : rig_.TakeDeliveries(watcher)) got.push_back(will.topic);
  EXPECT_EQ(got, topics);
}

TEST_F(ComingBack, WhoGivesUpWaitingLeavesNoSecondWill_G6_G9) {
  const ConnectionHandle first = Connect(0, true);
  led().Settle();
  Break(first);
  const ConnectionHandle second = Connect(0, true);
  for (int entries = 0; entries < 4 && waiting() == 0; ++entries) led().ApplyOnly(1);
  ASSERT_EQ(waiting(), 1);
  Break(second);
  EXPECT_EQ(rig_.store_counters().wills_published.Value(), 1U);
  EXPECT_FALSE(rig_.claimed(second));
  EXPECT_EQ(waiting(), 0);
}

}  // namespace
}  // namespace tern::replica
