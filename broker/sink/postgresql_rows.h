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
  enum class Type : std::uint8_t { kOther, kBytea, kJson, kNumber };
  struct Column {
    std::string name;
    Type type = Type::kOther;
  };

  // Once. A problem begins with the column's name.
  std::optional<std::string> Configure(config::SinkMapping mapping);
  [[nodiscard]] std::vector<Column>& columns() { return columns_; }

  // As Target::Add().
  std::optional<std::string> Add(const Item& item);
  void Clear() { data_.clear(); }
  [[nodiscard]] const std::string& data() const { return data_; }
  // A line for each column.
  [[nodiscard]] std::string DescribeFirstRow() const;

 private:
  // False if the value is not text, and has to be.
  [[nodiscard]] bool AppendField(Type type, const Value& value, const Item& item);

  std::vector<Column> columns_;
  Templates templates_;
  std::string data_;
};

}  // namespace tern::sink
