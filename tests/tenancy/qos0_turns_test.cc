#include "broker/session/deliver/qos0_turns.h"

#include <gtest/gtest.h>

namespace tern::session {
namespace {

// A client whose window of 20 is filled again at once.
class Qos0TurnsTest : public testing::Test {
 protected:
  // Returns for how much of that time QoS 0 was held.
  std::uint64_t Wait(std::uint64_t duration_ms, bool is_busy = true) {
    std::uint64_t held_ms = 0;
    for (const std::uint64_t end_ms = now_ms_ + duration_ms; now_ms_ < end_ms; now_ms_ += 10) {
      turns_.Update(
          is_busy ? 20 : 0, is_busy, [this] { return has_unsent_; }, now_ms_);
      held_ms += turns_.holds_qos0() ? 10 : 0;
    }
    return held_ms;
  }
  std::uint64_t RunRounds(int rounds, std::uint64_t round_ms) {
    std::uint64_t held_ms = 0;
    for (; rounds > 0; --rounds) {
      held_ms += Wait(round_ms);
      for (int i = 0; i < 20; ++i) turns_.OnAcknowledged(now_ms_);
    }
    return held_ms;
  }

  Qos0Turns turns_;
  std::uint64_t now_ms_ = 1000;
  bool has_unsent_ = true;
};

TEST_F(Qos0TurnsTest, AFastClientAndAnIdleWindowHoldNothing) {
  EXPECT_EQ(RunRounds(100, 50), 0U);
  EXPECT_EQ(Wait(10'000, /*is_busy=*/false), 0U);
}

TEST_F(Qos0TurnsTest, ATurnLastsAsLongAsTheClientNeededForItsBacklog) {
  EXPECT_EQ(RunRounds(2, 1000), 1800U);
  EXPECT_EQ(RunRounds(200, 20), 1800U);
  EXPECT_GT(Wait(300), 0U);
}

TEST_F(Qos0TurnsTest, ATurnEndsWhenTheWindowStaysEmpty) {
  RunRounds(2, 1000);
  EXPECT_EQ(Wait(50, /*is_busy=*/false), 50U);
  EXPECT_EQ(RunRounds(2, 20), 40U);
  EXPECT_LE(Wait(1000, /*is_busy=*/false), 200U);
}

TEST_F(Qos0TurnsTest, ATurnThatWasNotNeededDoesNotDelayTheNext) {
  EXPECT_GT(Wait(3000), 0U);
  Wait(500, /*is_busy=*/false);
  EXPECT_GT(Wait(300), 0U);
}

TEST_F(Qos0TurnsTest, AClientThatIsAlwaysSlowIsLeftAloneForAWhile) {
  EXPECT_LE(RunRounds(5, 1000), 4000U);
  EXPECT_EQ(RunRounds(100, 1000), 0U);
  EXPECT_GT(RunRounds(40, 1000), 0U);
}

TEST_F(Qos0TurnsTest, ARoundThatOutlastsItsTurnCountsAsSlow) {
  RunRounds(3, 100'000);
  EXPECT_EQ(RunRounds(5, 100'000), 0U);
}

TEST_F(Qos0TurnsTest, AClientThatReadsEverythingGetsNoTurnHoweverLateItAcknowledges) {
  has_unsent_ = false;
  EXPECT_EQ(RunRounds(5, 10'000), 0U);
  for (int burst = 0; burst < 20; ++burst) {
    has_unsent_ = burst % 2 == 0;
    EXPECT_EQ(Wait(100), 0U);
  }
}

TEST_F(Qos0TurnsTest, AClientThatNeverAcknowledgesGetsQos0Again) {
  EXPECT_EQ(Wait(600'000), 120'000U);
  turns_.OnAcknowledged(now_ms_);
  EXPECT_GT(Wait(300), 0U);
}

}  // namespace
}  // namespace tern::session
