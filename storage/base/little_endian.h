// Numbers as bytes, least significant first: the byte order of everything that storage writes, keys
// of tables apart. g++ 12 does not turn the loops into single moves, hence memcpy.
#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <type_traits>
#include <vector>

namespace tern {

// Writes sizeof(Number) bytes at `out` and returns the place after them.
template <std::unsigned_integral Number>
constexpr std::uint8_t* PutLittle(std::uint8_t* out, Number value) {
  if (std::endian::native == std::endian::little && !std::is_constant_evaluated()) {
    std::memcpy(out, &value, sizeof(Number));
    return out + sizeof(Number);
  }
  for (std::size_t i = 0; i < sizeof(Number); ++i) {
    *out++ = static_cast<std::uint8_t>(value >> (8 * i));
  }
  return out;
}

template <std::unsigned_integral Number>
void AppendLittle(std::vector<std::uint8_t>& out, Number value) {
  const std::size_t before = out.size();
  out.resize(before + sizeof(Number));
  PutLittle(out.data() + before, value);
}

// Reads sizeof(Number) bytes at `in`.
template <std::unsigned_integral Number>
[[nodiscard]] constexpr Number GetLittle(const std::uint8_t* in) {
  if (std::endian::native == std::endian::little && !std::is_constant_evaluated()) {
    Number native = 0;
    std::memcpy(&native, in, sizeof(Number));
    return native;
  }
  std::uint64_t value = 0;
  for (std::size_t i = 0; i < sizeof(Number); ++i) {
    value |= static_cast<std::uint64_t>(in[i]) << (8 * i);
  }
  return static_cast<Number>(value);
}

}  // namespace tern
