// The topics that belong to the broker. Any other topic that starts with '$' is an ordinary one,
// except that a leading wildcard does not match it [MQTT-4.7.2-1].
#pragma once

#include <string_view>

namespace tern::mqtt {

// For error messages.
inline constexpr std::string_view kReservedTopicNames =
    "$SYS, $share, $events, $bridge and $CONTROL";

// Decided by the first level, so it also applies to a filter. $CONTROL is Mosquitto's API for
// plugins: accepting a command there would pretend that it had an effect.
[[nodiscard]] constexpr bool IsReservedTopic(std::string_view topic) noexcept {
  if (!topic.starts_with('$')) return false;
  const std::string_view level = topic.substr(0, topic.find('/'));
  return level == "$SYS" || level == "$share" || level == "$events" || level == "$bridge" ||
         level == "$CONTROL";
}

}  // namespace tern::mqtt
