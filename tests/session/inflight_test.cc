#include "broker/session/deliver/inflight.h"

#include <gtest/gtest.h>

namespace tern::session {
namespace {

using State = Inflight::State;

TEST(Inflight, FindsADeliveryByItsPacketIdentifier) {
  Inflight window(kQueueNumbered);
  const auto first = window.Add(1, State::kAwaitsPuback);
  const auto second = window.Add(2, State::kAwaitsPubrec);
  EXPECT_EQ(window.Find(first), 1u);
  EXPECT_EQ(window.Find(second), 2u);
  EXPECT_EQ(window.outstanding(), 2u);
  window.Finish(1);
  EXPECT_FALSE(window.Find(first).has_value());
  EXPECT_EQ(window.Find(second), 2u);
}

TEST(Inflight, NumbersStayInTheirHalf_MQTT_2_2_1_3) {
  Inflight window(kConnectionNumbered);
  for (std::uint64_t sequence = 0; sequence < 100'000; ++sequence) {
    const auto id = window.Add(sequence, State::kAwaitsPuback);
    ASSERT_GE(id, 32768);
    ASSERT_EQ(window.Find(id), sequence);
    window.Finish(sequence);
  }
}

TEST(Inflight, AnIdentifierIsNotGivenTwice_MQTT_2_2_1_4) {
  Inflight window(kQueueNumbered);
  window.Add(5, State::kAwaitsPuback);
  for (std::uint64_t sequence = 6; sequence < 5 + kQueueNumbered.count; ++sequence) {
    ASSERT_TRUE(window.Fits(sequence));
    window.Add(sequence, State::kAwaitsPuback);
    window.Finish(sequence);
  }
  EXPECT_FALSE(window.Fits(5u + kQueueNumbered.count));
  window.Finish(5);
  EXPECT_TRUE(window.Fits(5u + kQueueNumbered.count));
}

TEST(Inflight, SkipsNumbersThatWereNeverSent) {
  Inflight window(kQueueNumbered);
  window.Add(10, State::kAwaitsPuback);
  window.Add(20, State::kAwaitsPuback);
  EXPECT_FALSE(window.Find(window.PacketId(15)).has_value());
  window.Finish(10);
  EXPECT_EQ(window.Find(window.PacketId(20)), 20u);
  EXPECT_FALSE(window.Find(0).has_value());
  EXPECT_FALSE(window.Find(65535).has_value());
}

}  // namespace
}  // namespace tern::session
