// CRC-32C (Castagnoli; RFC 3720 appendix B.4), the checksum of all that storage writes.
//
// Finds every burst of up to 32 bits and all small damage; it is no defence against somebody who
// may choose the bytes. Uses the processor's instruction where there is one.
#pragma once

#include <cstdint>
#include <span>

namespace tern {

// The checksum of the bytes that gave `crc`, followed by `bytes`. `crc` is 0 for none.
[[nodiscard]] std::uint32_t ExtendCrc32c(std::uint32_t crc, std::span<const std::uint8_t> bytes);

[[nodiscard]] inline std::uint32_t Crc32c(std::span<const std::uint8_t> bytes) {
  return ExtendCrc32c(0, bytes);
}

namespace crc32c_internal {
// Without the instruction; for tests to compare with.
[[nodiscard]] std::uint32_t ExtendPortably(std::uint32_t crc, std::span<const std::uint8_t> bytes);
// Whether ExtendCrc32c() uses the instruction on this processor.
[[nodiscard]] bool UsesInstruction();
}  // namespace crc32c_internal

}  // namespace tern
