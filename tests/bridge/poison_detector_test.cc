#include "broker/bridge/poison_detector.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace tern::bridge {
namespace {

class PoisonDetectorTest : public ::testing::Test {
 protected:
  // Returns whether the message is poison now.
  bool Fail(Evidence evidence, std::uint64_t took_ms, std::uint64_t checksum = 1) {
    now_ms_ += took_ms;
    detector_.RecordFailure({10, checksum}, evidence, now_ms_ - took_ms, now_ms_, "error");
    return detector_.is_certain();
  }

  PoisonDetector detector_;
  std::uint64_t now_ms_ = 0;
};

TEST_F(PoisonDetectorTest, TheThirdCloseCountsOnlyAfterAnIdlePeriod) {
  EXPECT_FALSE(Fail(Evidence::kRejected, 0));
  EXPECT_EQ(detector_.GetIdleMs(), 0U);
  EXPECT_FALSE(Fail(Evidence::kRejected, 700));
  EXPECT_EQ(detector_.GetIdleMs(), 7000U);
  EXPECT_TRUE(Fail(Evidence::kRejected, 700));
}

TEST_F(PoisonDetectorTest, ASlowLastCloseAsksForALongerIdlePeriod) {
  Fail(Evidence::kRejected, 1);
  Fail(Evidence::kRejected, 1);
  EXPECT_FALSE(Fail(Evidence::kRejected, 900));
  EXPECT_EQ(detector_.GetIdleMs(), 9000U);
  EXPECT_FALSE(Fail(Evidence::kRejected, 6000));
  EXPECT_TRUE(Fail(Evidence::kRejected, 900));
}

TEST_F(PoisonDetectorTest, ALineThatBreaksByItselfConvictsNothing) {
  for (int series = 0; series < 10; ++series) {
    EXPECT_FALSE(Fail(Evidence::kRejected, 1));
    EXPECT_FALSE(Fail(Evidence::kRejected, 1));
    detector_.RecordIdleFailure();
  }
}

TEST_F(PoisonDetectorTest, UnspecifiedErrorsMustBeManyAndLastFiveMinutes) {
  for (int test = 0; test < 300; ++test) EXPECT_FALSE(Fail(Evidence::kUnspecifiedError, 1000));
  EXPECT_TRUE(Fail(Evidence::kUnspecifiedError, 1000));
  for (int test = 0; test < 11; ++test) EXPECT_FALSE(Fail(Evidence::kUnspecifiedError, 600'000, 2));
  EXPECT_TRUE(Fail(Evidence::kUnspecifiedError, 1, 2));
}

TEST_F(PoisonDetectorTest, EvidenceBelongsToOneMessage) {
  EXPECT_TRUE(Fail(WeighReason(mqtt::Reason::kPacketTooLarge), 1));
  EXPECT_FALSE(Fail(WeighReason(mqtt::Reason::kQuotaExceeded), 1, 2));
}

}  // namespace
}  // namespace tern::bridge
