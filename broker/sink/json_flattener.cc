#include "broker/sink/json_flattener.h"

namespace tern::sink {

std::optional<Refusal> JsonFlattener::Parse(std::string_view text) {
  fields_.clear();
  name_.clear();
  prefixes_.clear();
  is_object_ = has_long_name_ = false;
  if (auto refusal = walker_.Walk(text, *this)) return refusal;
  if (!is_object_) return Refusal{"the value for * is not a JSON object", /*lacks_value=*/true};
  if (has_long_name_) return Refusal{"the name of a field exceeds 256 bytes"};
  if (fields_.size() > kFieldsMax) return Refusal{"the message has more than 256 fields"};
  return std::nullopt;
}

void JsonFlattener::OnOpen(bool is_array) {
  if (prefixes_.empty()) is_object_ = !is_array;
  prefixes_.push_back(name_.size());
}

void JsonFlattener::OnKey(std::string_view name) {
  name_.resize(prefixes_.back());
  if (prefixes_.size() > 1) name_ += '_';
  std::string buffer;
  name_ += ReplaceNul({Value::Kind::kText, name.substr(0, kNameBytesMax + 1)}, buffer);
}

void JsonFlattener::OnScalar(Value::Kind kind, std::string_view text) {
  if (kind == Value::Kind::kNull || !is_object_ || fields_.size() > kFieldsMax) return;
  has_long_name_ = has_long_name_ || name_.size() > kNameBytesMax;
  if (!has_long_name_) fields_[name_] = {kind, std::string(text)};
}

}  // namespace tern::sink
