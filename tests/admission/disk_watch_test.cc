// The mark below which the device counts as full, and the higher one above which it does no more.
#include "broker/admission/disk_watch.h"

#include <gtest/gtest.h>

#include "broker/admission/disk_plan.h"
#include "broker/net/worker_loop.h"

namespace tern::admission {
namespace {

class DiskWatchTest : public testing::Test {
 protected:
  bool FullWith(std::optional<std::uint64_t> free_bytes) {
    free_bytes_ = free_bytes;
    watch_.Look();
    return gauge_.full();
  }

  net::WorkerLoop loop_{0, "watch"};
  DiskGauge gauge_;
  std::optional<std::uint64_t> free_bytes_;
  bool stuck_ = false;
  std::uint64_t working_bytes_ = 0;
  DiskWatch watch_{
      loop_,
      1000,
      gauge_,
      {[this] { return free_bytes_; }, [this] { return stuck_; }, [this] { return working_bytes_; },
       [] {}, [](std::uint64_t free_bytes) { return free_bytes > 100; }}};
};

TEST_F(DiskWatchTest, FullBelowTheMarkUntilThereIsAQuarterMore) {
  EXPECT_FALSE(FullWith(1000));
  EXPECT_TRUE(FullWith(999));
  EXPECT_TRUE(FullWith(1249));
  EXPECT_FALSE(FullWith(1250));
  EXPECT_FALSE(FullWith(1000));
  EXPECT_EQ(watch_.times_full().Value(), 1u);
  EXPECT_EQ(watch_.free_bytes().Value(), 1000);
}

TEST_F(DiskWatchTest, LimitsTheClusterOnlyWhileItIsFullAndTheDeviceSaysSo) {
  for (const std::uint64_t free_bytes : {2000U, 500U, 50U, 500U, 2000U}) {
    FullWith(free_bytes);
    EXPECT_EQ(gauge_.limits_cluster(), free_bytes == 500);
  }
}

TEST_F(DiskWatchTest, ReservesWhatFreeingSpaceNeeds) {
  working_bytes_ = 5000;
  EXPECT_FALSE(FullWith(5000));
  EXPECT_TRUE(FullWith(4999));
  EXPECT_TRUE(FullWith(5249));
  EXPECT_FALSE(FullWith(5250));
}

TEST_F(DiskWatchTest, RejectsAPayloadThatWouldUseUpTheReserveButNoDeletion) {
  EXPECT_FALSE(FullWith(2000));
  EXPECT_FALSE(gauge_.Rejects(500, /*retain=*/false));
  EXPECT_TRUE(gauge_.Rejects(501, /*retain=*/false));
  EXPECT_TRUE(FullWith(999));
  EXPECT_TRUE(gauge_.Rejects(0, /*retain=*/false));
  EXPECT_TRUE(gauge_.Rejects(1, /*retain=*/true));
  EXPECT_FALSE(gauge_.Rejects(0, /*retain=*/true));
}

TEST(DiskPlanTest, ShrinksTheJournalOnlyOnASmallDisk) {
  constexpr std::uint64_t kUnit = 1U << 20U;
  DiskPlan plan{32 * kUnit, 256 * kUnit, 320 * kUnit, 64 * kUnit};
  plan.FitJournal(16'384 * kUnit);
  EXPECT_EQ(plan.journal_bytes, 256 * kUnit);
  EXPECT_EQ(plan.GetUsableBytes(16'384 * kUnit, 1600 * kUnit), 13'104 * kUnit);
  plan.FitJournal(220 * kUnit);
  EXPECT_EQ(plan.segment_bytes, 8 * kUnit);
  EXPECT_EQ(plan.GetUsableBytes(220 * kUnit, 25 * kUnit), 91 * kUnit);
  EXPECT_EQ(plan.GetUsableBytes(100 * kUnit, 25 * kUnit), 0U);
}

TEST_F(DiskWatchTest, WhatWaitsForRoomIsBelievedMoreThanTheNumber) {
  stuck_ = true;
  EXPECT_TRUE(FullWith(1'000'000));
  stuck_ = false;
  EXPECT_FALSE(FullWith(1'000'000));
}

TEST_F(DiskWatchTest, ADeviceThatCannotBeAskedIsNotFull) {
  EXPECT_FALSE(FullWith(std::nullopt));
}

std::uint64_t disk_clock_ns = 10'000'000'000;

int CountChecksInTenSeconds(std::optional<std::uint64_t> free_bytes, bool stuck = false) {
  net::WorkerLoop loop(0, "watch", {.clock_ns = +[]() noexcept { return disk_clock_ns; }});
  DiskGauge gauge;
  int checks = 0;
  const auto read_free_bytes = [&] {
    ++checks;
    return free_bytes;
  };
  int reclaims = 0;
  DiskWatch watch(loop, 1000, gauge,
                  {read_free_bytes, [stuck] { return stuck; }, [] { return 0U; },
                   [&] { ++reclaims; }, [](std::uint64_t) { return false; }});
  watch.Begin();
  checks = 0;
  for (int step = 0; step < 100; ++step) {
    disk_clock_ns += 100'000'000;
    loop.RunTurn(0);
  }
  EXPECT_EQ(reclaims, stuck ? 10 : 0);
  return checks;
}

TEST(DiskWatchPeriod, IsLongOnlyWithPlentyOfSpace) {
  constexpr std::uint64_t kGiB = std::uint64_t{1} << 30U;
  EXPECT_EQ(CountChecksInTenSeconds(100 * kGiB), 10);
  EXPECT_EQ(CountChecksInTenSeconds(kGiB), 50);
  EXPECT_GT(CountChecksInTenSeconds(kGiB / 8), 90);
  EXPECT_EQ(CountChecksInTenSeconds(100 * kGiB, /*stuck=*/true), 50);
  EXPECT_EQ(CountChecksInTenSeconds(std::nullopt), 50);
}

}  // namespace
}  // namespace tern::admission
