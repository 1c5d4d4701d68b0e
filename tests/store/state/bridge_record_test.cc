#include "broker/store/state/bridge_record.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "broker/store/state/entry.h"

namespace tern::replica {
namespace {

TEST(BridgeRecord, AnOpenEntryBeginsWithTheClaimAsTheFormatSays) {
  OpenEntry open{"b", ConnectionId(1), false, 0, 0, {}, {}, {}};
  const std::vector<std::uint8_t> ordinary = EncodeEntry({5, open});
  open.bridge = {{4, 6, config::QueueFull::kDropOldest, true}, 9};
  std::vector<std::uint8_t> expected = {3, 1, 5, 0, 0, 0, 0, 0, 0, 0,        // header
                                        4, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0,  // limits
                                        3, 9, 0, 0, 0, 0, 0, 0, 0};          // flags, definition
  expected.insert(expected.end(), ordinary.begin() + 10, ordinary.end());
  ASSERT_EQ(EncodeEntry({5, open}), expected);
  EXPECT_EQ(ordinary[0], 1) << "older nodes must still read other sessions";

  ShardEntry decoded;
  ASSERT_TRUE(DecodeEntry(expected, decoded).ok());
  EXPECT_EQ(std::get<OpenEntry>(decoded.fields).bridge, open.bridge);
  expected[22] = 4;
  EXPECT_EQ(DecodeEntry(expected, decoded).kind(), Status::Kind::kCorrupt);
}

TEST(BridgeRecord, AMessageInAnEmptyQueueIsNew) {
  BridgeRecord record;
  EXPECT_TRUE(record.RecordQueued(1, 1, 1000));
  EXPECT_FALSE(record.RecordQueued(1, 2, 1999)) << "at most one sample per second";
  EXPECT_EQ(record.GetAgeMs(1, 9000), 8000U);
  EXPECT_TRUE(record.RecordQueued(3, 3, 9000));
  EXPECT_EQ(record.GetAgeMs(3, 9500), 500U);
}

TEST(BridgeRecord, AYearOfBacklogKeepsFewSamplesAndKnowsEveryAgeRoughly) {
  constexpr std::uint64_t kStepMs = 60'000;
  constexpr std::uint64_t kMessages = std::uint64_t{365} * 24 * 60;
  BridgeRecord record;
  for (std::uint64_t sequence = 1; sequence <= kMessages; ++sequence) {
    record.RecordQueued(1, sequence, sequence * kStepMs);
  }
  FieldWriter out;
  record.Encode(out);
  EXPECT_LT(out.text().size(), 500U * 16);

  BridgeRecord stored;
  FieldReader in(AsBytes(out.text()));
  stored.Decode(in);
  ASSERT_TRUE(in.Complete());
  for (std::uint64_t sequence = 1; sequence <= kMessages; sequence += 997) {
    const std::uint64_t exact_ms = (kMessages - sequence) * kStepMs;
    const std::uint64_t age_ms = stored.GetAgeMs(sequence, kMessages * kStepMs);
    ASSERT_GE(age_ms, exact_ms) << sequence;
    ASSERT_LE(age_ms, exact_ms + sequence * kStepMs / 32 + 1000) << sequence;
  }
}

}  // namespace
}  // namespace tern::replica
