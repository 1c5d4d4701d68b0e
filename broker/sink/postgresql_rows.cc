#include "broker/sink/postgresql_rows.h"

#include <algorithm>

#include "broker/mqtt/utf8.h"
#include "storage/base/fields.h"

namespace tern::sink {
namespace {

constexpr std::string_view kCopyNull = "\\N";

void AppendCopyText(std::string& out, std::string_view text) {
  constexpr std::string_view kSpecial = "\\\t\n\r";
  // Few values need an escape, and these searches are vectorized.
  if (std::ranges::all_of(kSpecial, [&](char special) { return !text.contains(special); })) {
    out += text;
    return;
  }
  for (const char character : text) {
    switch (character) {
      case '\\':
        out += "\\\\";
        break;
      case '\t':
        out += "\\t";
        break;
      case '\n':
        out += "\\n";
        break;
      case '\r':
        out += "\\r";
        break;
      default:
        out += character;
    }
  }
}

void AppendCopyBytes(std::string& out, std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  const std::size_t start = out.append("\\\\x").size();
  out.resize(start + 2 * bytes.size());
  char* digit = out.data() + start;
  for (const char byte : bytes) {
    *digit++ = kDigits[static_cast<unsigned char>(byte) / 16];
    *digit++ = kDigits[static_cast<unsigned char>(byte) % 16];
  }
}

// jsonb refuses the escape of U+0000.
void AppendCopyJsonb(std::string& out, std::string_view json) {
  constexpr std::string_view kNul = "\\u0000";
  std::size_t copied = 0;
  for (auto at = json.find('\\'); at != std::string_view::npos; at = json.find('\\', at + 2)) {
    if (!json.substr(at).starts_with(kNul)) continue;
    AppendCopyText(out, json.substr(copied, at - copied));
    out += "\uFFFD";
    copied = at + kNul.size();
  }
  AppendCopyText(out, json.substr(copied));
}

// PostgreSQL would read its digits as a year, a month and a day.
bool LooksLikeUnixTime(std::string_view text) {
  constexpr double kLongestDate = 99'999'999;
  return ParseFloat(text).value_or(0) > kLongestDate;
}

std::string_view SuggestSqlType(ValueType type, const Value& sample, std::string_view text) {
  using Kind = Value::Kind;
  if (IsUnixTime(type) || text == "{time}") return "timestamptz";
  if (type == ValueType::kInteger || text == "{qos}") return "bigint";
  if (type == ValueType::kFloat || sample.kind == Kind::kNumber) return "double precision";
  if (type == ValueType::kBoolean || sample.kind == Kind::kBool) return "boolean";
  if (sample.kind == Kind::kBytes && !mqtt::ValidUtf8String(sample.text)) return "bytea";
  const bool is_object = sample.kind == Kind::kBytes && sample.text.starts_with('{');
  return is_object || sample.kind == Kind::kJson ? "jsonb" : "text";
}

}  // namespace

std::optional<std::string> PostgresqlRows::Configure(const config::SinkPostgresql& settings) {
  const config::SinkMapping defaults = {{"time", "{time}"},
                                        {"topic", "{topic}"},
                                        {"client_id", "{client_id}"},
                                        {"payload", "{payload}"}};
  if (auto problem = CheckTypes(settings.types)) return "types." + *problem;
  for (const auto& [name, text] : settings.columns.empty() ? defaults : settings.columns) {
    columns_.push_back({name, text, FindType(settings.types, name)});
    if (const auto problem = templates_.Add(text, columns_.back().converted_to))
      return "columns." + name + ": " + *problem;
  }
  const auto is_column = [this](const std::string& name) {
    return std::ranges::find(columns_, name, &Column::name) != columns_.end();
  };
  for (const auto& [name, text] : settings.types) {
    if (!is_column(name)) return "types." + name + ": postgresql.columns has no such column";
  }
  for (const std::string& name : settings.upsert) {
    if (!is_column(name)) return "upsert: postgresql.columns has no column " + name;
    if (std::ranges::count(settings.upsert, name) > 1) return "upsert: names " + name + " twice";
  }
  is_numbered_ = !settings.upsert.empty();
  return std::nullopt;
}

void PostgresqlRows::Clear() {
  data_.clear();
  count_ = 0;
  has_retry_ = false;
}

std::optional<Refusal> PostgresqlRows::Add(const Item& item) {
  if (auto refusal = templates_.Render(item)) return refusal;
  const std::size_t start = data_.size();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (const char* problem = AppendField(columns_[i].type, templates_.values()[i], item)) {
      data_.resize(start);
      return Refusal{"the value for column " + columns_[i].name + problem};
    }
    data_ += '\t';
  }
  if (is_numbered_) data_.append(std::to_string(count_++)) += '\t';
  data_.back() = '\n';
  has_retry_ = has_retry_ || item.is_retry;
  return std::nullopt;
}

const char* PostgresqlRows::AppendField(Type type, Value value, const Item& item) {
  const bool is_time = value.kind == Value::Kind::kTime;
  const bool is_json = type == Type::kJson || type == Type::kJsonb;
  if (type != Type::kBytea) value.text = ReplaceNul(value, without_nul_);
  if (value.is_absent()) {
    data_ += kCopyNull;
  } else if (type == Type::kBytea) {
    AppendCopyBytes(data_, value.text);
  } else if (is_time && !is_json) {
    data_ += type == Type::kNumber ? std::string_view(std::to_string(value.time_us)) : value.text;
  } else if (!mqtt::ValidUtf8String(value.text)) {
    return " has a NUL byte or is not UTF-8, which only a bytea column can store";
  } else if (type == Type::kTime && LooksLikeUnixTime(value.text)) {
    return " is a number; give it the type unix_s, unix_ms or unix_us in postgresql.types";
  } else if (is_json) {
    const std::optional<std::string> json = ConvertToJson(value, item);
    (type == Type::kJsonb ? AppendCopyJsonb : AppendCopyText)(data_, json ? *json : value.text);
  } else {
    AppendCopyText(data_, value.text);
  }
  return nullptr;
}

std::optional<std::string> PostgresqlRows::ConvertToJson(const Value& value, const Item& item) {
  if (value.kind == Value::Kind::kBytes) {
    if (templates_.has_json_payload() && value.text.data() == AsText(item.message.payload).data())
      return std::nullopt;
    JsonVisitor nobody;
    const std::optional<Refusal> refusal = validator_.Walk(value.text, nobody);
    // PostgreSQL judges what exceeds the parser's limits.
    if (refusal ? !refusal->lacks_value : validator_.was_strict()) return std::nullopt;
    // A lone word such as `nan` stays text, like any other status word.
    if (!refusal && !IsNoReading(value.text)) return validator_.MakeStrict();
  } else if (value.kind != Value::Kind::kTime && value.kind != Value::Kind::kText) {
    return std::nullopt;
  }
  std::string quoted;
  AppendJsonString(quoted, value.text);
  return quoted;
}

std::vector<std::string_view> PostgresqlRows::SuggestTypes(const Item& item) {
  std::vector<std::string_view> types;
  for (const Column& column : columns_) {
    // Alone, so that one missing value does not hide the others.
    Templates alone;
    const bool has_value = !alone.Add(column.text, column.converted_to) && !alone.Render(item);
    types.push_back(
        SuggestSqlType(column.converted_to, has_value ? alone.values()[0] : Value(), column.text));
  }
  return types;
}

std::string PostgresqlRows::DescribeFirstRow() const {
  std::string description;
  std::string_view rest = data_;
  for (const Column& column : columns_) {
    if (rest.empty()) break;
    std::string_view field = rest.substr(0, rest.find_first_of("\t\n"));
    rest.remove_prefix(field.size() + 1);
    if (field == kCopyNull) {
      field = "NULL";
    } else if (column.type == Type::kBytea) {
      field.remove_prefix(1);
    }
    description.append(column.name).append(": ").append(field) += '\n';
  }
  return description;
}

}  // namespace tern::sink
