#include "cluster/life/stall_detector.h"

#include <gtest/gtest.h>

namespace tern::life {
namespace {

TEST(StallDetector, CountsFromTheLastReport) {
  StallDetector stalls;
  stalls.Update(true, 0);
  for (std::uint64_t now_ms = 50; now_ms <= 4000; now_ms += 50) {
    stalls.Update(false, now_ms);
    EXPECT_EQ(stalls.is_stalled(), now_ms >= 1000);
    EXPECT_EQ(stalls.is_hung(), now_ms >= 3000);
  }
  stalls.Update(true, 4050);
  EXPECT_FALSE(stalls.is_stalled());
}

TEST(StallDetector, IgnoresAPauseOfTheProcess) {
  StallDetector stalls;
  stalls.Update(true, 0);
  stalls.Update(false, 60'000);
  EXPECT_FALSE(stalls.is_stalled());
}

}  // namespace
}  // namespace tern::life
