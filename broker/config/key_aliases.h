// Settings that have two names. Each name has a row in the table, and both rows the same field.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "broker/config/load.h"

namespace tern::config {

// Empty if the setting has only one name.
[[nodiscard]] constexpr std::string_view FindOtherName(std::string_view key) {
  constexpr std::pair<std::string_view, std::string_view> kAliases[] = {
      {"storage.dirty_bytes", "storage.young_bytes"}};
  for (const auto& [name, alias] : kAliases) {
    if (key == name) return alias;
    if (key == alias) return name;
  }
  return {};
}

// Records where a setting's value came from, under both of its names.
inline void SetOrigin(Loaded& loaded, const std::string& key, const std::string& origin) {
  loaded.origins[key] = origin;
  const std::string_view other = FindOtherName(key);
  if (!other.empty()) loaded.origins[std::string(other)] = origin;
}

}  // namespace tern::config
