// The characters at which a receiver may close the connection (section 1.5.4): U+0001 to U+001F,
// U+007F to U+009F, and Unicode's non-characters. All text must be valid UTF-8.
#pragma once

#include <string_view>

#include "broker/mqtt/properties.h"

namespace tern::mqtt {

inline constexpr char kControlCharacterRule[] =
    "the topic or a property has a character that mqtt.reject_control_characters forbids";

[[nodiscard]] bool HasControlCharacter(std::string_view text) noexcept;
// In any string that a message's subscribers receive.
[[nodiscard]] bool HasControlCharacter(std::string_view topic,
                                       const MessageProperties& properties) noexcept;

}  // namespace tern::mqtt
