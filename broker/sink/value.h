// The value of a placeholder.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tern::sink {

struct Value {
  enum class Kind : std::uint8_t {
    kMissing,
    kNull,    // JSON's null
    kText,    // UTF-8, which may contain U+0000
    kJson,    // a JSON object or array
    kNumber,  // in JSON's syntax, with all its digits
    kBool,    // "true" or "false"
    kBytes,
    kTime,  // Item::time_us in RFC 3339
  };

  Kind kind = Kind::kMissing;
  std::string_view text = {};  // empty if it is missing or null

  [[nodiscard]] bool is_absent() const { return kind == Kind::kMissing || kind == Kind::kNull; }
};

// Quotes and escapes `text`, which is UTF-8.
void AppendJsonString(std::string& out, std::string_view text);

}  // namespace tern::sink
