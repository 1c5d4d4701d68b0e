// A JSON document whose values know their position, so that errors can name a line. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tern::auth {

struct JsonNode {
  enum class Type : std::uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

  Type type = Type::kNull;
  std::size_t offset = 0;  // in the text; of the key, if there is one
  std::string key = {};    // of a member of an object
  std::string text = {};
  double number = 0;  // 0 or 1 for a boolean
  std::vector<JsonNode> children = {};
};

// Returns false for invalid or too deeply nested JSON; `root.offset` is then where parsing stopped.
[[nodiscard]] bool ParseJsonTree(std::string_view json, JsonNode& root);

}  // namespace tern::auth
