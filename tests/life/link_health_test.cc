#include "cluster/life/link_health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::life {
namespace {

class LinkHealthTest : public testing::Test {
 protected:
  void SetUp() override {
    Run(100);
    ASSERT_TRUE(health.is_good());
  }

  void Run(std::uint64_t duration_ms) {
    for (const std::uint64_t end_ms = now_ms + duration_ms; now_ms < end_ms;) {
      now_ms += 100;
      LinkProbe probe;
      probe.echo_ms = now_ms - round_trip_ms;
      health.RecordProbe(peer::LaneClass::kConfirm, probe, now_ms);
      probe.padding_bytes = passes_padding && health.wants_padding() ? LinkHealth::kTrialBytes : 0;
      health.RecordProbe(peer::LaneClass::kMessages, probe, now_ms);
      if (passes_append_probes) health.RecordProbe(peer::LaneClass::kAppend, probe, now_ms);
      appends.lane.kind = peer::LaneClass::kAppend;
      appends.totals.bytes += bytes_per_s / 10;
      if (health.NeedsTraffic(now_ms)) health.RecordTraffic(appends, now_ms);
      health.Update(is_needed, now_ms);
    }
  }

  void Flap(int times, std::uint64_t period_ms) {
    for (; times > 0; --times) {
      health.RecordBreak(now_ms);
      Run(period_ms);
    }
  }

  LinkHealth health;
  peer::LaneReport appends;
  std::uint64_t now_ms = 100'000;
  std::uint64_t round_trip_ms = 1;
  std::uint64_t bytes_per_s = 0;
  bool passes_padding = true;
  bool passes_append_probes = true;
  bool is_needed = false;
};

TEST_F(LinkHealthTest, ALongRoundTripIsBadUntilItEnds) {
  round_trip_ms = 400;
  Run(10'000);
  EXPECT_TRUE(health.is_good());
  round_trip_ms = 1100;
  Run(2900);
  EXPECT_TRUE(health.is_good());
  Run(200);
  EXPECT_TRUE(health.is_bad());
  round_trip_ms = 1;
  Run(100);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, SmallProbesDoNotRestoreAFailedLinkUnlessItIsNeeded) {
  passes_padding = false;
  Flap(1, 60'000);
  EXPECT_THAT(std::string(health.Diagnose(now_ms)), testing::HasSubstr("large packets"));
  is_needed = true;
  Run(200);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, ProbesMayWaitBehindDataThatMoves) {
  passes_append_probes = false;
  bytes_per_s = 200'000;
  Run(60'000);
  EXPECT_TRUE(health.is_good());
  bytes_per_s = 10'000;
  Run(10'000);
  EXPECT_TRUE(health.is_bad());
}

// A node holds records until it has applied the directory, which it gets only over a good link.
TEST_F(LinkHealthTest, CreditThatThisNodeHoldsIsNoFaultOfTheLink) {
  passes_append_probes = false;
  Run(6000);
  ASSERT_TRUE(health.is_bad());
  appends.queued_bytes = peer::Limits().Of(peer::LaneClass::kAppend).window_bytes / 2;
  Run(100);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, AFlappingLinkStaysBadUntilItHasWorkedForAWhile) {
  Flap(2, 5000);
  EXPECT_TRUE(health.is_good());
  for (int flap = 0; flap < 20; ++flap) {
    Flap(1, 9000);
    ASSERT_EQ(health.Diagnose(now_ms), "it keeps failing");
  }
  Run(1100);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, TheTimeBeforeTheFirstContactCountsAsAFailure) {
  health = {};
  health.Update(is_needed, now_ms);
  Run(100);
  Flap(1, 5000);
  EXPECT_TRUE(health.is_good());
  Flap(1, 5000);
  EXPECT_TRUE(health.is_bad());
}

TEST_F(LinkHealthTest, ASlowLinkIsUnsteadyButReturnsAfterAFailure) {
  round_trip_ms = 700;
  Run(3000);
  EXPECT_TRUE(health.IsUnsteady(now_ms));
  passes_padding = false;
  Flap(1, 2000);
  ASSERT_TRUE(health.is_bad());
  passes_padding = true;
  Run(100);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, RelapsesLengthenTheProbationAndAreForgottenLater) {
  Flap(6, 20'000);
  EXPECT_TRUE(health.is_bad());
  Run(60'000);
  Flap(1, 2000);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, ANeededLinkIsSparedItsProbation) {
  Flap(3, 3000);
  ASSERT_TRUE(health.is_bad());
  is_needed = true;
  Run(100);
  is_needed = false;
  Run(2000);
  EXPECT_TRUE(health.is_good());
}

TEST_F(LinkHealthTest, ShortPausesMakeALinkUnsteadyButNotBad) {
  for (int pause = 0; pause < 3; ++pause) {
    EXPECT_FALSE(health.IsUnsteady(now_ms));
    now_ms += 1400;
    health.Update(is_needed, now_ms);
    Run(5000);
  }
  EXPECT_TRUE(health.IsUnsteady(now_ms));
  EXPECT_TRUE(health.is_good());
  Run(21'000);
  EXPECT_FALSE(health.IsUnsteady(now_ms));
}

TEST_F(LinkHealthTest, ABadLinkReturnsOnlyWhenItsPausesHaveEnded) {
  for (int pause = 0; pause < 10; ++pause) {
    round_trip_ms = 1100;
    Run(pause == 3 ? 3500 : 1400);
    round_trip_ms = 1;
    Run(500);
    EXPECT_EQ(health.is_bad(), pause >= 3) << pause;
  }
  Run(10'000);
  EXPECT_TRUE(health.is_good());
}

TEST(LinkProbeTest, HasADiskAlarmBeforeItsPadding) {
  std::vector<std::uint8_t> bytes(30);
  EXPECT_FALSE(DecodeLinkProbe(bytes).value().has_disk_alarm);
  bytes[27] = 1;
  const LinkProbe probe = DecodeLinkProbe(bytes).value();
  EXPECT_TRUE(probe.has_disk_alarm);
  EXPECT_EQ(probe.padding_bytes, 2U);
  EXPECT_TRUE(std::ranges::equal(EncodeLinkProbe(probe).bytes(), bytes));
}

TEST(LinkProbeTest, HasTheDocumentedBytes) {
  const std::vector<std::uint8_t> bytes{1, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 1, 0, 3,
                                        0, 0, 0, 0, 0, 0, 0, 1, 4, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0,
                                        0, 0, 0, 0, 0, 6, 0, 0, 0, 7, 0, 0, 0, 1, 1, 0, 0, 0};
  const LinkProbe probe{1,
                        2,
                        true,
                        false,
                        directory::Incarnation(3),
                        {{directory::NodeId(4), 5, 6, 7, {true, true, false}}},
                        2};
  EXPECT_TRUE(std::ranges::equal(EncodeLinkProbe(probe).bytes(), bytes));
  EXPECT_TRUE(std::ranges::equal(EncodeLinkProbe(DecodeLinkProbe(bytes).value()).bytes(), bytes));
  for (std::size_t size = 0; size < bytes.size() - probe.padding_bytes; ++size) {
    EXPECT_FALSE(DecodeLinkProbe(std::span(bytes).first(size))) << size;
  }
}

}  // namespace
}  // namespace tern::life
