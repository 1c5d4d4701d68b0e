#include "broker/admin/api/audit_text.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/admin/api/escape.h"
#include "broker/mqtt/utf8.h"
#include "storage/base/log_line.h"

namespace tern::admin {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

constexpr std::size_t kAuditStringBytesMax = 512;
// Each list of a request has this budget for itself, so a long one cannot hide other arguments.
constexpr std::size_t kAuditListBytes = 8192;

// By name, so that a new field is covered without a change here.
bool IsCredential(const FieldDescriptor& field) {
  return std::ranges::any_of(std::initializer_list<const char*>{"password", "token", "secret"},
                             [&field](const char* word) { return field.name().contains(word); });
}

bool IsMessageContent(const FieldDescriptor& field) {
  return field.type() == FieldDescriptor::TYPE_BYTES || field.name() == "text" ||
         field.full_name() == "ternmq.admin.v1.UserProperty.value";
}

std::string FormatAuditString(const FieldDescriptor& field, std::string_view value) {
  if (value.empty()) return "\"\"";
  if (IsCredential(field)) return "<redacted>";
  if (IsMessageContent(field)) return "<" + std::to_string(value.size()) + " bytes>";
  const std::string_view shown = mqtt::TruncateUtf8(value, kAuditStringBytesMax);
  std::string text;
  for (const char c : shown) {
    if (c == '"' || c == '\\') text += '\\';
    text += c;
  }
  text = EscapeControlCharacters(text);
  if (shown.size() < value.size()) return '"' + text + "\"...";
  return text.find_first_of(" \\=[]{}<>") == std::string::npos ? text : '"' + text + '"';
}

void AppendArguments(const Message& message, std::size_t size_max, std::string& text);

// `index` is -1 for a field that is not repeated.
void AppendArgument(const Message& message, const FieldDescriptor* field, int index,
                    std::size_t size_max, std::string& text) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::string scratch;
  if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    text += '{';
    AppendArguments(index < 0 ? reflection.GetMessage(message, field)
                              : reflection.GetRepeatedMessage(message, field, index),
                    size_max, text);
    text += '}';
  } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    text += FormatAuditString(
        *field, index < 0 ? reflection.GetStringReference(message, field, &scratch)
                          : reflection.GetRepeatedStringReference(message, field, index, &scratch));
  } else {
    google::protobuf::TextFormat::PrintFieldValueToString(message, field, index, &scratch);
    text += scratch;
  }
}

// Lists end once `text` has `size_max` bytes.
void AppendArguments(const Message& message, std::size_t size_max, std::string& text) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field != fields.front()) text += ' ';
    text.append(field->name()).append("=");
    if (!field->is_repeated()) {
      AppendArgument(message, field, -1, size_max, text);
      continue;
    }
    const std::size_t list_end = std::min(size_max, text.size() + kAuditListBytes);
    const int count = message.GetReflection()->FieldSize(message, field);
    text += '[';
    for (int i = 0; i < count; ++i) {
      if (i > 0) text += ' ';
      if (text.size() >= list_end) {
        text.append("<").append(std::to_string(count - i)).append(" more>");
        break;
      }
      AppendArgument(message, field, i, list_end, text);
    }
    text += ']';
  }
}

}  // namespace

std::string FormatArguments(const Message& request) {
  std::string text;
  AppendArguments(request, SIZE_MAX, text);
  return text;
}

std::vector<std::string> SplitForLog(std::string_view text) {
  std::vector<std::string> parts;
  do {
    parts.emplace_back(mqtt::TruncateUtf8(text, log::kValueBytesMax));
    text.remove_prefix(parts.back().size());
  } while (!text.empty());
  return parts;
}

}  // namespace tern::admin
