#include "storage/base/crc32c.h"

#include <gtest/gtest.h>
#include <sys/auxv.h>

#include <array>
#include <random>
#include <string_view>
#include <vector>
#include "storage/base/fields.h"

namespace tern {
namespace {

// The examples of RFC 3720, appendix B.4.
TEST(Crc32c, GivesTheExamplesOfTheStandard) {
  std::array<std::uint8_t, 32> bytes{};
  EXPECT_EQ(Crc32c(bytes), 0x8A9136AAu);
  bytes.fill(0xFF);
  EXPECT_EQ(Crc32c(bytes), 0x62A8AB43u);
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::uint8_t>(i);
  EXPECT_EQ(Crc32c(bytes), 0x46DD794Eu);
  EXPECT_EQ(Crc32c(AsBytes("123456789")), 0xE3069283u);
  EXPECT_EQ(Crc32c({}), 0u);
}

TEST(Crc32c, IsTheSameInPiecesAndWithoutTheInstruction) {
  std::mt19937 random(7);
  for (std::size_t size = 0; size < 200; ++size) {
    std::vector<std::uint8_t> bytes(size);
    for (auto& byte : bytes) byte = static_cast<std::uint8_t>(random());
    const std::uint32_t whole = Crc32c(bytes);
    EXPECT_EQ(crc32c_internal::ExtendPortably(0, bytes), whole);
    const std::span<const std::uint8_t> all(bytes);
    const std::size_t cut = size == 0 ? 0 : random() % size;
    EXPECT_EQ(ExtendCrc32c(Crc32c(all.first(cut)), all.subspan(cut)), whole) << size;
  }
}

// Where this passes, the previous case has compared the instruction with the table.
TEST(Crc32c, UsesTheInstructionOfTheProcessor) {
  bool has_instruction = false;
#if defined(__x86_64__)
  has_instruction = __builtin_cpu_supports("sse4.2") != 0;
#elif defined(__aarch64__)
  has_instruction = (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
#endif
  ASSERT_EQ(crc32c_internal::UsesInstruction(), has_instruction);
  if (!has_instruction) GTEST_SKIP() << "this processor has no CRC-32C instruction";
}

TEST(Crc32c, NoticesEverySingleBit) {
  std::vector<std::uint8_t> bytes(64, 0x5A);
  const std::uint32_t whole = Crc32c(bytes);
  for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
    EXPECT_NE(Crc32c(bytes), whole) << bit;
    bytes[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
  }
}

}  // namespace
}  // namespace tern
