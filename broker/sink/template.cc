#include "broker/sink/template.h"

#include <charconv>
#include <utility>

#include "storage/base/fields.h"
#include "storage/base/text_file.h"

namespace tern::sink {
namespace {

constexpr std::string_view kPayloadPrefix = "payload/";
constexpr std::string_view kPropertyPrefix = "property/";

Value FindTopicLevel(std::string_view topic, std::size_t number) {
  for (; number > 1; --number) {
    const std::size_t slash = topic.find('/');
    if (slash == std::string_view::npos) return {};
    topic.remove_prefix(slash + 1);
  }
  return {Value::Kind::kText, topic.substr(0, topic.find('/'))};
}

Value FindUserProperty(const Item& item, std::string_view name) {
  const auto properties = mqtt::DecodeForwarded(item.message.properties);
  if (!properties) return {};
  for (const mqtt::UserProperty& property : properties->user_properties) {
    if (property.key == name) return {Value::Kind::kText, property.value};
  }
  return {};
}

}  // namespace

std::optional<std::string> Templates::Add(std::string_view text, ValueType type) {
  const std::string_view whole = text;
  std::vector<Part> parts;
  while (!text.empty()) {
    const bool is_escape = text.starts_with("{{") || text.starts_with("}}");
    if (is_escape || (text[0] != '{' && text[0] != '}')) {
      if (parts.empty() || parts.back().source != Source::kLiteral) parts.emplace_back();
      parts.back().text += text[0];
      text.remove_prefix(is_escape ? 2 : 1);
      continue;
    }
    const std::size_t end = text.find('}');
    if (end == 0 || end == std::string_view::npos) {
      return "unmatched brace; write {{ or }} for a literal one";
    }
    std::optional<Part> part = ParsePlaceholder(text.substr(1, end - 1));
    if (!part) {
      return "unknown placeholder " + std::string(text.substr(0, end + 1)) +
             "; expected {topic}, a topic level from {1}, {payload}, {payload/JSON_POINTER}, "
             "{time}, {client_id}, {user}, {tenant}, {qos}, {retain}, {property/NAME} or {id}";
    }
    parts.push_back(std::move(*part));
    text.remove_prefix(end + 1);
  }
  if (parts.size() == 1 && !CanConvert(parts[0], type))
    return std::string(whole) + " never has the type " + std::string(NameType(type));
  templates_.push_back({std::move(parts), type, std::string(whole)});
  return std::nullopt;
}

bool Templates::CanConvert(Part& part, ValueType type) const {
  const bool has_fixed_form = part.source == Source::kLiteral || part.source == Source::kTime ||
                              part.source == Source::kRetain || part.source == Source::kId;
  std::string buffer;
  return !has_fixed_form || Convert(Evaluate(part, {}), type, buffer).has_value();
}

std::optional<Templates::Part> Templates::ParsePlaceholder(std::string_view name) {
  static constexpr std::pair<std::string_view, Source> kNames[] = {
      {"topic", Source::kTopic},        {"payload", Source::kPayload}, {"time", Source::kTime},
      {"client_id", Source::kClientId}, {"user", Source::kUser},       {"qos", Source::kQos},
      {"retain", Source::kRetain},      {"id", Source::kId},           {"tenant", Source::kTenant}};
  const bool is_optional = name.ends_with('?');
  if (is_optional) name.remove_suffix(1);
  const auto make = [&](Source source, std::size_t index = 0) {
    return Part{source, std::string(name), index, is_optional};
  };
  for (const auto& [known, source] : kNames) {
    if (name == known) return make(source);
  }
  if (name.starts_with(kPropertyPrefix) && name != kPropertyPrefix) return make(Source::kProperty);
  if (name.starts_with(kPayloadPrefix)) {
    const auto index = picker_.Add(name.substr(kPayloadPrefix.size() - 1));
    if (index) return make(Source::kPointer, *index);
  }
  std::uint16_t level = 0;
  const char* end = name.data() + name.size();
  if (std::from_chars(name.data(), end, level).ptr != end || level == 0) return std::nullopt;
  return make(Source::kLevel, level);
}

std::optional<Refusal> Templates::Render(const Item& item) {
  if (!picker_.empty()) {
    if (auto problem = picker_.Parse(AsText(item.message.payload))) return problem;
  }
  values_.clear();
  for (auto& [parts, type, text, buffer, converted] : templates_) {
    Value whole{Value::Kind::kText, ""};
    buffer.clear();
    for (Part& part : parts) {
      const Value value = Evaluate(part, item);
      if (value.kind == Value::Kind::kMissing && !part.is_optional) {
        return Refusal{"{" + part.text + "} has no value", /*lacks_value=*/true};
      }
      if (parts.size() == 1 || value.kind == Value::Kind::kBytes) whole = value;
      if (parts.size() > 1) whole.text = buffer += value.text;
    }
    const std::optional<Value> typed = Convert(whole, type, converted);
    if (!typed && !(parts.size() == 1 && parts[0].is_optional)) {
      return Refusal{text + " does not have the type " + std::string(NameType(type)),
                     /*lacks_value=*/true};
    }
    values_.push_back(typed.value_or(Value()));
  }
  return std::nullopt;
}

Value Templates::Evaluate(Part& part, const Item& item) const {
  using Kind = Value::Kind;
  part.buffer.clear();
  switch (part.source) {
    case Source::kLiteral:
      return {Kind::kText, part.text};
    case Source::kTopic:
      return {Kind::kText, item.message.topic};
    case Source::kLevel:
      return FindTopicLevel(item.message.topic, part.index);
    case Source::kPayload:
      return {Kind::kBytes, AsText(item.message.payload)};
    case Source::kPointer:
      return picker_.Get(part.index);
    case Source::kTime:
      AppendRfc3339(part.buffer, item.time_us);
      return {Kind::kTime, part.buffer, item.time_us};
    case Source::kClientId:
      return {Kind::kText, item.client_id};
    case Source::kUser:
      return {item.user.empty() ? Kind::kMissing : Kind::kText, item.user};
    case Source::kTenant:
      return {item.tenant.empty() ? Kind::kMissing : Kind::kText, item.tenant};
    case Source::kQos:
      part.buffer = std::to_string(static_cast<int>(item.message.qos));
      return {Kind::kNumber, part.buffer};
    case Source::kRetain:
      return {Kind::kBool, item.message.retain ? "true" : "false"};
    case Source::kProperty:
      return FindUserProperty(item, std::string_view(part.text).substr(kPropertyPrefix.size()));
    case Source::kId:
      AppendId(part.buffer, item);
      return {Kind::kText, part.buffer};
  }
  return {};
}

void AppendId(std::string& out, const Item& item) {
  out.append(item.stream_id) += ':';
  out.append(std::to_string(item.partition)) += ':';
  out.append(std::to_string(item.offset));
}

std::optional<std::string> ReadSecretFile(const std::string& path, std::string& secret) {
  std::string problem;
  const std::optional<std::string> bytes = ReadWholeFile(path, problem);
  if (!bytes) return path + ": " + problem;
  const std::string text = DecodeText(*bytes);
  std::string_view rest = text;
  secret = TakeLine(rest);
  if (secret.empty() || secret.contains('\0') || !Trim(rest).empty()) {
    return path + ": expected exactly one line of text";
  }
  return std::nullopt;
}

}  // namespace tern::sink
