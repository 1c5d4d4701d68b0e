#include "broker/node/stall_timer.h"

#include <gtest/gtest.h>

namespace tern::node {
namespace {

using std::chrono::seconds;

TEST(StallTimer, CountsOnlyObservedTimeWithWorkAndWithoutProgress) {
  StallTimer timer;
  const auto sample = [&timer](int second, bool has_work, std::uint64_t progress) {
    return timer.Sample(StallTimer::Clock::time_point(seconds(second)), has_work, progress);
  };
  EXPECT_EQ(sample(10, true, 0), seconds(0));
  EXPECT_EQ(sample(11, true, 0), seconds(1));
  EXPECT_EQ(sample(90, true, 0), seconds(1) + StallTimer::kGapMax) << "the process was paused";
  EXPECT_EQ(sample(91, true, 1), seconds(0));
  EXPECT_EQ(sample(92, false, 1), seconds(0));
  EXPECT_EQ(sample(93, true, 1), seconds(0));
}

}  // namespace
}  // namespace tern::node
