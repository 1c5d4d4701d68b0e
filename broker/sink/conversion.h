// Converts a value to the type that a sink's `types` names.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/config/sink_settings.h"
#include "broker/sink/value.h"

namespace tern::sink {

enum class ValueType : std::uint8_t {
  kAny,
  kFloat,
  kInteger,
  kBoolean,
  kText,
  kUnixS,
  kUnixMs,
  kUnixUs,
};

[[nodiscard]] constexpr bool IsUnixTime(ValueType type) {
  return type >= ValueType::kUnixS;
}
[[nodiscard]] std::string_view NameType(ValueType type);
// kAny if `types` lacks the name.
[[nodiscard]] ValueType FindType(const config::SinkMapping& types, std::string_view name);
// What is wrong, beginning with the name.
[[nodiscard]] std::optional<std::string> CheckTypes(const config::SinkMapping& types);

// Nothing, or a word such as `nan`, which firmware sends while a sensor has no reading.
[[nodiscard]] bool IsNoReading(std::string_view text);
// Nothing unless the text is a finite number.
[[nodiscard]] std::optional<double> ParseFloat(std::string_view text);
void AppendFloat(std::string& out, double number);

// Nothing if the value does not have the type. The result may point into `buffer`.
[[nodiscard]] std::optional<Value> Convert(const Value& value, ValueType type, std::string& buffer);

}  // namespace tern::sink
