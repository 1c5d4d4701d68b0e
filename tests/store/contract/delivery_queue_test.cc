// DeliveryQueue at its edges: limits, windows, packet identifiers that come round.

#include "tests/model/delivery_queue.h"

#include <gtest/gtest.h>

#include <string>

#include "broker/session/deliver/inflight.h"

namespace tern::replica {
namespace {

constexpr QueueLimits kWide{100'000, UINT64_MAX, config::QueueFull::kRejectNewest};

QueueEntry Entry(std::size_t payload_size = 1, std::int64_t expires_at_ms = QueueEntry::kNever) {
  const std::vector<std::uint8_t> payload(payload_size, 'x');
  mqtt::MessageView view;
  view.topic = "t";
  view.payload = payload;
  QueueEntry entry;
  entry.message = session::MessageRef(view);
  entry.expires_at_ms = expires_at_ms;
  return entry;
}

std::uint64_t Cost(std::size_t payload_size) {
  return Entry(payload_size).message->cost();
}

// Sequence numbers that Next() hands out until it stops.
std::vector<std::uint64_t> Feed(DeliveryQueue& queue, std::uint32_t window,
                                std::int64_t now_ms = 0) {
  std::vector<std::uint64_t> fed;
  std::uint64_t expired = 0;
  while (const auto step = queue.Next(now_ms, window, expired)) {
    fed.push_back(step->entry->sequence);
  }
  return fed;
}

TEST(DeliveryQueue, TakesAsManyMessagesAsAllowedAndNotOneMore_G9) {
  DeliveryQueue queue;
  const QueueLimits limits{3, UINT64_MAX, config::QueueFull::kRejectNewest};
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(queue.Push(Entry(), limits).queued);
  EXPECT_FALSE(queue.Push(Entry(), limits).queued);
  EXPECT_EQ(queue.size(), 3u);
}

TEST(DeliveryQueue, TakesAsManyBytesAsAllowedAndNotOneMore_G9) {
  const QueueLimits limits{100, 2 * Cost(100), config::QueueFull::kRejectNewest};
  DeliveryQueue exact;
  EXPECT_TRUE(exact.Push(Entry(100), limits).queued);
  EXPECT_TRUE(exact.Push(Entry(100), limits).queued);
  EXPECT_FALSE(exact.Push(Entry(0), limits).queued);
  DeliveryQueue above;
  EXPECT_TRUE(above.Push(Entry(100), limits).queued);
  EXPECT_FALSE(above.Push(Entry(101), limits).queued);
}

TEST(DeliveryQueue, OneMessageAboveTheByteLimitIsTakenWhenNothingWaits) {
  DeliveryQueue queue;
  const QueueLimits limits{100, 10, config::QueueFull::kRejectNewest};
  EXPECT_TRUE(queue.Push(Entry(1000), limits).queued);
  EXPECT_FALSE(queue.Push(Entry(0), limits).queued);
}

TEST(DeliveryQueue, WhatIsInFlightCountsAgainstTheWindowAndNotTheQueue) {
  DeliveryQueue queue;
  const QueueLimits limits{2, UINT64_MAX, config::QueueFull::kRejectNewest};
  queue.Push(Entry(), limits);
  queue.Push(Entry(), limits);
  EXPECT_EQ(Feed(queue, 10), (std::vector<std::uint64_t>{1, 2}));
  EXPECT_TRUE(queue.Push(Entry(), limits).queued);
  EXPECT_TRUE(queue.Push(Entry(), limits).queued);
  EXPECT_FALSE(queue.Push(Entry(), limits).queued);
}

TEST(DeliveryQueue, DropOldestNeverDropsWhatWasSent) {
  DeliveryQueue queue;
  const QueueLimits limits{1, UINT64_MAX, config::QueueFull::kDropOldest};
  queue.Push(Entry(), limits);
  EXPECT_EQ(Feed(queue, 1), (std::vector<std::uint64_t>{1}));
  queue.Push(Entry(), limits);
  EXPECT_EQ(queue.Push(Entry(), limits).dropped, 1u);
  ASSERT_EQ(queue.size(), 2u);
  EXPECT_EQ(queue.entries()[0].sequence, 1u);
  EXPECT_EQ(queue.entries()[1].sequence, 3u);
}

TEST(DeliveryQueue, ExpiresAtItsTimeAndNotBefore_MQTT_3_3_2_5) {
  DeliveryQueue queue;
  queue.Push(Entry(1, 1000), kWide);
  EXPECT_EQ(queue.Expire(999), 0u);
  EXPECT_EQ(queue.Expire(1000), 1u);
  EXPECT_EQ(queue.size(), 0u);
  EXPECT_EQ(queue.unsent(), 0u);
  EXPECT_EQ(queue.unsent_bytes(), 0u);
}

TEST(DeliveryQueue, WhatWasSentIsNotExpired_MQTT_4_4_0_1) {
  DeliveryQueue queue;
  queue.Push(Entry(1, 1000), kWide);
  EXPECT_EQ(Feed(queue, 1).size(), 1u);
  EXPECT_EQ(queue.Expire(5000), 0u);
  queue.EndConnection(1);
  queue.Rewind();
  EXPECT_EQ(Feed(queue, 1, 5000), (std::vector<std::uint64_t>{1}));
}

TEST(DeliveryQueue, WhatNeverLeftTheNodeHasNoDup_MQTT_3_3_1_1) {
  DeliveryQueue queue;
  for (int i = 0; i < 3; ++i) queue.Push(Entry(), kWide);
  EXPECT_EQ(Feed(queue, 3).size(), 3u);
  queue.EndConnection(2);
  queue.Rewind();
  std::uint64_t expired = 0;
  for (const bool duplicate : {true, true, false}) {
    const auto step = queue.Next(0, 3, expired);
    ASSERT_TRUE(step.has_value());
    EXPECT_EQ(step->duplicate, duplicate) << step->entry->sequence;
  }
}

TEST(DeliveryQueue, OwedReleasesGoOutWhateverTheWindow_MQTT_3_3_4_7) {
  DeliveryQueue queue;
  for (int i = 0; i < 3; ++i) queue.Push(Entry(), kWide);
  EXPECT_EQ(Feed(queue, 3).size(), 3u);
  for (const std::uint64_t sequence : {1u, 2u, 3u}) EXPECT_TRUE(queue.Receive(sequence));
  queue.EndConnection(3);
  queue.Rewind();
  EXPECT_EQ(Feed(queue, 1), (std::vector<std::uint64_t>{1, 2, 3}));
}

TEST(DeliveryQueue, AnswersToWhatWasNotSentOnThisConnectionChangeNothing) {
  DeliveryQueue queue;
  queue.Push(Entry(), kWide);
  EXPECT_FALSE(queue.Finish(1));
  EXPECT_FALSE(queue.Receive(1));
  EXPECT_EQ(Feed(queue, 1).size(), 1u);
  queue.EndConnection(1);
  queue.Rewind();
  EXPECT_FALSE(queue.Finish(1));
  EXPECT_FALSE(queue.Finish(2));
  EXPECT_EQ(queue.size(), 1u);
}

// Packet identifiers are 1 + sequence mod 32767: an unfinished delivery keeps its identifier from
// being given to another, however many come after it.
TEST(DeliveryQueue, StopsBeforeAPacketIdentifierComesRound_MQTT_2_2_1_4) {
  constexpr std::uint64_t kIds = session::kQueueNumbered.count;
  DeliveryQueue queue;
  session::Inflight window(session::kQueueNumbered);
  std::uint64_t expired = 0;
  std::uint64_t last = 0;
  for (std::uint64_t i = 0; i < kIds + 10; ++i) queue.Push(Entry(), kWide);
  while (const auto step = queue.Next(0, UINT16_MAX, expired)) {
    last = step->entry->sequence;
    ASSERT_TRUE(window.Fits(last));
    ASSERT_FALSE(window.Find(window.PacketId(last)).has_value());
    window.Add(last, session::Inflight::State::kAwaitsPuback);
    if (last == 1) continue;
    window.Finish(last);
    ASSERT_TRUE(queue.Finish(last));
  }
  EXPECT_EQ(last, kIds);
  window.Finish(1);
  EXPECT_TRUE(queue.Finish(1));
  EXPECT_EQ(Feed(queue, UINT16_MAX).size(), 10u);
}

TEST(DeliveryQueue, GoesOnForManyRoundsOfPacketIdentifiers) {
  DeliveryQueue queue;
  session::Inflight window(session::kQueueNumbered);
  for (std::uint64_t sequence = 1; sequence <= 100'000; ++sequence) {
    queue.Push(Entry(), kWide);
    ASSERT_EQ(Feed(queue, 1), (std::vector<std::uint64_t>{sequence}));
    const auto id = window.Add(sequence, session::Inflight::State::kAwaitsPuback);
    ASSERT_TRUE(id >= 1 && id <= 32767);
    window.Finish(sequence);
    ASSERT_TRUE(queue.Finish(sequence));
  }
}

}  // namespace
}  // namespace tern::replica
