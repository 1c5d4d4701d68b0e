#include "tools/ternbench/payload.h"

#include <gtest/gtest.h>

#include <vector>

namespace tern::bench {
namespace {

std::vector<std::uint8_t> Stamped(const Payload& payload, const Stamp& stamp) {
  std::vector<std::uint8_t> bytes(payload.Blank().begin(), payload.Blank().end());
  payload.Write(bytes.data(), stamp);
  return bytes;
}

TEST(Payload, GivesBackItsStamp) {
  for (const std::size_t size : {std::size_t{24}, std::size_t{25}, std::size_t{64},
                                 std::size_t{1024}, std::size_t{100'000}}) {
    const Payload payload(size, 42);
    const auto stamp = payload.Read(Stamped(payload, {7, 1ULL << 40, 123'456'789}));
    ASSERT_TRUE(stamp) << size;
    EXPECT_EQ(stamp->stream, 7u);
    EXPECT_EQ(stamp->sequence, 1ULL << 40);
    EXPECT_EQ(stamp->intended_ns, 123'456'789u);
  }
}

// The send time is not covered: a wrong one shows as a latency out of all proportion.
TEST(Payload, AnyChangedByteOutsideTheTimeIsFound) {
  const Payload payload(64, 42);
  const std::vector<std::uint8_t> good = Stamped(payload, {3, 99, 5});
  for (std::size_t i = 0; i < good.size(); ++i) {
    if (i >= 12 && i < 20) continue;
    for (int bit = 0; bit < 8; ++bit) {
      std::vector<std::uint8_t> bad = good;
      bad[i] ^= static_cast<std::uint8_t>(1 << bit);
      EXPECT_FALSE(payload.Read(bad)) << "byte " << i << " bit " << bit;
    }
  }
}

TEST(Payload, AVaryingFillerBelongsToItsStamp) {
  const Payload payload(64, 42, true);
  const std::vector<std::uint8_t> first = Stamped(payload, {3, 99, 5});
  std::vector<std::uint8_t> second = Stamped(payload, {3, 100, 5});
  EXPECT_TRUE(Payload(64, 42, true).Read(second));
  std::memcpy(second.data(), first.data(), Payload::kMinBytes);
  EXPECT_FALSE(payload.Read(second));
}

TEST(Payload, AWrongSizeIsFound) {
  const Payload payload(64, 42);
  std::vector<std::uint8_t> bytes = Stamped(payload, {3, 99, 5});
  bytes.pop_back();
  EXPECT_FALSE(payload.Read(bytes));
  bytes.resize(65);
  EXPECT_FALSE(payload.Read(bytes));
  EXPECT_FALSE(payload.Read({}));
}

TEST(Payload, AMessageOfAnotherRunIsFound) {
  const Payload before(24, 42);
  const Payload now(24, 43);
  EXPECT_FALSE(now.Read(Stamped(before, {3, 99, 5})));
}

TEST(Payload, FieldsOfTwoMessagesPutTogetherAreFound) {
  const Payload payload(24, 42);
  std::vector<std::uint8_t> mixed = Stamped(payload, {1, 10, 5});
  const std::vector<std::uint8_t> other = Stamped(payload, {1, 11, 5});
  std::copy(other.begin() + 4, other.begin() + 12, mixed.begin() + 4);
  EXPECT_FALSE(payload.Read(mixed));
}

}  // namespace
}  // namespace tern::bench
