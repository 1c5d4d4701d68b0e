// Message expiry across restarts and leader changes, with right and wrong wall clocks.

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/store/contract/store_rig.h"
#include "tests/store/leader/led_store.h"
#include "tests/store/state/table_rig.h"

namespace tern::replica {
namespace {

using mqtt::QoS;

constexpr std::int64_t kRightClockMs = 1'800'000'000'000;
constexpr std::int64_t kYearMs = std::int64_t{365} * 86'400'000;

std::int64_t wall_offset_ms = 0;

class MessageExpiry : public testing::Test {
 protected:
  using Remaining = std::map<std::string, std::uint32_t>;  // seconds, by topic

  MessageExpiry() { wall_offset_ms = kRightClockMs; }

  void Start(const config::Mqtt& settings = {}) {
    rig_ = std::make_unique<StoreRig>(settings, [this](const auto& environment) {
      return std::make_unique<LedStore>(
          environment, LedStore::Storage{&tables_.engine(), 0, {}, [] { return wall_offset_ms; }});
    });
    const auto connection = rig_->Claim("c", {.expiry_s = 60});
    rig_->Subscribe(connection, "#", QoS::k1);
    rig_->End(connection);
  }
  void PublishBriefAndLasting() {
    rig_->Publish("brief", "m", QoS::k1, true, 5);
    rig_->Publish("lasting", "m", QoS::k1, true, 600);
    led().Settle();
  }
  // The loop's clock stands still meanwhile, as across a reboot.
  void RestartAfter(std::int64_t wall_ms) {
    led().Settle();
    wall_offset_ms += wall_ms;
    led().Restart();
  }
  // Of the queued messages. The retained ones must agree, and the session must have survived.
  Remaining TakeRemaining() {
    const auto connection = rig_->Claim("c", {.expiry_s = 60});
    EXPECT_TRUE(rig_->session_present(connection));
    const auto take = [&] {
      Remaining remaining;
      for (const Delivered& each : rig_->TakeDeliveries(connection)) {
        remaining[each.topic] = each.expiry_s;
      }
      return remaining;
    };
    Remaining queued = take();
    rig_->Subscribe(connection, "#", QoS::k1);
    EXPECT_EQ(take(), queued);
    return queued;
  }
  LedStore& led() { return static_cast<LedStore&>(rig_->tested()); }

  TableRig tables_;
  std::unique_ptr<StoreRig> rig_;
};

TEST_F(MessageExpiry, CountsDowntimeOnceFromTheJournalAndFromTheTables) {
  Start();
  PublishBriefAndLasting();
  rig_->Pass(2000);  // The log does not hear of these.
  RestartAfter(98'000);
  led().Settle();
  led().host().Checkpoint();
  RestartAfter(100'000);
  RestartAfter(0);
  EXPECT_EQ(TakeRemaining(), (Remaining{{"lasting", 400}}));
  EXPECT_EQ(rig_->Dropped(session::DropReason::kExpired), 1U);
}

TEST_F(MessageExpiry, AnIdleShardLogsEveryMinuteOnlyWithoutAWallClock) {
  for (const bool has_clock : {true, false}) {
    wall_offset_ms = has_clock ? kRightClockMs : 0;
    Start();
    rig_->End(rig_->Claim("c", {.expiry_s = 7 * 86'400}));
    rig_->Publish("lasting", "m", QoS::k1, true, 7 * 86'400);
    led().Settle();
    const Shard& shard = led().view().shard(ShardOf("c", LedStore::kShards));
    const std::uint64_t before_ms = shard.now_ms();
    for (int i = 0; i < 30; ++i) rig_->Pass(60'000);
    EXPECT_EQ(shard.now_ms() - before_ms, has_clock ? 0U : 30U * 60'000);
    if (!has_clock) break;
    RestartAfter(0);
    EXPECT_EQ(TakeRemaining(), (Remaining{{"lasting", 7 * 86'400 - 30 * 60}}));
  }
}

TEST_F(MessageExpiry, KeepsRunningWhenAMessageGoesToAnotherMemberOfItsGroup) {
  Start();
  const auto first = rig_->Claim("first", {.expiry_s = 60});
  rig_->Subscribe(first, "$share/g/+", QoS::k1);
  PublishBriefAndLasting();
  EXPECT_EQ(rig_->TakeDeliveries(first).size(), 2U);
  rig_->Pass(10'000);
  const auto second = rig_->Claim("second", {.expiry_s = 60});
  rig_->Subscribe(second, "$share/g/+", QoS::k1);
  rig_->End(first, false, 0);
  const std::vector<Delivered> got = rig_->TakeDeliveries(second);
  ASSERT_EQ(got.size(), 1U);
  EXPECT_EQ(got[0].topic, "lasting");
  EXPECT_EQ(got[0].expiry_s, 590U);
  EXPECT_EQ(rig_->Dropped(session::DropReason::kExpired), 1U);
}

TEST_F(MessageExpiry, AClockThatIsAheadAtAStartEndsNoSession) {
  Start();
  PublishBriefAndLasting();
  RestartAfter(kYearMs);
  rig_->Pass(1000);
  EXPECT_EQ(TakeRemaining(), Remaining{});
}

TEST_F(MessageExpiry, AClockThatIsBehindAtAStartAndThenCorrectedExpiresNothing) {
  Start();
  PublishBriefAndLasting();
  RestartAfter(-kYearMs);
  wall_offset_ms += kYearMs;
  rig_->Pass(1000);
  RestartAfter(0);
  EXPECT_EQ(TakeRemaining(), (Remaining{{"brief", 4}, {"lasting", 599}}));
}

TEST_F(MessageExpiry, AClockThatWasNeverSetExpiresNothing) {
  wall_offset_ms = 0;
  Start();
  PublishBriefAndLasting();
  RestartAfter(kRightClockMs);
  EXPECT_EQ(TakeRemaining(), (Remaining{{"brief", 5}, {"lasting", 600}}));
}

TEST_F(MessageExpiry, AJumpWhileRunningCountsNeitherThenNorAtTheNextStart) {
  wall_offset_ms = 0;
  Start();
  PublishBriefAndLasting();
  for (const std::int64_t jump_ms : {kRightClockMs, kYearMs}) {
    wall_offset_ms += jump_ms;
    rig_->Pass(1000);
  }
  RestartAfter(10'000);
  EXPECT_EQ(TakeRemaining(), (Remaining{{"lasting", 588}}));
}

TEST_F(MessageExpiry, AReplicaThatHasMeasuredTheGapIgnoresAClockThatIsAhead) {
  Start();
  PublishBriefAndLasting();
  led().SetMayLead(false);
  rig_->Pass(10'000);
  wall_offset_ms += kYearMs;
  led().SetMayLead(true);
  EXPECT_EQ(TakeRemaining(), (Remaining{{"lasting", 590}}));
}

TEST_F(MessageExpiry, OfflineQueuesAreSweptAndSoonerOnAFullDisk) {
  config::Mqtt settings;
  settings.max_queued_messages = 3000;
  Start(settings);
  rig_->End(rig_->Claim("c", {.expiry_s = 3600}));
  PublishBriefAndLasting();
  for (int i = 0; i < 2500; ++i) rig_->Publish("many", "m", QoS::k1, false, 5);
  rig_->Pass(6000);
  EXPECT_EQ(rig_->queued(), 2502);
  led().node_store().SetResourcePressure(0, /*is_disk_full=*/true);
  for (int slice = 0; slice < 20; ++slice) rig_->Pass(10);
  EXPECT_EQ(rig_->queued(), 1);
  led().node_store().SetResourcePressure(0, /*is_disk_full=*/false);
  rig_->Pass(600'000);
  EXPECT_EQ(rig_->queued(), 0);
  EXPECT_EQ(rig_->Dropped(session::DropReason::kExpired), 2502U);
}

TEST_F(MessageExpiry, PagedOutMessagesThatExpiredWhileDownMakeRoom) {
  config::Mqtt settings;
  settings.max_queued_messages = 2;
  Start(settings);
  PublishBriefAndLasting();
  led().host().Checkpoint();
  RestartAfter(10'000);
  rig_->Publish("new", "m", QoS::k1, true, 20);
  EXPECT_EQ(rig_->Dropped(session::DropReason::kExpired), 1U);
  EXPECT_EQ(rig_->queued(), 2);
  EXPECT_EQ(rig_->TakeDeliveries(rig_->Claim("c", {.expiry_s = 60})).back().topic, "new");
}

}  // namespace
}  // namespace tern::replica
