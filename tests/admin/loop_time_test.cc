// The wall time that the API shows for an event of a loop.
#include "broker/admin/calls/loop_time.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <thread>

#include "broker/net/loop.h"

namespace tern::admin {
namespace {

std::int64_t ReadWallMs() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

TEST(LoopTime, AnEventKeepsItsTimeWhileTheLoopsClockLags) {
  const std::int64_t before_ms = ReadWallMs();
  const net::Loop loop(0, "test", {});
  const std::int64_t after_ms = ReadWallMs();
  std::this_thread::sleep_for(std::chrono::milliseconds(50));

  const std::int64_t asked_ms = ReadWallMs();
  const std::int64_t shown_ms =
      google::protobuf::util::TimeUtil::TimestampToMilliseconds(ToTimestamp(loop.now_ms()));
  const std::int64_t call_ms = ReadWallMs() - asked_ms + 1;
  EXPECT_GE(shown_ms, before_ms - 1);
  EXPECT_LE(shown_ms, after_ms + call_ms);
}

}  // namespace
}  // namespace tern::admin
