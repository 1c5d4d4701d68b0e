#include "broker/sink/postgresql_rows.h"

#include <algorithm>

#include "broker/mqtt/utf8.h"

namespace tern::sink {
namespace {

constexpr std::string_view kCopyNull = "\\N";

void AppendCopyText(std::string& out, std::string_view text) {
  constexpr std::string_view kSpecial = "\\\t\n\r";
  // Few values need an escape, and these searches are vectorized.
  if (std::ranges::all_of(
          kSpecial, [&](char special) { return text.find(special) == std::string_view::npos; })) {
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

}  // namespace

std::optional<std::string> PostgresqlRows::Configure(config::SinkMapping mapping) {
  if (mapping.empty()) {
    mapping = {{"time", "{time}"},
               {"topic", "{topic}"},
               {"client_id", "{client_id}"},
               {"payload", "{payload}"}};
  }
  for (const auto& [name, text] : mapping) {
    if (const auto problem = templates_.Add(text)) return name + ": " + *problem;
    columns_.push_back({name});
  }
  return std::nullopt;
}

std::optional<std::string> PostgresqlRows::Add(const Item& item) {
  if (auto problem = templates_.Render(item)) return problem;
  const std::size_t start = data_.size();
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    if (!AppendField(columns_[i].type, templates_.values()[i], item)) {
      data_.resize(start);
      return "the value for column " + columns_[i].name +
             " has a NUL byte or is not UTF-8, which only a bytea column can store";
    }
    data_ += i + 1 < columns_.size() ? '\t' : '\n';
  }
  return std::nullopt;
}

bool PostgresqlRows::AppendField(Type type, const Value& value, const Item& item) {
  const bool is_time = value.kind == Value::Kind::kTime;
  if (value.is_absent()) {
    data_ += kCopyNull;
  } else if (type == Type::kBytea) {
    AppendCopyBytes(data_, value.text);
  } else if (!mqtt::ValidUtf8String(value.text)) {
    return false;
  } else if (type == Type::kNumber && is_time) {
    data_ += std::to_string(item.time_us);
  } else if (type == Type::kJson && (is_time || value.kind == Value::Kind::kText)) {
    std::string quoted;
    AppendJsonString(quoted, value.text);
    AppendCopyText(data_, quoted);
  } else {
    AppendCopyText(data_, value.text);
  }
  return true;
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
