#include "broker/admin/api/request.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>

#include <charconv>
#include <vector>

#include "broker/admin/api/uri.h"
#include "broker/config/nearest_key.h"
#include "broker/mqtt/utf8.h"
#include "storage/base/check.h"

namespace tern::admin {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Kind = Outcome::Kind;

// Of one value in the log.
constexpr std::size_t kSummaryBytesMax = 200;

Outcome UnknownField(const std::string& name, const Message& request) {
  std::vector<std::string> known;
  const google::protobuf::Descriptor& type = *request.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) known.push_back(type.field(i)->name());
  std::string sentence = "unknown parameter " + name;
  if (const auto nearest = config::NearestKey(name, known)) {
    sentence += "; did you mean " + *nearest + "?";
  }
  return {Kind::kInvalid, std::move(sentence)};
}

// Protobuf's message for bad base64 only names the field's type.
std::string DescribeJsonError(const std::string& error, const Message& request) {
  std::string sentence = "invalid JSON body: " + error;
  if (error.find("TYPE_BYTES") == std::string::npos) return sentence;
  sentence += "; this field must be base64";
  if (request.GetDescriptor()->FindFieldByName("text") != nullptr) {
    sentence += ", and a UTF-8 payload can be sent as \"text\" instead";
  }
  return sentence;
}

Outcome SetField(const std::string& name, const std::string& value, Message& request) {
  const FieldDescriptor* field = request.GetDescriptor()->FindFieldByName(name);
  if (field == nullptr) return UnknownField(name, request);
  const google::protobuf::Reflection& set = *request.GetReflection();
  switch (field->cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      if (!mqtt::ValidUtf8(value)) return {Kind::kInvalid, name + ": not valid UTF-8"};
      set.SetString(&request, field, value);
      return {};
    case FieldDescriptor::CPPTYPE_UINT32: {
      std::uint32_t number = 0;
      const char* const end = value.data() + value.size();
      const auto parsed = std::from_chars(value.data(), end, number);
      if (value.empty() || parsed.ec != std::errc() || parsed.ptr != end) {
        return {Kind::kInvalid, name + ": expected a number from 0 to 4294967295"};
      }
      set.SetUInt32(&request, field, number);
      return {};
    }
    case FieldDescriptor::CPPTYPE_BOOL:
      if (value != "true" && value != "false") {
        return {Kind::kInvalid, name + ": expected true or false"};
      }
      set.SetBool(&request, field, value == "true");
      return {};
    default:
      TERN_CHECK(false, "requests without a body have texts, numbers and switches only");
  }
}

}  // namespace

Outcome ReadRequest(const CallTable::Found& found, std::string_view query, const std::string& body,
                    Message& request) {
  if (found.call->verb == "POST") {
    if (!query.empty())
      return {Kind::kInvalid, "send parameters as JSON in the body, not in the query string"};
    if (!mqtt::ValidUtf8(body)) return {Kind::kInvalid, "the body is not valid UTF-8"};
    if (!body.empty()) {
      const auto status = google::protobuf::util::JsonStringToMessage(body, &request);
      if (!status.ok()) {
        return {Kind::kInvalid, DescribeJsonError(std::string(status.message()), request)};
      }
    }
  } else {
    if (!body.empty())
      return {Kind::kInvalid, "send parameters in the query string, not in a body"};
    const auto fields = ParseQuery(query);
    if (!fields) return {Kind::kInvalid, "the query string has invalid percent-encoding"};
    for (const auto& [name, value] : *fields) {
      if (Outcome set = SetField(name, value, request); !set.done()) return set;
    }
  }
  // Last: the path has the final say about what is meant.
  for (const auto& [name, value] : found.fields) {
    if (Outcome set = SetField(name, value, request); !set.done()) return set;
  }
  return {};
}

std::string Summary(const Message& request) {
  std::vector<const FieldDescriptor*> fields;
  request.GetReflection()->ListFields(request, &fields);
  std::string text;
  for (const FieldDescriptor* field : fields) {
    const bool content = field->is_repeated() || field->type() == FieldDescriptor::TYPE_BYTES ||
                         field->real_containing_oneof() != nullptr;
    if (content) continue;
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      text +=
          (text.empty() ? "" : " ") + Summary(request.GetReflection()->GetMessage(request, field));
      continue;
    }
    std::string value;
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
      value = request.GetReflection()->GetString(request, field);
      if (value.size() > kSummaryBytesMax) value = value.substr(0, kSummaryBytesMax) + "...";
    } else {
      google::protobuf::TextFormat::PrintFieldValueToString(request, field, -1, &value);
    }
    text += (text.empty() ? "" : " ") + field->name() + "=" + value;
  }
  return text;
}

Outcome WriteJson(const Message& message, std::string& json) {
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  const auto status = google::protobuf::util::MessageToJsonString(message, &json, options);
  if (status.ok()) return {};
  return {Kind::kInternal, "cannot serialize the response: " + std::string(status.message())};
}

}  // namespace tern::admin
