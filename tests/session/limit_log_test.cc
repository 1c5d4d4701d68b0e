// The warnings about limits stay within their rate.
#include "broker/session/observe/limit_log.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>

namespace tern::session {
namespace {

std::uint64_t GetLoggedDrops(const SubscriberDrops& drops, DropReason reason) {
  return drops.by_reason[static_cast<std::size_t>(reason)].logged;
}

TEST(LimitLog, LogsAClientOncePerIntervalAndReason) {
  LimitLog lines;
  std::unique_ptr<SubscriberDrops> drops;
  lines.RecordDrop(drops, DropReason::kExpired, 1, "c", 0);
  EXPECT_EQ(drops, nullptr) << "expiry is not a limit";
  lines.RecordDrop(drops, DropReason::kSlowSubscriber, 1, "c", 0);
  lines.RecordDrop(drops, DropReason::kQueueFull, 2, "c", 0);
  lines.RecordDrop(drops, DropReason::kQueueFull, 3, "c", LimitLog::kIntervalMs - 1);
  EXPECT_EQ(GetLoggedDrops(*drops, DropReason::kQueueFull), 2U);
  lines.RecordDrop(drops, DropReason::kQueueFull, 4, "c", LimitLog::kIntervalMs);
  EXPECT_EQ(GetLoggedDrops(*drops, DropReason::kQueueFull), 9U);
}

TEST(LimitLog, ASuppressedClientIsLoggedAtItsNextDrop) {
  LimitLog lines;
  std::unique_ptr<SubscriberDrops> drops;
  for (std::uint32_t client = 0; client <= LimitLog::kLinesPerSecond; ++client) {
    drops.reset();
    lines.RecordDrop(drops, DropReason::kQueueFull, 1, "c", 0);
  }
  EXPECT_EQ(GetLoggedDrops(*drops, DropReason::kQueueFull), 0U);
  lines.RecordDrop(drops, DropReason::kQueueFull, 1, "c", 1000);
  EXPECT_EQ(GetLoggedDrops(*drops, DropReason::kQueueFull), 2U);
}

}  // namespace
}  // namespace tern::session
