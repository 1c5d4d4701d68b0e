#include "broker/admin/api/request.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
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
    case FieldDescriptor::CPPTYPE_UINT32:
    case FieldDescriptor::CPPTYPE_UINT64: {
      const bool is_wide = field->cpp_type() == FieldDescriptor::CPPTYPE_UINT64;
      const std::uint64_t max = is_wide ? UINT64_MAX : UINT32_MAX;
      std::uint64_t number = 0;
      const char* const end = value.data() + value.size();
      const auto parsed = std::from_chars(value.data(), end, number);
      if (value.empty() || parsed.ec != std::errc() || parsed.ptr != end || number > max) {
        return {Kind::kInvalid, name + ": expected a number from 0 to " + std::to_string(max)};
      }
      if (is_wide) {
        set.SetUInt64(&request, field, number);
      } else {
        set.SetUInt32(&request, field, static_cast<std::uint32_t>(number));
      }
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

// Proxies and browsers decode and normalize a path, but leave a query as it is.
Outcome MoveIdIntoPath(QueryFields& parameters, QueryFields& path) {
  const auto id = std::ranges::find(parameters, "id", &QueryFields::value_type::first);
  if (path.empty() || id == parameters.end()) return {};
  if (path.back().second != "-") {
    return {Kind::kInvalid, "id: the path must have - in place of {" + path.back().first + "}"};
  }
  if (id->second.empty()) return {Kind::kInvalid, "id: must not be empty"};
  path.back().second = std::move(id->second);
  parameters.erase(id);
  return {};
}

Outcome SetFields(const QueryFields& fields, Message& request) {
  for (const auto& [name, value] : fields) {
    if (Outcome set = SetField(name, value, request); !set.done()) return set;
  }
  return {};
}

Outcome ReadJsonBody(const std::string& body, Message& request) {
  if (!mqtt::ValidUtf8(body)) return {Kind::kInvalid, "the body is not valid UTF-8"};
  if (body.empty()) return {};
  const auto status = google::protobuf::util::JsonStringToMessage(body, &request);
  if (status.ok()) return {};
  return {Kind::kInvalid, DescribeJsonError(std::string(status.message()), request)};
}

Outcome ReadParameters(const Call& call, const QueryFields& parameters, const std::string& body,
                       Message& request) {
  if (call.verb != "POST") {
    if (body.empty()) return SetFields(parameters, request);
    return {Kind::kInvalid, "send parameters in the query string, not in a body"};
  }
  // A client can add the tenant to all of its requests in the same way.
  const FieldDescriptor* const tenant = request.GetDescriptor()->FindFieldByName("tenant");
  const bool has_tenant = parameters.size() == 1 && parameters.front().first == "tenant" &&
                          tenant != nullptr && tenant->type() == FieldDescriptor::TYPE_STRING;
  if (!parameters.empty() && !has_tenant) {
    return {Kind::kInvalid, "send parameters as JSON in the body, not in the query string"};
  }
  if (Outcome read = ReadJsonBody(body, request); !read.done() || !has_tenant) return read;
  const std::string in_body = request.GetReflection()->GetString(request, tenant);
  if (!in_body.empty() && in_body != parameters.front().second) {
    return {Kind::kInvalid, "tenant: the query string and the body name different tenants"};
  }
  return SetFields(parameters, request);
}

}  // namespace

Outcome ReadRequest(const CallTable::Found& found, std::string_view query, const std::string& body,
                    Message& request) {
  auto parameters = ParseQuery(query);
  if (!parameters) return {Kind::kInvalid, "the query string has invalid percent-encoding"};
  QueryFields path = found.fields;
  if (Outcome moved = MoveIdIntoPath(*parameters, path); !moved.done()) return moved;
  if (Outcome read = ReadParameters(*found.call, *parameters, body, request); !read.done()) {
    return read;
  }
  // Last: the path has the final say about what is meant.
  return SetFields(path, request);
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
