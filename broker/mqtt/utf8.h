// UTF-8 as MQTT wants it (section 1.5.4).
//
// Surrogates, overlong forms and code points past U+10FFFF are never valid [MQTT-1.5.4-1]. Control
// characters and Unicode non-characters are accepted: the standard leaves that to the receiver, and
// refusing them would lose messages of clients that other brokers serve. Whoever prints a string
// escapes it. ASCII is checked eight bytes at a time.
#pragma once

#include <cstddef>
#include <string_view>

namespace tern::mqtt {

// Well-formed UTF-8, with or without U+0000: what a payload with format indicator 1 must be.
[[nodiscard]] bool ValidUtf8(std::string_view text) noexcept;

// Well-formed and without U+0000 [MQTT-1.5.4-2]: what a string of a packet must be. The length is
// not looked at.
[[nodiscard]] bool ValidUtf8String(std::string_view text) noexcept;

// The longest prefix of at most `bytes_max` bytes that does not end within a character.
[[nodiscard]] constexpr std::string_view TruncateUtf8(std::string_view text,
                                                      std::size_t bytes_max) {
  if (text.size() <= bytes_max) return text;
  std::size_t end = bytes_max;
  while (end > 0 && end + 3 > bytes_max && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U)
    --end;
  return text.substr(0, end);
}

}  // namespace tern::mqtt
