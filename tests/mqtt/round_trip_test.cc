// What is encoded is decoded again as the same, and damage never gets past the decoder unnoticed or
// makes it read outside of its bytes (address sanitizer watches: the bytes are in exact blocks).
#include <gtest/gtest.h>

#include <cstring>
#include <memory>
#include <random>

#include "tests/mqtt/any_packet.h"
#include "tests/mqtt/damage.h"
#include "tests/mqtt/packet_maker.h"

namespace tern::mqtt::testing {
namespace {

// The bytes in a block of exactly their size, so that one byte too far is seen.
class Exact {
 public:
  explicit Exact(std::span<const std::uint8_t> bytes)
      : block_(new std::uint8_t[bytes.size()]), size_(bytes.size()) {
    if (!bytes.empty()) std::memcpy(block_.get(), bytes.data(), bytes.size());
  }
  [[nodiscard]] std::span<const std::uint8_t> bytes() const { return {block_.get(), size_}; }

 private:
  std::unique_ptr<std::uint8_t[]> block_;
  std::size_t size_;
};

template <typename On>
void ForRandomPackets(std::uint64_t seeds, On&& on) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    for (const Version version : kVersions) {
      for (const Sender sender : kSenders) {
        on(seed, version, sender);
        if (::testing::Test::HasFailure()) return;
      }
    }
  }
}

TEST(RoundTrip, EncodedPacketsDecodeToTheSameFields) {
  ForRandomPackets(3000, [](std::uint64_t seed, Version version, Sender sender) {
    PacketMaker maker(seed, version, sender);
    maker.Make([&](const auto& packet) {
      std::vector<std::uint8_t> bytes;
      ASSERT_TRUE(Append(&bytes, packet, version)) << "seed " << seed;
      EXPECT_EQ(bytes.size(), EncodedSize(packet, version));
      const Outcome outcome = DecodeAny(bytes, version, sender);
      ASSERT_TRUE(outcome.accepted) << "seed " << seed << ": " << outcome.error.rule << "\n"
                                    << Hex(bytes) << "\n"
                                    << Printed(FieldsOf(packet));
      EXPECT_EQ(Printed(outcome.fields), Printed(FieldsOf(packet))) << "seed " << seed;
      EXPECT_EQ(Hex(outcome.encoded), Hex(bytes)) << "seed " << seed;
    });
  });
}

TEST(RoundTrip, APacketCutAnywhereNeedsMore) {
  ForRandomPackets(150, [](std::uint64_t seed, Version version, Sender sender) {
    const auto bytes = RandomPacket(seed, version, sender);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      const std::span<const std::uint8_t> whole(bytes);
      const Exact cut(whole.first(size));
      Frame frame;
      ASSERT_EQ(NextFrame(cut.bytes(), kMaxPacketSize, &frame), FrameStatus::kNeedMore);
      ASSERT_GT(frame.size, size);
      ASSERT_LE(frame.size, bytes.size());
      if (frame.size_known) {
        ASSERT_EQ(frame.size, bytes.size());
      }
    }
  });
}

TEST(RoundTrip, ABodyCutAnywhereIsRefusedOrAValidShorterPacket) {
  ForRandomPackets(150, [](std::uint64_t seed, Version version, Sender sender) {
    const auto bytes = RandomPacket(seed, version, sender);
    if (bytes.size() > 600) return;
    for (std::size_t size = 2; size < bytes.size(); ++size) {
      std::vector<std::uint8_t> cut(bytes.begin(),
                                    bytes.begin() + static_cast<std::ptrdiff_t>(size));
      RepairLength(&cut);
      const Exact exact(cut);
      const Outcome outcome = DecodeAny(exact.bytes(), version, sender);
      if (!outcome.accepted) {
        ASSERT_NE(outcome.error.rule, nullptr);
        continue;
      }
      // Only where the end of the packet is the end of a list, of a payload or of optional parts.
      const auto type = static_cast<PacketType>(bytes[0] >> 4);
      EXPECT_NE(type, PacketType::kPingreq);
      if (version == Version::k5) {
        EXPECT_NE(type, PacketType::kConnect) << Hex(cut);
        EXPECT_NE(type, PacketType::kConnack) << Hex(cut);
      }
    }
  });
}

TEST(RoundTrip, EveryBitFlipIsDecodedWithinItsBytesAndAcceptedPacketsAreStable) {
  unsigned accepted = 0;
  ForRandomPackets(40, [&accepted](std::uint64_t seed, Version version, Sender sender) {
    const auto bytes = RandomPacket(seed, version, sender);
    if (bytes.size() > 600) return;
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      auto flipped = bytes;
      flipped[bit / 8] = static_cast<std::uint8_t>(flipped[bit / 8] ^ (1U << (bit % 8)));
      const Exact exact(flipped);
      const Outcome outcome = DecodeAny(exact.bytes(), version, sender);
      if (!outcome.accepted) {
        ASSERT_NE(outcome.error.rule, nullptr);
        continue;
      }
      ++accepted;
      const Outcome again = DecodeAny(outcome.encoded, version, sender);
      ASSERT_TRUE(again.accepted) << Hex(flipped) << "\n" << again.error.rule;
      ASSERT_EQ(Printed(again.fields), Printed(outcome.fields)) << Hex(flipped);
      ASSERT_EQ(again.encoded, outcome.encoded) << Hex(flipped);
    }
  });
  EXPECT_GT(accepted, 10'000U);
}

}  // namespace
}  // namespace tern::mqtt::testing
