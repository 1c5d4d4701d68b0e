#include "broker/mqtt/control_characters.h"

#include <cstddef>
#include <cstdint>

#include "broker/mqtt/ascii.h"

namespace tern::mqtt {

bool HasControlCharacter(std::string_view text) noexcept {
  std::size_t at = 0;
  // Skips printable ASCII.
  for (; at + 8 <= text.size(); at += 8) {
    const std::uint64_t word = LoadEight(text.data() + at);
    if (((word | (word + kEachByte) | (word - kEachByte * ' ')) & kHighBits) != 0) break;
  }
  while (at < text.size()) {
    std::uint32_t code = static_cast<std::uint8_t>(text[at++]);
    if (code >= 0xC0) {
      unsigned more = code >= 0xE0 ? 2U + static_cast<unsigned>(code >= 0xF0) : 1U;
      for (code &= 0x3FU >> more; more > 0 && at < text.size(); --more) {
        code = code << 6U | (static_cast<std::uint8_t>(text[at++]) & 0x3FU);
      }
      if ((code >= 0xFDD0 && code <= 0xFDEF) || (code & 0xFFFEU) == 0xFFFE) return true;
    }
    if (code < 0x20 || (code >= 0x7F && code <= 0x9F)) return true;
  }
  return false;
}

bool HasControlCharacter(std::string_view topic, const MessageProperties& properties) noexcept {
  for (const UserProperty& each : properties.user_properties) {
    if (HasControlCharacter(each.key) || HasControlCharacter(each.value)) return true;
  }
  return HasControlCharacter(topic) ||
         (properties.content_type && HasControlCharacter(*properties.content_type)) ||
         (properties.response_topic && HasControlCharacter(*properties.response_topic));
}

}  // namespace tern::mqtt
