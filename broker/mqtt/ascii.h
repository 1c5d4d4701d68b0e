// Inside the codec: whether text is plain ASCII, eight bytes at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace tern::mqtt {

inline constexpr std::uint64_t kEachByte = 0x0101'0101'0101'0101;
inline constexpr std::uint64_t kHighBits = 0x8080'8080'8080'8080;

inline std::uint64_t LoadEight(const char* at) noexcept {
  std::uint64_t word;
  std::memcpy(&word, at, sizeof word);
  return word;
}

// Not zero when one of the eight bytes is above 0x7F, is zero or is one of kBanned. Of the ASCII
// bytes, only zero gets a high bit by subtracting one. A borrow adds marks only above a true one.
template <char... kBanned>
constexpr std::uint64_t MarkUnusual(std::uint64_t word) noexcept {
  std::uint64_t marks = word | (word - kEachByte);
  ((marks |= (word ^ (kEachByte * static_cast<std::uint8_t>(kBanned))) - kEachByte), ...);
  return marks & kHighBits;
}

// True when every byte of `text` is ASCII, not U+0000 and none of kBanned.
template <char... kBanned>
bool PlainAscii(std::string_view text) noexcept {
  const char* at = text.data();
  const std::size_t size = text.size();
  if (size < 8) {
    for (const char c : text) {
      if (static_cast<signed char>(c) <= 0 || ((c == kBanned) || ...)) return false;
    }
    return true;
  }
  for (std::size_t i = 0; i + 8 < size; i += 8) {
    if (MarkUnusual<kBanned...>(LoadEight(at + i)) != 0) return false;
  }
  // The last eight bytes, some of them perhaps a second time.
  return MarkUnusual<kBanned...>(LoadEight(at + size - 8)) == 0;
}

}  // namespace tern::mqtt
