#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/mqtt/frame_builder.h"
#include "broker/session/route/handoff.h"

namespace tern::session {
namespace {

// Payloads are inline or shared, and some records are larger than a segment.
struct NumberedMessage {
  explicit NumberedMessage(std::size_t number)
      : topic(std::to_string(number)),
        properties(number % 500 < 2 ? 200'000 : 0, static_cast<std::uint8_t>(number)),
        payload(number, static_cast<std::uint8_t>(number)) {}

  std::string topic;
  std::vector<std::uint8_t> properties;
  std::vector<std::uint8_t> payload;
};

TEST(HandoffBatch, ReadsBackMegabytesOfRecordsInOrder) {
  constexpr std::size_t kRecords = mqtt::kInlinePayloadMax + 1000;
  HandoffBatch batch;
  for (std::size_t number = 0; number < kRecords; ++number) {
    const NumberedMessage message(number);
    mqtt::MessageView view;
    view.topic = message.topic;
    view.properties = message.properties;
    view.payload = message.payload;
    const std::size_t cost = batch.cost();
    batch.Append(view, SharedBytes::Copy(message.payload), {}, {});
    ASSERT_GT(batch.cost(), cost + message.properties.size() + message.payload.size());
    ASSERT_FALSE(batch.empty());
  }

  HandoffReader reader(batch);
  HandoffRecord record;
  for (std::size_t number = 0; number < kRecords; ++number) {
    const NumberedMessage message(number);
    ASSERT_TRUE(reader.Next(record)) << number;
    ASSERT_EQ(record.message.topic, message.topic);
    ASSERT_TRUE(std::ranges::equal(record.message.properties, message.properties)) << number;
    ASSERT_TRUE(std::ranges::equal(record.message.payload, message.payload)) << number;
  }
  EXPECT_FALSE(reader.Next(record));
}

}  // namespace
}  // namespace tern::session
