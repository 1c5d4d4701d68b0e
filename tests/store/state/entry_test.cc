// Entries of a shard's log: bytes as FORMAT.md lays them down, and nothing else accepted.

#include "broker/store/state/entry.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "tests/routing/random_topics.h"
#include "tests/store/state/any_entry.h"

namespace tern::replica {
namespace {

using Bytes = std::vector<std::uint8_t>;

TEST(Entry, IsEncodedAsTheExampleOfTheFormatSays) {
  const ShardEntry entry{1000, ReleaseQos2Entry{SessionId(5), 258}};
  EXPECT_EQ(EncodeEntry(entry), (Bytes{0x01, 0x08, 0xE8, 0x03, 0, 0, 0, 0, 0,    0,
                                       0x05, 0,    0,    0,    0, 0, 0, 0, 0x02, 0x01}));
}

TEST(Entry, ThatReleasesARangeHasVersion8AndEndsWithinTheIdentifiers) {
  Bytes bytes = EncodeEntry({2, ReleaseQos2Entry{SessionId(5), 65'534, 2}});
  EXPECT_EQ(bytes, (Bytes{8, 8, 2, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 0xFE, 0xFF, 2, 0}));
  ShardEntry entry;
  for (std::uint8_t count = 0; count < 4; ++count) {
    bytes[20] = count;
    for (const std::uint8_t version : Bytes{1, 8}) {
      bytes[0] = version;
      EXPECT_EQ(DecodeEntry(bytes, entry).ok(), version == 8 && count == 2);
    }
  }
}

TEST(Entry, WithAllFieldsOfAMessageIsEncodedAsTheFormatSays) {
  const std::uint8_t payload[] = {0xAA, 0xBB};
  const std::uint8_t properties[] = {0x01, 0x01};
  EnqueueEntry enqueue;
  enqueue.message.topic = "t";
  enqueue.message.payload = payload;
  enqueue.message.properties = properties;
  enqueue.message.qos = mqtt::QoS::k2;
  enqueue.message.retain = true;
  enqueue.message.expiry_s = 3;
  enqueue.targets.push_back({SessionId(7), mqtt::QoS::k1, true, "g", {9}});
  enqueue.source = {SourceId(4), 5};
  EXPECT_EQ(EncodeEntry({2, enqueue}),
            (Bytes{0x01, 0x05, 2, 0,   0, 0, 0, 0,   0, 0,              // version, kind, time
                   4,    0,    0, 0,   5, 0, 0, 0,   0, 0, 0,    0,     // source
                   0x06, 3,    0, 0,   0, 1, 0, 't',                    // flags, expiry, topic
                   2,    0,    0, 0,   1, 1, 2, 0,   0, 0, 0xAA, 0xBB,  // properties, payload
                   1,    0,    0, 0,   7, 0, 0, 0,   0, 0, 0,    0,     // targets, session
                   0x05, 1,    0, 'g', 1, 0, 0, 0,   9, 0, 0,    0}));  // flags, group, identifiers
}

TEST(Entry, WhoseSourceTellsTheOldestHasVersion2) {
  RetainEntry retain;
  retain.message.topic = "t";
  retain.source = {SourceId(4), 5, 3};
  EXPECT_EQ(EncodeEntry({2, retain}),
            (Bytes{0x02, 0x09, 2,    0,    0,    0, 0, 0,   0, 0,  // kind, time
                   4,    0,    0,    0,    0,    0, 0, 0,          // source
                   5,    0,    0,    0,    0,    0, 0, 0,          // number
                   3,    0,    0,    0,    0,    0, 0, 0,          // oldest
                   0,    0xFF, 0xFF, 0xFF, 0xFF, 1, 0, 't',        // topic
                   0,    0,    0,    0,    0,    0, 0, 0}));       // no more
}

TEST(Entry, LimitsAreEncodedAsTheFormatSays) {
  Bytes bytes = EncodeEntry({2, LimitsEntry{{{500, 1024, config::QueueFull::kDropOldest}, 7}}});
  EXPECT_EQ(bytes, (Bytes{1,    16, 2, 0, 0, 0, 0, 0, 0, 0,        // version, kind, time
                          0xf4, 1,  0, 0, 0, 4, 0, 0, 0, 0, 0, 0,  // messages, bytes
                          1,    7,  0, 0, 0}));
  bytes[22] = 2;
  ShardEntry decoded;
  EXPECT_EQ(DecodeEntry(bytes, decoded).kind(), Status::Kind::kCorrupt) << "unknown policy";
}

TEST(Entry, OfEveryKindComesBackAsItWas) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint64_t round = 0; round < 200; ++round) {
    for (std::uint8_t kind = 1; kind <= AnyEntry::kKinds; ++kind) {
      SCOPED_TRACE("seed " + std::to_string(seed) + " round " + std::to_string(round));
      AnyEntry any(seed + round);
      const Bytes bytes = EncodeEntry(any.Make(kind));
      ASSERT_EQ(bytes[1], kind);
      ShardEntry decoded;
      const Status status = DecodeEntry(bytes, decoded);
      ASSERT_TRUE(status.ok()) << status.sentence();
      ASSERT_EQ(EncodeEntry(decoded), bytes);
    }
  }
}

TEST(Entry, ThatEndsEarlyOrGoesOnIsDamaged) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint8_t kind = 1; kind <= AnyEntry::kKinds; ++kind) {
    AnyEntry any(seed + kind);
    const Bytes whole = EncodeEntry(any.Make(kind));
    ShardEntry decoded;
    for (std::size_t size = 0; size < whole.size(); ++size) {
      // A block of exactly this size, so that a sanitizer sees one byte too far.
      const Bytes part(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(size));
      ASSERT_EQ(DecodeEntry(part, decoded).kind(), Status::Kind::kCorrupt) << size;
    }
    Bytes longer = whole;
    longer.push_back(0);
    ASSERT_EQ(DecodeEntry(longer, decoded).kind(), Status::Kind::kCorrupt);
  }
}

TEST(Entry, WithAnyByteChangedIsRefusedOrMeansWhatItSays) {
  const std::uint64_t seed = routing::TestSeed();
  for (std::uint8_t kind = 1; kind <= AnyEntry::kKinds; ++kind) {
    AnyEntry any(seed + kind);
    const Bytes whole = EncodeEntry(any.Make(kind));
    for (std::size_t at = 0; at < whole.size(); ++at) {
      for (const unsigned bit : {0U, 3U, 7U}) {
        Bytes changed = whole;
        changed[at] = static_cast<std::uint8_t>(changed[at] ^ 1U << bit);
        ShardEntry decoded;
        if (!DecodeEntry(changed, decoded).ok()) continue;
        ASSERT_EQ(EncodeEntry(decoded), changed);
      }
    }
  }
}

TEST(Entry, OfANewerProgramIsRefusedByName) {
  Bytes bytes = EncodeEntry({1, PassTimeEntry{1}});
  ShardEntry decoded;
  bytes[1] = AnyEntry::kKinds + 1;
  Status status = DecodeEntry(bytes, decoded);
  EXPECT_EQ(status.kind(), Status::Kind::kNotSupported);
  EXPECT_NE(status.sentence().find("kind " + std::to_string(AnyEntry::kKinds + 1)),
            std::string::npos)
      << status.sentence();
  bytes[0] = 2;
  status = DecodeEntry(bytes, decoded);
  EXPECT_EQ(status.kind(), Status::Kind::kNotSupported);
  EXPECT_NE(status.sentence().find("version 2"), std::string::npos) << status.sentence();
  bytes[0] = 0;
  EXPECT_EQ(DecodeEntry(bytes, decoded).kind(), Status::Kind::kCorrupt);
}

TEST(Entry, CountsThatCannotBeTrueMakeNoRoom) {
  Bytes bytes = EncodeEntry({1, AcknowledgeEntry{}});
  std::fill(bytes.end() - 4, bytes.end(), std::uint8_t{0xFF});
  ShardEntry decoded;
  EXPECT_EQ(DecodeEntry(bytes, decoded).kind(), Status::Kind::kCorrupt);
}

}  // namespace
}  // namespace tern::replica
