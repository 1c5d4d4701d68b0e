#include "broker/admin/streams/definition_calls.h"

#include <map>

#include "broker/admin/streams/definition_service.h"
#include "broker/config/stream_table.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// Returns the scalars that are set, as text, by their keys in the configuration.
std::map<std::string, std::string> FlattenDefinition(const google::protobuf::Message& message) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  std::map<std::string, std::string> values;
  for (const FieldDescriptor* const field : fields) {
    const std::string key(field->name());
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      for (const auto& [inner, value] : FlattenDefinition(reflection.GetMessage(message, field))) {
        values[std::string(key).append(".").append(inner)] = value;
      }
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL) {
      values[key] = reflection.GetBool(message, field) ? "true" : "false";
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_UINT32) {
      values[key] = std::to_string(reflection.GetUInt32(message, field));
    } else if (!field->is_repeated()) {
      values[key] = reflection.GetString(message, field);
    }
  }
  return values;
}

template <typename Spec>
streams::MaybeRejection ParseSpecFields(const google::protobuf::Message& request,
                                        std::span<const config::Setting<Spec>> rows, Spec& spec) {
  const auto values = FlattenDefinition(request);
  for (const config::Setting<Spec>& row : rows) {
    const auto value = values.find(std::string(row.key));
    if (value == values.end() || row.key == "tenant") continue;
    // The editor validates qualified names.
    const bool is_qualified = (row.key == "name" || row.key == "stream") &&
                              !tenancy::SplitStream(value->second).tenant.empty();
    const config::Form form = is_qualified ? config::Form::kPlain : row.form;
    if (const auto problem = config::ParseValue(value->second, form, row.range, row.field(spec))) {
      return streams::Rejection{streams::Rejection::Code::kInvalid, value->first, *problem};
    }
  }
  return std::nullopt;
}

streams::MaybeRejection ParseSpec(const v1::StreamDefinition& request, streams::StreamSpec& spec) {
  const auto& filters = request.filters();
  if (!filters.empty()) spec.filters.assign(filters.begin(), filters.end());
  return ParseSpecFields(request, config::StreamSettings(), spec);
}

streams::MaybeRejection ParseSpec(const v1::QueueDefinition& request, streams::QueueSpec& spec) {
  return ParseSpecFields(request, config::QueueSettings(), spec);
}

template <typename Spec, streams::Editor::Mode kMode, typename Request>
streams::MaybeRejection PutDefinition(const Request& request, streams::Editor& editor) {
  Spec spec{request.name()};
  if constexpr (kMode == streams::Editor::Mode::kUpdate) {
    if (auto rejection = editor.Get(spec)) return rejection;
  }
  if (auto rejection = ParseSpec(request, spec)) return rejection;
  return editor.Put(spec, kMode);
}

}  // namespace

Outcome ChangeDefinitions(DefinitionService& service, const DefinitionService::Edit& edit,
                          v1::DefinitionChange& response) {
  constexpr std::chrono::seconds kFailoverTime(6);
  DefinitionService::Changed changed;
  Outcome outcome = service.Change(edit, kFailoverTime, changed);
  response.set_revision(changed.revision);
  for (const std::string& warning : changed.warnings) response.add_warnings(warning);
  return outcome;
}

void AddDefinitionCalls(DefinitionService& service, Cluster& cluster) {
  using streams::QueueSpec;
  using streams::StreamSpec;
  constexpr auto kCreate = streams::Editor::Mode::kCreate;
  constexpr auto kUpdate = streams::Editor::Mode::kUpdate;
  const auto add = [&](auto method, auto edit) {
    cluster.Add(method, nullptr, [&service, edit](Cluster&, const auto& request, auto& response) {
      return ChangeDefinitions(
          service,
          [&](streams::Editor& editor, const auto& /*files*/) { return edit(request, editor); },
          response);
    });
  };
  add(rpc::CreateStream, &PutDefinition<StreamSpec, kCreate, v1::StreamDefinition>);
  add(rpc::UpdateStream, &PutDefinition<StreamSpec, kUpdate, v1::StreamDefinition>);
  add(rpc::CreateQueue, &PutDefinition<QueueSpec, kCreate, v1::QueueDefinition>);
  add(rpc::UpdateQueue, &PutDefinition<QueueSpec, kUpdate, v1::QueueDefinition>);
  add(rpc::DeleteStream,
      [](const auto& request, auto& editor) { return editor.DeleteStream(request.name()); });
  add(rpc::DeleteQueue,
      [](const auto& request, auto& editor) { return editor.DeleteQueue(request.name()); });
}

}  // namespace tern::admin
