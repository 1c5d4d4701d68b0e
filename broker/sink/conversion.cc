#include "broker/sink/conversion.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <initializer_list>

#include "broker/mqtt/utf8.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

// By ValueType.
constexpr std::array<std::string_view, 8> kTypeNames = {"",     "float",  "integer", "boolean",
                                                        "text", "unix_s", "unix_ms", "unix_us"};
constexpr double kYear10000Us = 253'402'300'800e6;
constexpr double kIntegerLimit = 0x1p63;

bool IsOneOf(std::string_view text, std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(
      words, [text](std::string_view word) { return EqualsIgnoringCase(text, word); });
}

template <typename Number>
std::optional<Number> ParseWhole(std::string_view text) {
  text = Trim(text);
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  Number number{};
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end()) return std::nullopt;
  return number;
}

std::optional<Value> ConvertToBoolean(std::string_view text) {
  if (IsOneOf(text, {"true", "on", "1", "online"})) return Value{Value::Kind::kBool, "true"};
  if (IsOneOf(text, {"false", "off", "0", "offline"})) return Value{Value::Kind::kBool, "false"};
  return std::nullopt;
}

std::optional<Value> ConvertToInteger(std::string_view text, std::string& buffer) {
  std::optional<std::int64_t> integer = ParseWhole<std::int64_t>(text);
  if (!integer) {
    const std::optional<double> number = ParseFloat(text);
    if (!number || std::abs(*number) >= kIntegerLimit) return std::nullopt;
    integer = std::llround(*number);
  }
  return Value{Value::Kind::kInteger, buffer = std::to_string(*integer)};
}

std::optional<Value> ConvertToTime(std::string_view text, double unit_us, std::string& buffer) {
  const std::optional<double> number = ParseFloat(text);
  if (!number || *number < 0 || *number * unit_us >= kYear10000Us) return std::nullopt;
  const auto time_us = static_cast<std::uint64_t>(std::llround(*number * unit_us));
  AppendRfc3339(buffer, time_us);
  return Value{Value::Kind::kTime, buffer, time_us};
}

}  // namespace

std::string_view NameType(ValueType type) {
  return kTypeNames.at(static_cast<std::size_t>(type));
}

ValueType FindType(const config::SinkMapping& types, std::string_view name) {
  const auto entry = std::ranges::find(types, name, &config::SinkMapping::value_type::first);
  if (entry == types.end()) return ValueType::kAny;
  const auto* const known = std::ranges::find(kTypeNames, entry->second);
  return static_cast<ValueType>(known == kTypeNames.end() ? 0 : known - kTypeNames.begin());
}

std::optional<std::string> CheckTypes(const config::SinkMapping& types) {
  for (const auto& [name, text] : types) {
    if (FindType(types, name) != ValueType::kAny) continue;
    return name + ": expected float, integer, boolean, text, unix_s, unix_ms or unix_us";
  }
  return std::nullopt;
}

bool IsNoReading(std::string_view text) {
  text = Trim(text);
  if (text.empty()) return true;
  if (text.front() == '-' || text.front() == '+') text.remove_prefix(1);
  return IsOneOf(text, {"nan", "inf", "infinity", "null"});
}

std::optional<double> ParseFloat(std::string_view text) {
  const std::optional<double> number = ParseWhole<double>(text);
  return number && std::isfinite(*number) ? number : std::nullopt;
}

void AppendFloat(std::string& out, double number) {
  std::array<char, 32> digits{};
  out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr);
}

std::optional<Value> Convert(const Value& value, ValueType type, std::string& buffer) {
  if (type == ValueType::kAny || value.is_absent()) return value;
  if (type != ValueType::kText && IsNoReading(value.text)) return Value{Value::Kind::kNull};
  if (IsUnixTime(type) && value.kind == Value::Kind::kTime) return value;
  buffer.clear();
  switch (type) {
    case ValueType::kFloat:
      if (const std::optional<double> number = ParseFloat(value.text)) {
        AppendFloat(buffer, *number);
        return Value{Value::Kind::kNumber, buffer};
      }
      return std::nullopt;
    case ValueType::kInteger:
      return ConvertToInteger(value.text, buffer);
    case ValueType::kBoolean:
      return ConvertToBoolean(Trim(value.text));
    case ValueType::kUnixS:
      return ConvertToTime(value.text, 1e6, buffer);
    case ValueType::kUnixMs:
      return ConvertToTime(value.text, 1e3, buffer);
    case ValueType::kUnixUs:
      return ConvertToTime(value.text, 1, buffer);
    default:
      if (!mqtt::ValidUtf8(value.text)) return std::nullopt;
      return Value{Value::Kind::kText, value.text};
  }
}

}  // namespace tern::sink
