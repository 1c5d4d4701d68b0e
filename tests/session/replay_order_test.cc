// Live messages during a retained replay: none is lost to it, and they come after it within the
// bounds of replay_limits.h. For ephemeral and for durable sessions.

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "broker/session/subscribe/replay_limits.h"
#include "broker/store/retained/recent_writes.h"
#include "tests/session/rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using std::chrono::milliseconds;

class ReplayOrder : public testing::TestWithParam<bool> {
 protected:
  // Several times what the connection's output and its socket hold.
  static constexpr std::size_t kRetained = 600;

  static Rig::Options SmallOutput() {
    Rig::Options options;
    options.settings.output_high_water = 128 << 10;
    options.settings.max_output_bytes = kWaitingQos0BytesMax;
    return options;
  }
  static std::string TopicOf(std::size_t number) { return "r/" + std::to_string(1000 + number); }

  ReplayOrder() {
    for (std::size_t i = 0; i < kRetained; ++i) {
      device_.Publish(TopicOf(i), std::string(2000, 'r'), QoS::k0, true);
    }
    const mqtt::Subscription wanted{"#", QoS::k0, false, false, 0};
    mqtt::Subscribe subscribe;
    subscribe.packet_id = 1;
    subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
    home_.StopReading();
    home_.Send(subscribe);
  }

  void PublishLive(std::size_t count, std::size_t bytes = 0) {
    for (std::size_t i = 0; i < count; ++i) {
      std::string payload = std::to_string(live_sent_++);
      payload.resize(std::max(bytes, payload.size()), ' ');
      device_.Publish("live", payload);
    }
  }
  std::vector<Received> ReadAll() {
    home_.GoOnReading();
    EXPECT_EQ(home_.TakeSuback().size(), 1U);
    return home_.TakePublishes();
  }
  // Checks that everything arrives, the live messages in order. Returns how many retained messages
  // came before the first live one.
  std::size_t ReadAndCountRetainedAhead() {
    const std::vector<Received> all = ReadAll();
    std::size_t live = 0;
    for (const Received& message : all) {
      if (message.retain) continue;
      EXPECT_EQ(std::stoul(message.payload), live++);
    }
    EXPECT_EQ(live, live_sent_);
    EXPECT_EQ(all.size() - live, kRetained);
    EXPECT_EQ(rig_.Dropped(DropReason::kSlowSubscriber), 0U);
    return static_cast<std::size_t>(std::ranges::find(all, false, &Received::retain) - all.begin());
  }

  Rig rig_{SmallOutput()};
  Peer& device_ = rig_.Connect("device");
  Peer& home_ = rig_.Connect("home", mqtt::Version::k5, true, GetParam() ? 100 : 0);
  std::size_t live_sent_ = 0;
};

TEST_P(ReplayOrder, RetainedMessagesComeFirstAndNoLiveOneIsLost) {
  PublishLive(50);
  rig_.Pass(milliseconds(kHeldMsMax - 500));
  EXPECT_EQ(ReadAndCountRetainedAhead(), kRetained);
}

TEST_P(ReplayOrder, LiveMessagesAreHeldForALimitedTime) {
  PublishLive(5);
  rig_.Pass(milliseconds(kHeldMsMax + 500));
  PublishLive(5);
  EXPECT_LT(ReadAndCountRetainedAhead(), kRetained);
}

TEST_P(ReplayOrder, ALimitedNumberIsHeld) {
  PublishLive(kHeldMessagesMax + 10);
  EXPECT_LT(ReadAndCountRetainedAhead(), kRetained);
}

TEST_P(ReplayOrder, LimitedBytesAreHeld) {
  PublishLive(kHeldBytesMax / 10'000 + 10, 10'000);
  EXPECT_LT(ReadAndCountRetainedAhead(), kRetained);
}

TEST_P(ReplayOrder, AFloodOfQos0IsBoundedAndDoesNotCostRetainedMessages_G9) {
  PublishLive(300, 10'000);
  EXPECT_LT(rig_.counters().queued_bytes.Value(), kWaitingQos0BytesMax + (200 << 10));
  const std::uint64_t dropped = rig_.Dropped(DropReason::kSlowSubscriber);
  EXPECT_GT(dropped, 0U);
  const std::vector<Received> all = ReadAll();
  EXPECT_EQ(std::ranges::count(all, true, &Received::retain), kRetained);
  EXPECT_EQ(all.size() + dropped, kRetained + live_sent_);
}

TEST_P(ReplayOrder, AValueThatChangesMeanwhileDoesNotOvertakeItsHeldUpdates_G4_G7) {
  const std::string last = TopicOf(kRetained - 1);
  device_.Publish(last, "1", QoS::k0, true);
  device_.Publish(last, "2", QoS::k0, true);
  home_.GoOnReading();
  rig_.Pass(milliseconds(replica::RecentWrites::kLiveCopyMs));
  std::vector<std::string> values;
  for (const Received& message : ReadAll()) {
    if (message.topic == last) values.push_back(message.payload);
  }
  EXPECT_EQ(values, (std::vector<std::string>{"1", "2"}));
}

TEST_P(ReplayOrder, HeldMessagesOfAConnectionThatEndsAreCounted) {
  const auto lost = [this] {
    return rig_.Dropped(DropReason::kSessionEnded) + rig_.Dropped(DropReason::kOffline);
  };
  PublishLive(7);
  home_.Close();
  rig_.Settle();
  // An ephemeral session loses the rest of a page as well.
  EXPECT_GE(lost(), 7U);
  EXPECT_EQ(rig_.counters().queued.Value(), 0);
}

INSTANTIATE_TEST_SUITE_P(EphemeralAndDurable, ReplayOrder, testing::Bool());

// The store answers what the SUBACK waits for, and is held before it reads the first page.
void SubscribeAndHoldReplay(Rig& rig, Peer& peer, std::string_view filter) {
  const mqtt::Subscription wanted{filter, QoS::k1, false, false, 0};
  mqtt::Subscribe subscribe;
  subscribe.packet_id = 1;
  subscribe.subscriptions = mqtt::Subscriptions(std::span(&wanted, 1));
  rig.HoldStore();
  peer.Send(subscribe);
  rig.Hold(0);
  rig.ReleaseStore();
  rig.HoldStore();
  rig.ReleaseReactor();
  ASSERT_EQ(peer.TakeSuback().size(), 1U);
}

TEST(ReplayOrderOfQos1, HoldsForAnEphemeralSessionUntilTheReplayEndsOrIsCancelled) {
  Rig rig;
  Peer& device = rig.Connect("device");
  device.Publish("r", "stored", QoS::k1, true);
  Peer& home = rig.Connect("home");
  home.Subscribe("live", QoS::k1);

  SubscribeAndHoldReplay(rig, home, "r");
  device.Publish("live", "after", QoS::k1);
  EXPECT_TRUE(home.TakePublishes().empty());
  rig.GoOn();
  const std::vector<Received> both = home.TakePublishes();
  ASSERT_EQ(both.size(), 2U);
  EXPECT_EQ(both[0].payload, "stored");
  EXPECT_EQ(both[1].payload, "after");

  rig.HoldStore();
  home.Subscribe("r", QoS::k1);
  device.Publish("live", "released", QoS::k1);
  const std::string_view filter = "r";
  mqtt::Unsubscribe unsubscribe;
  unsubscribe.packet_id = 9;
  unsubscribe.filters = mqtt::TopicFilters(std::span(&filter, 1));
  home.Send(unsubscribe);
  EXPECT_EQ(home.TakePublishes().size(), 1U);
  EXPECT_EQ(home.TakeUnsuback().size(), 1U);
}

TEST(ReplayOfAnEphemeralSession, DoesNotTakeThePageOfACancelledSubscription_G7) {
  // A floor read would let the old page pass first. With several shards, the store would drop it.
  Rig rig({.settings = {}, .shards = 1, .reads_retained_floors = false});
  Peer& device = rig.Connect("device");
  device.Publish("first", "cancelled", QoS::k1, true);
  device.Publish("second", "wanted", QoS::k1, true);
  Peer& home = rig.Connect("home");

  rig.HoldStore();
  home.Subscribe("first", QoS::k1);
  const std::string_view filter = "first";
  mqtt::Unsubscribe unsubscribe;
  unsubscribe.packet_id = 9;
  unsubscribe.filters = mqtt::TopicFilters(std::span(&filter, 1));
  home.Send(unsubscribe);
  EXPECT_EQ(home.TakeUnsuback().size(), 1U);
  home.Subscribe("second", QoS::k1);
  rig.GoOn();
  const std::vector<Received> received = home.TakePublishes();
  ASSERT_EQ(received.size(), 1U);
  EXPECT_EQ(received[0].payload, "wanted");
}

TEST(ReplayOrderOfQos0, WaitsForRetainedMessagesButNotForAFullWindow) {
  Rig rig;
  Peer& device = rig.Connect("device");
  for (const char* topic : {"r/1", "r/2"}) device.Publish(topic, "stored", QoS::k1, true);
  mqtt::Connect connect;
  connect.client_id = "home";
  connect.properties.receive_maximum = 1;
  Peer& home = rig.Connect(connect);
  SubscribeAndHoldReplay(rig, home, "#");
  device.Publish("live", "needs the window", QoS::k1);
  device.Publish("live", "does not", QoS::k0);
  rig.GoOn();

  const std::vector<Received> first = home.TakePublishes();
  ASSERT_EQ(first.size(), 1U);
  home.Acknowledge(first);
  const std::vector<Received> rest = home.TakePublishes();
  ASSERT_EQ(rest.size(), 2U);
  EXPECT_EQ(rest[0].payload, "stored");
  EXPECT_EQ(rest[1].payload, "does not");
}

}  // namespace
}  // namespace tern::session
