// The mark below which the device counts as full, and the higher one above which it does no more.
#include "broker/admission/disk_watch.h"

#include <gtest/gtest.h>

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
  DiskWatch watch_{
      loop_, 1000, gauge_, {[this] { return free_bytes_; }, [this] { return stuck_; }}};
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
  DiskWatch watch(loop, 1000, gauge, {read_free_bytes, [stuck] { return stuck; }});
  watch.Begin();
  checks = 0;
  for (int step = 0; step < 100; ++step) {
    disk_clock_ns += 100'000'000;
    loop.RunTurn(0);
  }
  return checks;
}

TEST(DiskWatchPeriod, IsLongOnlyWithPlentyOfSpace) {
  constexpr std::uint64_t kGiB = std::uint64_t{1} << 30U;
  EXPECT_EQ(CountChecksInTenSeconds(100 * kGiB), 10);
  EXPECT_EQ(CountChecksInTenSeconds(kGiB), 50);
  EXPECT_EQ(CountChecksInTenSeconds(100 * kGiB, /*stuck=*/true), 50);
  EXPECT_EQ(CountChecksInTenSeconds(std::nullopt), 50);
}

}  // namespace
}  // namespace tern::admission
