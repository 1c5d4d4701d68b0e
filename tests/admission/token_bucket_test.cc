// A bucket gives its burst at once, then its rate, and a debt says how long to wait.
#include "storage/base/token_bucket.h"

#include <gtest/gtest.h>

namespace tern {
namespace {

constexpr std::uint64_t kFilled = 1'000'000;

int TakeAll(TokenBucket& bucket, const Rate& rate, std::uint64_t now_ms) {
  int taken = 0;
  while (taken < 1'000'000 && bucket.TryTake(rate, now_ms)) ++taken;
  return taken;
}

TEST(TokenBucket, GivesItsBurstAndThenItsRate) {
  const Rate rate{.per_second = 10, .burst = 25};
  TokenBucket bucket(rate, kFilled);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled), 25);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled + 99), 0);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled + 100), 1);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled + 1100), 10);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled + 1'000'000), 25) << "never more than the burst";
}

TEST(TokenBucket, LosesNothingToSmallSteps) {
  const Rate rate{.per_second = 3, .burst = 3};
  TokenBucket bucket(rate, kFilled);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled), 3);
  int taken = 0;
  for (std::uint64_t ms = 1; ms <= 100'000; ++ms) taken += TakeAll(bucket, rate, kFilled + ms);
  EXPECT_EQ(taken, 300);
}

TEST(TokenBucket, ABurstBelowTheRateIsTheRate) {
  const Rate rate{.per_second = 7};
  TokenBucket bucket(rate, kFilled);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled), 7);
}

TEST(TokenBucket, ADebtIsPaidWithTime) {
  const Rate rate{.per_second = 1000, .burst = 2000};
  TokenBucket bucket(rate, kFilled);
  bucket.Spend(rate, 2000, kFilled);
  EXPECT_EQ(bucket.DebtMs(rate), 0u);
  bucket.Spend(rate, 500, kFilled);
  EXPECT_EQ(bucket.DebtMs(rate), 500u);
  bucket.Spend(rate, 0, kFilled + 200);
  EXPECT_EQ(bucket.DebtMs(rate), 300u);
  bucket.Spend(rate, 0, kFilled + 500);
  EXPECT_EQ(bucket.DebtMs(rate), 0u);
}

TEST(TokenBucket, ADebtIsRoundedUpSoThatItIsPaidThen) {
  const Rate rate{.per_second = 3, .burst = 3};
  TokenBucket bucket(rate, kFilled);
  bucket.Spend(rate, 4, kFilled);
  const std::uint64_t wait = bucket.DebtMs(rate);
  bucket.Spend(rate, 0, kFilled + wait);
  EXPECT_EQ(bucket.DebtMs(rate), 0u);
}

TEST(TokenBucket, NoLimitIsNoLimit) {
  TokenBucket bucket;
  const Rate none{};
  bucket.Spend(none, UINT64_MAX, kFilled);
  EXPECT_EQ(bucket.DebtMs(none), 0u);
  EXPECT_EQ(TakeAll(bucket, none, kFilled), 1'000'000);
}

TEST(TokenBucket, TimeThatGoesBackGivesNothing) {
  const Rate rate{.per_second = 10};
  TokenBucket bucket(rate, kFilled);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled), 10);
  EXPECT_EQ(TakeAll(bucket, rate, kFilled - 5000), 0);
}

TEST(TokenBucket, HugeRatesDoNotOverflow) {
  const Rate rate{.per_second = UINT64_MAX, .burst = UINT64_MAX};
  TokenBucket bucket(rate, kFilled);
  bucket.Spend(rate, UINT64_MAX, kFilled);
  bucket.Spend(rate, 1, kFilled + 1'000'000'000);
  EXPECT_EQ(bucket.DebtMs(rate), 0u);
}

}  // namespace
}  // namespace tern
