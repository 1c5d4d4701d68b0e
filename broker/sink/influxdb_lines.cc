#include "broker/sink/influxdb_lines.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>

#include "broker/mqtt/utf8.h"

namespace tern::sink {
namespace {

constexpr std::string_view kAllKeys = "*";
constexpr std::uint64_t kLineTimeUsMax = INT64_MAX / 1000;
constexpr std::size_t kTypeConflictsMax = 4096;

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
  if (text.contains("#!~#")) return "contains #!~#";
  return std::nullopt;
}

std::optional<std::string> CheckMeasurement(std::string_view text) {
  if (text.empty()) return "is empty";
  // InfluxDB would acknowledge the line as a comment, or drop the tab.
  if (text.front() == '#' || text.front() == '\t') return "begins with # or a tab";
  if (text.contains('\\')) return "contains a backslash";
  return CheckUnquoted(text);
}

bool IsReservedKey(std::string_view name) {
  return name == "time" || name.starts_with('_');
}

std::optional<std::string> CheckKey(std::string_view name) {
  if (name.empty() || name.find_first_of("\\\"\t") != std::string::npos) {
    return "is empty, or contains a backslash, a quote or a tab";
  }
  return CheckUnquoted(name);
}

// `key` is escaped. The field ends with a comma.
std::optional<Refusal> AppendField(std::string& out, std::string_view key, const Value& value) {
  using Kind = Value::Kind;
  // As a string, such a word would make InfluxDB refuse the field's numbers.
  if (value.is_absent() || (value.kind == Kind::kBytes && IsNoReading(value.text))) return {};
  const bool may_be_number = value.kind == Kind::kNumber || value.kind == Kind::kBytes;
  const std::optional<double> number = may_be_number ? ParseFloat(value.text) : std::nullopt;
  out.append(key) += '=';
  if (number) {
    AppendFloat(out, *number);
  } else if (value.kind == Kind::kNumber) {
    return Refusal{"the field " + std::string(key) + " is outside the range of a float"};
  } else if (value.kind == Kind::kBool || value.kind == Kind::kInteger) {
    out.append(value.text).append(value.kind == Kind::kInteger ? "i" : "");
  } else if (mqtt::ValidUtf8(value.text)) {
    AppendBackslashed<'"', '\\'>(out += '"', value.text);
    out += '"';
  } else {
    return Refusal{"the field " + std::string(key) + " is not UTF-8"};
  }
  out += ',';
  return std::nullopt;
}

std::string_view GetTypeSuffix(Value::Kind kind) {
  if (kind == Value::Kind::kNumber) return "_float";
  return kind == Value::Kind::kBool ? "_boolean" : "_text";
}

// A time without a zone is UTC.
std::optional<std::uint64_t> FindPointTimeUs(const Value& value, const Item& item) {
  if (value.is_absent()) return item.time_us;
  if (value.kind == Value::Kind::kTime) return value.time_us;
  const std::string text(value.text);
  for (const char* format : {"%Y-%m-%d%ET%H:%M:%E*S%Ez", "%Y-%m-%d%ET%H:%M:%E*S"}) {
    absl::Time time;
    if (absl::ParseTime(format, text, &time, nullptr) && time >= absl::UnixEpoch())
      return absl::ToUnixMicros(time);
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
  if (auto problem = AddKeys(tags, /*are_fields=*/false)) return "tags." + *problem;
  if (settings.fields.empty()) return R"(fields: needs at least one, such as {value: "{payload}"})";
  types_ = settings.types;
  if (auto problem = AddKeys(settings.fields, /*are_fields=*/true)) return "fields." + *problem;
  for (const auto& [name, text] : settings.fields) {
    if (name != kAllKeys) continue;
    if (auto problem = templates_.Add(text)) return "fields.*: " + *problem;
    if (!text.contains("{payload") && !text.contains("{property/"))
      return R"(fields.*: expected a JSON object, such as "{payload}" or "{payload/values}")";
    flattener_.emplace();
  }
  if (auto problem = ConfigureTypes(settings)) return "types." + *problem;
  const std::string_view time = settings.time.empty() ? "{time}" : std::string_view(settings.time);
  if (!time.contains('{')) return R"(time: needs a placeholder, such as "{payload/ts}")";
  if (auto problem = templates_.Add(time, FindType(types_, "time"))) return "time: " + *problem;
  return std::nullopt;
}

std::optional<std::string> InfluxdbLines::ConfigureTypes(const config::SinkInfluxdb& settings) {
  if (auto problem = CheckTypes(types_)) return problem;
  for (const auto& [name, text] : types_) {
    if (name == "time") {
      if (settings.time.empty()) return "time: needs influxdb.time";
      if (!IsUnixTime(FindType(types_, name))) return "time: expected unix_s, unix_ms or unix_us";
    } else if (name == kAllKeys) {
      return name + ": name a single field";
    } else if (!field_names_.contains(name) &&
               (!flattener_ || tag_names_.contains(name) || IsReservedKey(name))) {
      return name + ": influxdb.fields has no such field";
    }
  }
  return std::nullopt;
}

std::optional<std::string> InfluxdbLines::AddKeys(const config::SinkMapping& mapping,
                                                  bool are_fields) {
  for (const auto& [name, text] : mapping) {
    if (are_fields && name == kAllKeys) continue;
    if (IsReservedKey(name)) return name + ": InfluxDB reserves this name";
    if (auto problem = CheckKey(name)) return name + ": the name " + *problem;
    const ValueType type = are_fields ? FindType(types_, name) : ValueType::kAny;
    if (auto problem = templates_.Add(text, type)) return name + ": " + *problem;
    (are_fields ? field_names_ : tag_names_).insert(name);
    AppendBackslashed<',', '=', ' '>((are_fields ? field_keys_ : tag_keys_).emplace_back(), name);
  }
  return std::nullopt;
}

std::optional<Refusal> InfluxdbLines::Append(std::string& out, const Item& item) {
  if (auto refusal = templates_.Render(item)) return refusal;
  auto value = templates_.values().begin();
  const std::string_view measurement = ReplaceNul(*value, converted_);
  if (auto problem = CheckMeasurement(measurement)) return Refusal{"the measurement " + *problem};
  AppendBackslashed<',', ' '>(out, measurement);
  measurement_ = measurement;
  for (const std::string& key : tag_keys_) {
    const std::string_view tag = ReplaceNul(*++value, converted_);
    if (tag.empty()) continue;
    if (auto problem = CheckUnquoted(tag)) return Refusal{"the tag " + key + ' ' + *problem};
    out += ',';
    out += key;
    AppendBackslashed<',', '=', ' '>(out += '=', tag);
  }
  const std::size_t without_fields = (out += ' ').size();
  for (const std::string& key : field_keys_) {
    if (auto refusal = AppendField(out, key, *++value)) return refusal;
  }
  if (flattener_ && !(++value)->is_absent()) {
    if (auto refusal = AppendObject(out, *value)) return refusal;
  }
  if (out.size() == without_fields) return Refusal{"no field has a value", /*lacks_value=*/true};
  const std::optional<std::uint64_t> time_us = FindPointTimeUs(*++value, item);
  if (!time_us || *time_us > kLineTimeUsMax) {
    return Refusal{
        "the time is not between 1970 and 2262, or neither in RFC 3339 nor of the type in "
        "types.time",
        /*lacks_value=*/true};
  }
  out.back() = ' ';
  out.append(std::to_string(*time_us * 1000)) += '\n';
  return std::nullopt;
}

std::string InfluxdbLines::NameField(const std::string& key) const {
  return IsReservedKey(key) || tag_names_.contains(key) ? "field_" + key : key;
}

bool InfluxdbLines::ResolveTypeConflict(const Item& item, std::string_view error) {
  if (std::string line; !flattener_ || Append(line, item)) return false;
  for (const auto& [key, field] : flattener_->fields()) {
    const std::string name = NameField(key);
    // The error is JSON.
    if (error.find(R"(type conflict: input field \")" + name + R"(\")") == std::string_view::npos)
      continue;
    if (field_names_.contains(name) || FindType(types_, name) != ValueType::kAny) return false;
    if (conflicts_.size() == kTypeConflictsMax) conflicts_.clear();
    return conflicts_.emplace(measurement_, name, GetTypeSuffix(field.kind)).second;
  }
  return false;
}

std::optional<Refusal> InfluxdbLines::AppendObject(std::string& out, const Value& object) {
  if (auto refusal = flattener_->Parse(object.text)) return refusal;
  std::string key;
  for (const auto& [name, field] : flattener_->fields()) {
    const std::string full_name = NameField(name);
    const bool is_taken = full_name != name;
    if (field_names_.contains(full_name) || (is_taken && flattener_->fields().contains(full_name)))
      continue;
    if (auto problem = CheckKey(full_name)) return Refusal{"the name of a field " + *problem};
    const ValueType type = FindType(types_, full_name);
    if (type == ValueType::kAny && IsNoReading(field.text)) continue;
    // Like an optional placeholder, a key of another type is left out.
    const std::optional<Value> value = Convert({field.kind, field.text}, type, converted_);
    key.clear();
    AppendBackslashed<',', '=', ' '>(key, full_name);
    const std::string_view suffix = GetTypeSuffix(field.kind);
    if (conflicts_.contains(std::tie(measurement_, full_name, suffix))) key += suffix;
    if (auto refusal = AppendField(out, key, value.value_or(Value()))) return refusal;
  }
  return std::nullopt;
}

}  // namespace tern::sink
