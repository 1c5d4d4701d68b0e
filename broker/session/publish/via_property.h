// The user property with which a bridge marks a message against loops.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "broker/mqtt/properties.h"

namespace tern::session {

inline constexpr std::string_view kViaProperty = "ternmq-via";

// Up to 16 marks do not count. Otherwise a message that one broker has accepted would be refused by
// the next, and would block the bridge between them.
[[nodiscard]] inline bool HasTooManyUserProperties(const mqtt::UserProperties& properties,
                                                   std::uint32_t limit) {
  constexpr std::uint32_t kFreeMarks = 16;
  if (properties.size() <= limit) return false;
  std::uint32_t marks = 0;
  for (const mqtt::UserProperty property : properties) {
    if (property.key == kViaProperty) ++marks;
  }
  return properties.size() - std::min(marks, kFreeMarks) > limit;
}

}  // namespace tern::session
