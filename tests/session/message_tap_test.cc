// What a tap copies, and its bounds.
#include "broker/session/observe/message_tap.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace tern::session {
namespace {

class MessageTapTest : public testing::Test {
 protected:
  void Offer(std::string_view topic, std::string_view payload, int times = 1, bool retain = false) {
    mqtt::MessageView message;
    message.topic = topic;
    message.payload = {reinterpret_cast<const std::uint8_t*>(payload.data()), payload.size()};
    message.retain = retain;
    for (int i = 0; i < times; ++i) taps_.Offer(message);
  }
  void OfferDistinctTopics(int count) {
    for (int i = 0; i < count; ++i) Offer("a/" + std::to_string(i), "");
  }
  TapBatch Drain(std::uint64_t now_ms) { return taps_.Drain("feed", options_, now_ms); }

  TapOptions options_{"a/#", 8, false, 10, 1000};
  MessageTaps taps_;
};

TEST_F(MessageTapTest, CopiesMatchingMessagesFromTheFirstDrainUntilItIsClosed) {
  Offer("a/early", "x");
  EXPECT_TRUE(taps_.empty());
  EXPECT_TRUE(Drain(0).messages.empty());
  Offer("a/1", "0123456789");
  Offer("b/1", "x");
  const TapBatch batch = Drain(1000);
  ASSERT_EQ(batch.messages.size(), 1U);
  EXPECT_EQ(batch.messages[0].topic, "a/1");
  EXPECT_EQ(batch.messages[0].payload, "01234567");
  EXPECT_EQ(batch.messages[0].payload_bytes, 10U);
  EXPECT_EQ(batch.skipped, 0U);
  EXPECT_TRUE(Drain(2000).messages.empty());
  taps_.Close("feed");
  EXPECT_TRUE(taps_.empty());
}

TEST_F(MessageTapTest, ABusyTopicDoesNotHideAQuietOne) {
  static_cast<void>(Drain(0));
  Offer("a/busy", "x", 1000);
  Offer("a/quiet", "y");
  const TapBatch batch = Drain(1000);
  ASSERT_EQ(batch.messages.size(), 6U);
  EXPECT_EQ(batch.messages.back().topic, "a/quiet");
  EXPECT_EQ(batch.skipped, 995U);
}

TEST_F(MessageTapTest, NeitherFrequentNorRareReadsRaiseTheLimit) {
  static_cast<void>(Drain(0));
  OfferDistinctTopics(100);
  EXPECT_EQ(Drain(200).messages.size(), 10U);
  OfferDistinctTopics(100);
  EXPECT_EQ(Drain(60'000).messages.size(), 2U);
  OfferDistinctTopics(100);
  EXPECT_EQ(Drain(61'000).messages.size(), 10U);
}

TEST_F(MessageTapTest, TopicsCountAgainstTheByteLimit) {
  static_cast<void>(Drain(0));
  for (const char last : {'1', '2', '3'}) Offer("a/" + std::string(400, last), "x");
  const TapBatch batch = Drain(1000);
  EXPECT_EQ(batch.messages.size(), 2U);
  EXPECT_EQ(batch.skipped, 1U);
}

TEST_F(MessageTapTest, ChangedOptionsDiscardWhatWasCopiedAndCanWithholdPayloads) {
  static_cast<void>(Drain(0));
  Offer("a/1", "secret");
  options_.only_retained_payloads = true;
  EXPECT_TRUE(Drain(1000).messages.empty());
  Offer("a/1", "secret");
  Offer("a/2", "public", 1, true);
  const TapBatch batch = Drain(2000);
  ASSERT_EQ(batch.messages.size(), 2U);
  EXPECT_TRUE(batch.messages[0].withheld);
  EXPECT_EQ(batch.messages[0].payload, "");
  EXPECT_EQ(batch.messages[1].payload, "public");
}

}  // namespace
}  // namespace tern::session
