// Text with placeholders, such as "{2}-{payload/temp?}". "{{" and "}}" stand for braces.

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/sink/conversion.h"
#include "broker/sink/json_picker.h"
#include "broker/sink/target.h"
#include "broker/sink/value.h"

namespace tern::sink {

// The templates of one target. They are rendered together, so a payload is parsed only once.
class Templates {
 public:
  // Appends a template, or returns what is wrong with it.
  std::optional<std::string> Add(std::string_view text, ValueType type = ValueType::kAny);

  // Sets values(). It refuses an item if a placeholder without `?` has no value or one of another
  // type, or if the payload is not the JSON that a placeholder needs.
  std::optional<Refusal> Render(const Item& item);
  // Render() has found that the payload is JSON.
  [[nodiscard]] bool has_json_payload() const { return !picker_.empty() && picker_.was_strict(); }

  // One for each template, valid as long as the item and until the next call. A lone placeholder
  // keeps its kind. Anything else is kText, or kBytes if it contains {payload}; what is missing or
  // null is left out of it.
  [[nodiscard]] const std::vector<Value>& values() const { return values_; }

 private:
  enum class Source : std::uint8_t {
    kLiteral,
    kTopic,
    kLevel,
    kPayload,
    kPointer,
    kTime,
    kClientId,
    kUser,
    kQos,
    kRetain,
    kProperty,
    kId,
    kTenant,
  };
  struct Part {
    Source source = Source::kLiteral;
    std::string text = {};  // the literal, or the placeholder without braces and `?`
    std::size_t index = 0;  // of the level, or of the pointer in `picker_`
    bool is_optional = false;
    std::string buffer = {};
  };
  struct Template {
    std::vector<Part> parts;
    ValueType type = ValueType::kAny;
    std::string text = {};
    std::string buffer = {};
    std::string converted = {};
  };

  std::optional<Part> ParsePlaceholder(std::string_view name);
  Value Evaluate(Part& part, const Item& item) const;
  // False if no message gives it a value of this type.
  [[nodiscard]] bool CanConvert(Part& part, ValueType type) const;

  std::vector<Template> templates_;
  std::vector<Value> values_;
  JsonPicker picker_;
};

// The value of {id}.
void AppendId(std::string& out, const Item& item);

// Reads a file of one line, without the line break, or returns why it cannot.
std::optional<std::string> ReadSecretFile(const std::string& path, std::string& secret);

}  // namespace tern::sink
