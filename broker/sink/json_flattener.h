// Lists the scalars of a JSON object under flat names, with `_` between nested keys.

#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/sink/json_walker.h"

namespace tern::sink {

class JsonFlattener final : private JsonVisitor {
 public:
  static constexpr std::size_t kFieldsMax = 256;
  static constexpr std::size_t kNameBytesMax = 256;

  struct Field {
    Value::Kind kind;
    std::string text;
  };
  using Fields = std::map<std::string, Field>;

  // Leaves out nulls. Of equal names, the last counts.
  std::optional<Refusal> Parse(std::string_view text);
  [[nodiscard]] const Fields& fields() const { return fields_; }

 private:
  void OnKey(std::string_view name) override;
  void OnScalar(Value::Kind kind, std::string_view text) override;
  void OnOpen(bool is_array) override;
  void OnClose(bool /*is_array*/) override { prefixes_.pop_back(); }

  JsonWalker walker_;
  Fields fields_;
  std::string name_;
  std::vector<std::size_t> prefixes_;  // the size of `name_` at each open level
  bool is_object_ = false;
  bool has_long_name_ = false;
};

}  // namespace tern::sink
