#include "broker/admin/api/openapi.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/timestamp.pb.h>

#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "broker/admin/api/tenant_scope.h"
#include "broker/config/version.h"
#include "storage/base/check.h"
#include "ternmq/admin/v1/admin.pb.h"

// The admin service with its comments (proto/CMakeLists.txt), which generated code does not have.
extern const unsigned char ternmq_admin_described[];
extern const unsigned long ternmq_admin_described_size;

namespace tern::admin {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::EnumDescriptor;
using google::protobuf::FieldDescriptor;
using Json = nlohmann::ordered_json;

// Comment lines joined, without the blanks that "// " leaves.
std::string Joined(const std::string& comment) {
  std::string text;
  std::size_t begin = 0;
  while (begin < comment.size()) {
    const std::size_t end = std::min(comment.find('\n', begin), comment.size());
    std::string_view line = std::string_view(comment).substr(begin, end - begin);
    while (line.starts_with(' ')) line.remove_prefix(1);
    if (!line.empty()) text.append(text.empty() ? "" : " ").append(line);
    begin = end + 1;
  }
  return text;
}

template <typename Described>
std::string CommentOf(const Described& described) {
  google::protobuf::SourceLocation location;
  if (!described.GetSourceLocation(&location)) return {};
  return Joined(location.leading_comments.empty() ? location.trailing_comments
                                                  : location.leading_comments);
}

// "0.1 seconds; 0: none" is there since version 0.1.
void AddComment(const std::string& comment, Json& to) {
  const std::size_t blank = comment.find(' ');
  TERN_CHECK(blank != std::string::npos && comment.find_first_not_of("0123456789.") == blank,
             "the comment of a field begins with its first version");
  to["description"] = comment.substr(blank + 1);
  to["x-since"] = comment.substr(0, blank);
}

// Types with their comments, by their names in the generated code.
class Source {
 public:
  Source() {
    google::protobuf::FileDescriptorSet files;
    const bool parsed =
        files.ParseFromArray(ternmq_admin_described, static_cast<int>(ternmq_admin_described_size));
    TERN_CHECK(parsed, "protoc has written the description");
    Import(*google::protobuf::DescriptorProto::descriptor()->file());
    Import(*google::protobuf::Timestamp::descriptor()->file());
    for (const auto& file : files.file()) {
      TERN_CHECK(pool_.BuildFile(file) != nullptr, "the description is whole");
    }
  }
  [[nodiscard]] const google::protobuf::MethodDescriptor& Method(const std::string& name) const {
    return *pool_.FindMethodByName(name);
  }
  [[nodiscard]] const Descriptor& Problem() const {
    return *pool_.FindMessageTypeByName(ternmq::admin::v1::Problem::descriptor()->full_name());
  }

 private:
  void Import(const google::protobuf::FileDescriptor& file) {
    google::protobuf::FileDescriptorProto copy;
    file.CopyTo(&copy);
    pool_.BuildFile(copy);
  }

  google::protobuf::DescriptorPool pool_;
};

class Writer {
 public:
  explicit Writer(const CallTable& table) : table_(table) {}

  std::string Write() {
    Json document;
    document["openapi"] = "3.0.3";
    document["info"] = {{"title", "TernMQ admin API"}, {"version", config::Version()}};
    document["servers"] = Json::array({{{"url", "/api/v1"}}});
    document["security"] = Json::array({{{"token", Json::array()}}});
    // The main service comes first, and the others by name.
    std::multimap<std::string, const Call*> sorted;
    for (const Call& call : table_.calls()) {
      const std::string service(call.method->service()->name());
      if (!call.verb.empty()) sorted.emplace(service == "Admin" ? "" : service, &call);
    }
    for (const auto& entry : sorted) {
      const Call& call = *entry.second;
      std::string path;
      for (const std::string& segment : call.path) path.append("/").append(segment);
      std::string verb = call.verb;
      for (char& letter : verb) letter = static_cast<char>(letter | 0x20);
      document["paths"][path][verb] = Operation(call);
    }
    document["components"]["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
    Want(source_.Problem());
    // More are wanted while they are written.
    for (std::size_t i = 0; i < wanted_.size(); ++i) {
      document["components"]["schemas"][NameOf(*wanted_[i])] = Schema(*wanted_[i]);
    }
    return document.dump(1) + "\n";
  }

 private:
  Json Operation(const Call& call) {
    const google::protobuf::MethodDescriptor& method = source_.Method(call.method->full_name());
    const Descriptor& input = *method.input_type();
    Json operation;
    operation["operationId"] = method.name();
    operation["description"] = CommentOf(method);
    operation["x-role"] = call.NeedsWriteRole() ? "write" : "read";
    operation["x-confined"] = AllowsConfinedTokens(call);
    const bool has_body = call.verb == "POST";
    for (int i = 0; i < input.field_count(); ++i) {
      const FieldDescriptor& field = *input.field(i);
      const bool in_path = std::find(call.path.begin(), call.path.end(),
                                     "{" + field.name() + "}") != call.path.end();
      if (has_body && !in_path) continue;
      Json parameter = {{"name", field.name()}, {"in", in_path ? "path" : "query"}};
      if (in_path) parameter["required"] = true;
      AddComment(CommentOf(field), parameter);
      parameter["schema"] = Type(field);
      operation["parameters"].push_back(std::move(parameter));
    }
    if (has_body) operation["requestBody"] = Content(input);
    operation["responses"]["200"] = Content(*method.output_type());
    operation["responses"]["200"]["description"] = "Done.";
    operation["responses"]["default"] = Content(source_.Problem());
    operation["responses"]["default"]["description"] = "The request was rejected or failed.";
    return operation;
  }

  Json Content(const Descriptor& type) {
    if (type.full_name() == ternmq::admin::v1::PrometheusText::descriptor()->full_name()) {
      return {{"content", {{"text/plain", {{"schema", {{"type", "string"}}}}}}}};
    }
    return {{"content", {{"application/json", {{"schema", Reference(type)}}}}}};
  }

  Json Reference(const Descriptor& type) {
    Want(type);
    return {{"$ref", "#/components/schemas/" + NameOf(type)}};
  }

  void Want(const Descriptor& type) {
    if (known_.insert(&type).second) wanted_.push_back(&type);
  }

  // "ReloadConfigResponse.Change"
  static std::string NameOf(const Descriptor& type) {
    return type.full_name().substr(type.file()->package().size() + 1);
  }

  Json Schema(const Descriptor& type) {
    Json schema;
    schema["type"] = "object";
    if (const std::string comment = CommentOf(type); !comment.empty()) {
      schema["description"] = comment;
    }
    for (int i = 0; i < type.field_count(); ++i) {
      const FieldDescriptor& field = *type.field(i);
      Json property = Type(field);
      // Beside a reference nothing else counts.
      if (!property.contains("$ref")) AddComment(CommentOf(field), property);
      schema["properties"][field.name()] = std::move(property);
    }
    return schema;
  }

  Json Type(const FieldDescriptor& field) {
    Json type = TypeOfOne(field);
    if (!field.is_repeated()) return type;
    return {{"type", "array"}, {"items", std::move(type)}};
  }

  Json TypeOfOne(const FieldDescriptor& field) {
    switch (field.type()) {
      case FieldDescriptor::TYPE_STRING:
        return {{"type", "string"}};
      case FieldDescriptor::TYPE_BYTES:
        return {{"type", "string"}, {"format", "byte"}};
      case FieldDescriptor::TYPE_BOOL:
        return {{"type", "boolean"}};
      case FieldDescriptor::TYPE_UINT32:
        return {{"type", "integer"}, {"minimum", 0}, {"maximum", UINT32_MAX}};
      case FieldDescriptor::TYPE_UINT64:
        return {{"type", "string"}, {"format", "uint64"}};
      case FieldDescriptor::TYPE_DOUBLE:
        return {{"type", "number"}};
      case FieldDescriptor::TYPE_ENUM: {
        Json values = Json::array();
        for (int i = 0; i < field.enum_type()->value_count(); ++i) {
          values.push_back(field.enum_type()->value(i)->name());
        }
        return {{"type", "string"}, {"enum", std::move(values)}};
      }
      case FieldDescriptor::TYPE_MESSAGE:
        if (field.message_type()->full_name() == "google.protobuf.Timestamp") {
          return {{"type", "string"}, {"format", "date-time"}};
        }
        return Reference(*field.message_type());
      default:
        TERN_CHECK(false, "the admin API has no fields of this type yet");
    }
  }

  const CallTable& table_;
  const Source source_;
  std::set<const Descriptor*> known_;
  std::vector<const Descriptor*> wanted_;  // schemas, in the order of their first use
};

}  // namespace

std::string OpenApi(const CallTable& table) {
  return Writer(table).Write();
}

}  // namespace tern::admin
