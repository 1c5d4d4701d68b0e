#include "broker/mqtt/topic.h"

#include <algorithm>

#include "broker/mqtt/ascii.h"
#include "broker/mqtt/protocol.h"
#include "broker/mqtt/utf8.h"

namespace tern::mqtt {
namespace {

constexpr std::size_t kSharePrefixSize = 7;  // "$share/"

constexpr const char* kEmptyRule = "a topic must be at least one character long [MQTT-4.7.3-1]";
constexpr const char* kLongRule = "a topic must not be longer than 65535 bytes [MQTT-4.7.3-3]";
constexpr const char* kTextRule =
    "a topic must be well-formed UTF-8 without U+0000 [MQTT-1.5.4-1] [MQTT-4.7.3-2]";

// What names and filters have in common.
const char* TextRule(std::string_view topic) noexcept {
  if (topic.empty()) return kEmptyRule;
  if (topic.size() > kMaxStringSize) return kLongRule;
  if (!ValidUtf8String(topic)) return kTextRule;
  return nullptr;
}

const char* WildcardRule(std::string_view filter) noexcept {
  for (LevelCursor level(filter); level.valid(); level.Next()) {
    if ((*level).find('#') != std::string_view::npos && (*level != "#" || !level.last())) {
      return "'#' must be the last level of a filter and alone in it [MQTT-4.7.1-1]";
    }
    if ((*level).find('+') != std::string_view::npos && *level != "+") {
      return "'+' must be alone in its level [MQTT-4.7.1-2]";
    }
  }
  return nullptr;
}

const char* SharedRule(std::string_view filter) noexcept {
  const std::string_view rest = filter.substr(kSharePrefixSize);
  const std::size_t slash = rest.find('/');
  const std::string_view share_name = rest.substr(0, slash);
  if (share_name.empty()) {
    return "a share name must be at least one character long [MQTT-4.8.2-1]";
  }
  if (share_name.find_first_of("+#") != std::string_view::npos) {
    return "a share name must not contain wildcards [MQTT-4.8.2-2]";
  }
  if (slash == std::string_view::npos || slash + 1 == rest.size()) {
    return "a share name must be followed by '/' and a topic filter [MQTT-4.8.2-2]";
  }
  return WildcardRule(rest.substr(slash + 1));
}

[[gnu::noinline]] const char* UnusualNameRule(std::string_view topic) noexcept {
  if (const char* rule = TextRule(topic)) return rule;
  return HasWildcard(topic) ? "a topic name must not contain wildcards [MQTT-3.3.2-2]" : nullptr;
}

}  // namespace

const char* TopicNameRule(std::string_view topic) noexcept {
  if (!topic.empty() && topic.size() <= kMaxStringSize && PlainAscii<'+', '#'>(topic)) {
    return nullptr;
  }
  return UnusualNameRule(topic);
}

const char* TopicFilterRule(std::string_view filter) noexcept {
  if (const char* rule = TextRule(filter)) return rule;
  return IsShared(filter) ? SharedRule(filter) : WildcardRule(filter);
}

std::size_t LevelCount(std::string_view topic) noexcept {
  return 1 + static_cast<std::size_t>(std::count(topic.begin(), topic.end(), '/'));
}

bool HasWildcard(std::string_view filter) noexcept {
  return filter.find_first_of("+#") != std::string_view::npos;
}

bool Matches(std::string_view filter, std::string_view topic) noexcept {
  const bool wildcard_first = filter.substr(0, 1) == "+" || filter.substr(0, 1) == "#";
  if (wildcard_first && topic.substr(0, 1) == "$") return false;  // [MQTT-4.7.2-1]
  LevelCursor want(filter);
  LevelCursor have(topic);
  for (; want.valid(); want.Next(), have.Next()) {
    if (*want == "#") return true;  // also for the parent level: "a/#" matches "a"
    if (!have.valid()) return false;
    if (*want != "+" && *want != *have) return false;
  }
  return !have.valid();
}

std::optional<SharedFilter> ParseShared(std::string_view filter) noexcept {
  if (!IsShared(filter) || TopicFilterRule(filter) != nullptr) return std::nullopt;
  const std::string_view rest = filter.substr(kSharePrefixSize);
  const std::size_t slash = rest.find('/');
  return SharedFilter{rest.substr(0, slash), rest.substr(slash + 1)};
}

}  // namespace tern::mqtt
