#include "storage/base/crc32c.h"

#include <array>
#include <cstring>

#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

namespace tern {
namespace crc32c_internal {
namespace {

constexpr std::uint32_t kPolynomial = 0x82F63B78;  // reflected

constexpr std::array<std::uint32_t, 256> MakeTable() {
  std::array<std::uint32_t, 256> table{};
  for (std::uint32_t i = 0; i < 256; ++i) {
    std::uint32_t crc = i;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) != 0 ? kPolynomial : 0U);
    table[i] = crc;
  }
  return table;
}

constexpr std::array<std::uint32_t, 256> kTable = MakeTable();

}  // namespace

std::uint32_t ExtendPortably(std::uint32_t crc, std::span<const std::uint8_t> bytes) {
  crc = ~crc;
  for (const std::uint8_t byte : bytes) crc = (crc >> 8U) ^ kTable[(crc ^ byte) & 0xFFU];
  return ~crc;
}

namespace {

#if defined(__x86_64__)

bool HasInstruction() {
  return __builtin_cpu_supports("sse4.2") != 0;
}

__attribute__((target("sse4.2"))) std::uint32_t ExtendByInstruction(
    std::uint32_t crc, std::span<const std::uint8_t> bytes) {
  const std::uint8_t* in = bytes.data();
  std::size_t left = bytes.size();
  std::uint64_t wide = ~crc;
  for (; left >= 8; left -= 8, in += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, in, 8);
    wide = __builtin_ia32_crc32di(wide, word);
  }
  std::uint32_t narrow = static_cast<std::uint32_t>(wide);
  for (; left > 0; --left, ++in) narrow = __builtin_ia32_crc32qi(narrow, *in);
  return ~narrow;
}

#elif defined(__aarch64__) && defined(__AARCH64EL__)

// The CRC instructions are optional in ARMv8.0.
bool HasInstruction() {
  return (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}

// Assembly, because older versions of clang offer the intrinsics only to a whole translation unit.
std::uint32_t ExtendByInstruction(std::uint32_t crc, std::span<const std::uint8_t> bytes) {
  const std::uint8_t* in = bytes.data();
  std::size_t left = bytes.size();
  crc = ~crc;
  for (; left >= 8; left -= 8, in += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, in, 8);
    asm volatile(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
  }
  for (; left > 0; --left, ++in) {
    asm volatile(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(*in));
  }
  return ~crc;
}

#else

bool HasInstruction() {
  return false;
}

std::uint32_t ExtendByInstruction(std::uint32_t crc, std::span<const std::uint8_t> bytes) {
  return ExtendPortably(crc, bytes);
}

#endif

}  // namespace

bool UsesInstruction() {
  static const bool has_instruction = HasInstruction();
  return has_instruction;
}

}  // namespace crc32c_internal

std::uint32_t ExtendCrc32c(std::uint32_t crc, std::span<const std::uint8_t> bytes) {
  return crc32c_internal::UsesInstruction() ? crc32c_internal::ExtendByInstruction(crc, bytes)
                                            : crc32c_internal::ExtendPortably(crc, bytes);
}

}  // namespace tern
