#include "broker/sink/influxdb_lines.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "broker/mqtt/utf8.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

template <char... kSpecial>
void AppendBackslashed(std::string& out, std::string_view text) {
  for (const char c : text) {
    if (((c == kSpecial) || ...)) out += '\\';
    out += c;
  }
}

// Outside of quotes, the protocol can escape neither a line break nor a backslash.
std::optional<std::string> CheckUnquoted(std::string_view text) {
  if (!mqtt::ValidUtf8String(text)) return "is not UTF-8, or contains U+0000";
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\n' || text[i] == '\r') return "contains a line break";
    if (text[i] != '\\') continue;
    const char next = i + 1 < text.size() ? text[i + 1] : ',';
    if (next == ',' || next == '=' || next == ' ') {
      return "has a backslash at its end, or before a comma, an equals sign or a space";
    }
  }
  // InfluxDB's storage engine separates series and field with it.
  if (text.find("#!~#") != std::string_view::npos) return "contains #!~#";
  return std::nullopt;
}

std::optional<std::string> CheckMeasurement(std::string_view text) {
  if (text.empty()) return "is empty";
  // InfluxDB would acknowledge the line as a comment, or drop the tab.
  if (text.front() == '#' || text.front() == '\t') return "begins with # or a tab";
  if (text.find('\\') != std::string_view::npos) return "contains a backslash";
  return CheckUnquoted(text);
}

template <typename Number>
void AppendLineNumber(std::string& out, Number number) {
  std::array<char, 32> digits{};
  out.append(digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr);
}

bool AppendFloat(std::string& out, std::string_view text) {
  double number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end() || !std::isfinite(number)) return false;
  AppendLineNumber(out, number);
  return true;
}

std::optional<std::string> AppendFieldValue(std::string& out, const Value& value) {
  if (value.kind == Value::Kind::kBool) {
    out += value.text;
  } else if (value.kind == Value::Kind::kNumber) {
    if (!AppendFloat(out, value.text)) return "is outside the range of a float";
  } else if (value.kind != Value::Kind::kBytes || !AppendFloat(out, Trim(value.text))) {
    if (!mqtt::ValidUtf8(value.text)) return "is not UTF-8";
    AppendBackslashed<'"', '\\'>(out += '"', value.text);
    out += '"';
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> InfluxdbLines::Configure(const config::SinkInfluxdb& settings) {
  if (auto problem = CheckMeasurement(settings.measurement)) return "measurement: " + *problem;
  if (auto problem = templates_.Add(settings.measurement)) return "measurement: " + *problem;
  config::SinkMapping tags = settings.tags;
  if (std::ranges::any_of(tags, [](const auto& tag) { return tag.first == "topic"; })) {
    return "tags.topic: this tag is always added; remove it";
  }
  tags.emplace_back("topic", "{topic}");
  std::ranges::sort(tags);  // Otherwise InfluxDB sorts them for each line.
  if (auto problem = AddKeys(tags, tag_keys_)) return "tags." + *problem;
  if (settings.fields.empty()) return R"(fields: needs at least one, such as {value: "{payload}"})";
  if (auto problem = AddKeys(settings.fields, field_keys_)) return "fields." + *problem;
  return std::nullopt;
}

std::optional<std::string> InfluxdbLines::AddKeys(const config::SinkMapping& mapping,
                                                  std::vector<std::string>& keys) {
  for (const auto& [name, text] : mapping) {
    if (name == "time" || name.starts_with('_')) return name + ": InfluxDB reserves this name";
    if (name.empty() || name.find_first_of("\\\"\t") != std::string::npos) {
      return name + ": the name is empty, or contains a backslash, a quote or a tab";
    }
    if (auto problem = CheckUnquoted(name)) return name + ": the name " + *problem;
    if (auto problem = templates_.Add(text)) return name + ": " + *problem;
    AppendBackslashed<',', '=', ' '>(keys.emplace_back(), name);
  }
  return std::nullopt;
}

std::optional<std::string> InfluxdbLines::Append(std::string& out, const Item& item) {
  if (auto problem = templates_.Render(item)) return problem;
  auto value = templates_.values().begin();
  if (auto problem = CheckMeasurement(value->text)) return "the measurement " + *problem;
  AppendBackslashed<',', ' '>(out, value->text);
  for (const std::string& key : tag_keys_) {
    if ((++value)->text.empty()) continue;
    if (auto problem = CheckUnquoted(value->text)) return "the tag " + key + ' ' + *problem;
    out += ',';
    out += key;
    AppendBackslashed<',', '=', ' '>(out += '=', value->text);
  }
  char separator = ' ';
  for (const std::string& key : field_keys_) {
    if ((++value)->is_absent()) continue;
    out += std::exchange(separator, ',');
    out += key;
    if (auto problem = AppendFieldValue(out += '=', *value))
      return "the field " + key + ' ' + *problem;
  }
  if (separator == ' ') return "no field has a value";
  AppendLineNumber(out += ' ', item.time_us * 1000);
  out += '\n';
  return std::nullopt;
}

}  // namespace tern::sink
