// The value of a placeholder.

#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tern::sink {

struct Value {
  enum class Kind : std::uint8_t {
    kMissing,
    kNull,     // JSON's null
    kText,     // UTF-8, which may contain U+0000
    kJson,     // a JSON object or array
    kNumber,   // in JSON's syntax, with all its digits
    kInteger,  // of 64 bits; only from a conversion
    kBool,     // "true" or "false"
    kBytes,
    kTime,  // in RFC 3339
  };

  Kind kind = Kind::kMissing;
  std::string_view text = {};  // empty if it is missing or null
  std::uint64_t time_us = 0;   // of kTime

  [[nodiscard]] bool is_absent() const { return kind == Kind::kMissing || kind == Kind::kNull; }
};

// Why a message cannot be written, whatever the target's state.
struct Refusal {
  std::string reason;
  bool lacks_value = false;  // `if_missing` applies.
};

// As in "2027-01-01T12:00:00.000001Z".
void AppendRfc3339(std::string& out, std::uint64_t time_us);

// Quotes and escapes `text`, which is UTF-8.
void AppendJsonString(std::string& out, std::string_view text);

// A JSON string may contain U+0000, which databases take in no text. It becomes U+FFFD, in
// `buffer`. Other kinds than kText stay as they are.
[[nodiscard]] std::string_view ReplaceNul(const Value& value, std::string& buffer);

}  // namespace tern::sink
