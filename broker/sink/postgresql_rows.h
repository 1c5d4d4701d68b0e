// Items as rows in the text format of PostgreSQL's COPY.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/sink/template.h"

namespace tern::sink {

class PostgresqlRows {
 public:
  enum class Type : std::uint8_t { kOther, kBytea, kJson, kJsonb, kNumber, kTime };
  struct Column {
    std::string name;
    std::string text = {};  // the template
    ValueType converted_to = ValueType::kAny;
    Type type = Type::kOther;
  };

  // Once. A problem begins with the key, such as "columns.device: ...". With `upsert`, each row
  // ends with its number in the batch.
  std::optional<std::string> Configure(const config::SinkPostgresql& settings);
  [[nodiscard]] std::vector<Column>& columns() { return columns_; }
  [[nodiscard]] const std::vector<Column>& columns() const { return columns_; }

  // As Target::Add().
  std::optional<Refusal> Add(const Item& item);
  void Clear();
  [[nodiscard]] const std::string& data() const { return data_; }
  [[nodiscard]] bool has_retry() const { return has_retry_; }
  // A line for each column.
  [[nodiscard]] std::string DescribeFirstRow() const;
  // An SQL type for each column, which suits this item.
  [[nodiscard]] std::vector<std::string_view> SuggestTypes(const Item& item);

 private:
  // Returns what is wrong with the value.
  [[nodiscard]] const char* AppendField(Type type, Value value, const Item& item);
  // Nothing if the value's text is JSON already.
  [[nodiscard]] std::optional<std::string> ConvertToJson(const Value& value, const Item& item);

  std::vector<Column> columns_;
  Templates templates_;
  JsonWalker validator_;
  std::string data_;
  std::string without_nul_;
  std::uint32_t count_ = 0;
  bool is_numbered_ = false;
  bool has_retry_ = false;
};

}  // namespace tern::sink
