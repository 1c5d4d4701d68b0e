#include "broker/session/route/route_template.h"

#include <utility>

#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"

namespace tern::session {
namespace {

// Bounds the memory for counting filters that have no template in common.
constexpr std::size_t kTemplateBytesMax = 256;

// Levels count from 1. One that does not exist is empty.
std::string_view GetLevel(std::string_view topic, std::uint8_t level) {
  for (; level > 1; --level) {
    const std::size_t slash = topic.find('/');
    if (slash == std::string_view::npos) return {};
    topic.remove_prefix(slash + 1);
  }
  return topic.substr(0, topic.find('/'));
}

}  // namespace

void ReadClientId(std::string_view topic, std::uint8_t id_level, std::string& id) {
  id.clear();
  if (id_level > 2 && topic.starts_with(tenancy::kPrefix)) {
    id.append(tenancy::kPrefix).append(GetLevel(topic, 2)).push_back('/');
  }
  id.append(GetLevel(topic, id_level));
}

// Every topic that the filter matches must match the template, and name the same ID. The ID's
// levels are literal for that, and a first `+` must not stand for a level that begins with '$'.
std::optional<RouteTemplate> MakeTemplate(std::string_view filter, std::string_view client_id) {
  if (filter.size() > kTemplateBytesMax || client_id.find_first_of("+#") != std::string_view::npos)
    return std::nullopt;
  const std::size_t count = mqtt::LevelCount(filter);
  if (count > kTemplateLevelsMax) return std::nullopt;
  const auto levels = static_cast<std::uint8_t>(count);
  std::string id;
  for (std::uint8_t level = filter.starts_with('$') ? 2 : 1; level <= levels; ++level) {
    const std::string_view text = GetLevel(filter, level);
    if (text.empty() || !client_id.ends_with(text)) continue;
    ReadClientId(filter, level, id);
    if (id != client_id) continue;
    const auto at = static_cast<std::size_t>(text.data() - filter.data());
    std::string replaced(filter.substr(0, at));
    replaced.append(1, '+').append(filter.substr(at + text.size()));
    return RouteTemplate{std::move(replaced), level};
  }
  return std::nullopt;
}

bool IsValidTemplate(std::string_view filter, std::uint8_t id_level) {
  return id_level != 0 && mqtt::LevelCount(filter) <= kTemplateLevelsMax &&
         GetLevel(filter, id_level) == "+";
}

}  // namespace tern::session
