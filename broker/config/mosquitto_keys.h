// Every key of mosquitto.conf in Mosquitto 2.0 and 2.1, and what TernMQ does with it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace tern::config {

struct MosquittoKey {
  enum class Scope : std::uint8_t {
    kGlobal,
    kListener,
    kSecurity,  // global, unless per_listener_settings is true
    kBridge
  };
  enum class Value : std::uint8_t {
    kBoolean,
    kNumber,
    kWord,  // the first word; one of `choices`, if there are any
    kText   // the rest of the line, including blanks and '#'
  };
  enum class Support : std::uint8_t {
    kTranslated,
    kIgnored,   // matters to no client: one note
    kNoEffect,  // one warning
    kRefused    // affects access control and cannot be honoured: an error
  };

  std::string_view name;  // a trailing '*' matches any suffix
  Scope scope = Scope::kGlobal;
  Value value = Value::kText;
  Support support = Support::kTranslated;
  std::string_view advice = {};    // ends the warning or error
  std::string_view harmless = {};  // the value that asks for what TernMQ does anyway
  std::string_view choices = {};   // separated by ", "
};

[[nodiscard]] std::span<const MosquittoKey> ListMosquittoKeys();

// Resolves aliases such as `username`, and ignores letter case. Null for an unknown key.
[[nodiscard]] const MosquittoKey* FindMosquittoKey(std::string_view name);

}  // namespace tern::config
