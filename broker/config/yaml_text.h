// Formats strings and lists of strings as YAML.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace tern::config {

[[nodiscard]] inline std::string YamlString(const std::string& text) {
  std::string quoted = "\"";
  for (const char c : text) {
    if (const auto byte = static_cast<unsigned char>(c); byte < 0x20) {
      constexpr std::string_view kDigits = "0123456789abcdef";
      quoted.append("\\x").append({kDigits[byte >> 4U], kDigits[byte & 0xFU]});
      continue;
    }
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + '"';
}

template <typename Item, typename Projection = std::identity>
[[nodiscard]] std::string FormatYamlList(const std::vector<Item>& items, Projection text_of = {}) {
  std::string list = "[";
  for (const Item& item : items) {
    if (list.size() > 1) list += ", ";
    list += YamlString(std::invoke(text_of, item));
  }
  return list + ']';
}

}  // namespace tern::config
