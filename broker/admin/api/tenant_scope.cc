#include "broker/admin/api/tenant_scope.h"

#include <absl/strings/str_replace.h>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/auth/accounts.h"
#include "broker/auth/publisher.h"
#include "broker/mqtt/topic.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using Kind = Outcome::Kind;

const FieldDescriptor* FindTenantField(const google::protobuf::Descriptor& type) {
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->options().GetExtension(v1::scoped) == v1::TENANT) return type.field(i);
  }
  return nullptr;
}

// Translations return nothing for a name that lies outside the tenant.
using TranslatedName = std::optional<std::string>;

TranslatedName QualifyField(std::string_view tenant, v1::Scoped kind, std::string text) {
  if (tenancy::HasPrefix(text)) return std::nullopt;
  switch (kind) {
    case v1::TOPIC:
      return tenancy::QualifyTopic(tenant, text);
    case v1::SUBSCRIPTION:
      // The handler rejects it, which it might not with the prefix.
      if (!mqtt::ValidTopicFilter(text)) return text;
      return tenancy::QualifySubscription(tenant, text);
    case v1::STREAM:
      return tenancy::QualifyStream(tenant, text);
    case v1::STORED_PUBLISHER:
      if (auth::ReadPublisher(text).client_id.empty()) return text;
      return text.insert(text.find('\0') + 1, tenancy::QualifyName(tenant, ""));
    default:
      return tenancy::QualifyName(tenant, text);
  }
}

std::string LocalizeSentence(std::string_view tenant, const std::string& text) {
  const std::string stream = tenancy::QualifyStream(tenant, "");
  return absl::StrReplaceAll(text, {{tenancy::QualifyName(tenant, ""), ""},
                                    {tenancy::QualifyTopic(tenant, "$"), "$"},
                                    {" " + stream + " ", " " + stream + " "},  // "tenant acme: "
                                    {" " + stream, " "},
                                    {"/" + stream, "/"}});
}

TranslatedName LocalizeField(std::string_view tenant, v1::Scoped kind, std::string text) {
  const auto own = [tenant](const auto& split) {
    return split.tenant == tenant ? TranslatedName(split.local) : std::nullopt;
  };
  switch (kind) {
    case v1::TOPIC:
      return own(tenancy::SplitTopic(text));
    case v1::SUBSCRIPTION:
      return own(tenancy::SplitSubscription(text));
    case v1::STREAM:
      return own(tenancy::SplitStream(text));
    case v1::PUBLISHER:
      return own(tenancy::SplitName(text)).value_or("");
    case v1::STORED_PUBLISHER:
      if (!own(tenancy::SplitName(auth::ReadPublisher(text).client_id))) return "";
      return text.erase(text.find('\0') + 1, tenancy::QualifyName(tenant, "").size());
    case v1::SENTENCE:
      return LocalizeSentence(tenant, text);
    default:
      return own(tenancy::SplitName(text));
  }
}

// Each function returns the field that it could not translate, or null.
struct NameTranslator {
  std::string_view tenant;
  bool is_response = false;

  const FieldDescriptor* Translate(Message& message) const {
    std::vector<const FieldDescriptor*> fields;
    message.GetReflection()->ListFields(message, &fields);
    for (const FieldDescriptor* field : fields) {
      const FieldDescriptor* const foreign = field->message_type() != nullptr
                                                 ? TranslateMessages(message, field)
                                                 : TranslateNames(message, field);
      if (foreign != nullptr) return foreign;
    }
    return nullptr;
  }

  const FieldDescriptor* TranslateMessages(Message& message, const FieldDescriptor* field) const {
    const google::protobuf::Reflection& access = *message.GetReflection();
    if (!field->is_repeated()) return Translate(*access.MutableMessage(&message, field));
    int kept = 0;
    for (int i = 0; i < access.FieldSize(message, field); ++i) {
      const auto* const foreign = Translate(*access.MutableRepeatedMessage(&message, field, i));
      if (foreign != nullptr && !is_response) return foreign;
      if (foreign == nullptr) access.SwapElements(&message, field, kept++, i);
    }
    while (access.FieldSize(message, field) > kept) access.RemoveLast(&message, field);
    return nullptr;
  }

  const FieldDescriptor* TranslateNames(Message& message, const FieldDescriptor* field) const {
    const v1::Scoped kind = field->options().GetExtension(v1::scoped);
    if (kind == v1::UNSCOPED || kind == v1::TENANT) return nullptr;
    const google::protobuf::Reflection& access = *message.GetReflection();
    const bool is_list = field->is_repeated();
    for (int i = 0; i < (is_list ? access.FieldSize(message, field) : 1); ++i) {
      std::string text =
          is_list ? access.GetRepeatedString(message, field, i) : access.GetString(message, field);
      if (text.empty()) continue;
      TranslatedName name =
          (is_response ? LocalizeField : QualifyField)(tenant, kind, std::move(text));
      if (!name) return field;
      if (kind == v1::PUBLISHER && name->empty()) {
        const auto* const user = message.GetDescriptor()->FindFieldByName("user_name");
        if (user != nullptr) access.ClearField(&message, user);
      }
      if (is_list) {
        access.SetRepeatedString(&message, field, i, *std::move(name));
      } else {
        access.SetString(&message, field, *std::move(name));
      }
    }
    return nullptr;
  }
};

}  // namespace

bool AllowsConfinedTokens(const Call& call) {
  return call.method->options().GetExtension(v1::confined) &&
         FindTenantField(*call.method->input_type()) != nullptr;
}

std::string GetSelectedTenant(const Message& request) {
  const FieldDescriptor* const field = FindTenantField(*request.GetDescriptor());
  return field == nullptr ? std::string() : request.GetReflection()->GetString(request, field);
}

Outcome ConfineRequest(const std::string& tenant, Message& request) {
  const FieldDescriptor* const field = FindTenantField(*request.GetDescriptor());
  const std::string selected = GetSelectedTenant(request);
  if (field == nullptr || (!selected.empty() && selected != tenant)) {
    return {Kind::kForbidden, "the token is confined to tenant " + tenant};
  }
  request.GetReflection()->SetString(&request, field, tenant);
  return {};
}

Outcome CheckTenantState(const auth::Accounts& accounts, const std::string& tenant,
                         const Call& call, bool is_confined) {
  if (!tenancy::IsValidName(tenant)) {
    return {Kind::kInvalid, std::string("tenant: ") + tenancy::kNameRule};
  }
  const tenancy::Tenant* const found = accounts.tenants.Find(tenant);
  if (found == nullptr) {
    return {is_confined ? Kind::kForbidden : Kind::kNotFound, "unknown tenant " + tenant};
  }
  if (!call.changes()) return {};
  if (found->state == tenancy::State::kDeleting) {
    return {Kind::kConflict, "tenant " + tenant + " is being deleted"};
  }
  if (is_confined && found->state != tenancy::State::kEnabled) {
    return {Kind::kForbidden, "tenant " + tenant + " is disabled, so its tokens can only read"};
  }
  return {};
}

Outcome RunWithinTenant(const Call& call, std::string_view tenant, const Message& request,
                        Message& response) {
  const std::unique_ptr<Message> qualified(request.New());
  qualified->CopyFrom(request);
  if (const FieldDescriptor* const field = NameTranslator{tenant, false}.Translate(*qualified)) {
    return {Kind::kInvalid,
            field->name() + ": names within a tenant are local, and must not begin with $tenant"};
  }
  const Outcome outcome = call.run(*qualified, response);
  if (outcome.done() && NameTranslator{tenant, true}.Translate(response) != nullptr) {
    return {Kind::kInternal, "the response was withheld, because it lies outside the tenant"};
  }
  return {outcome.kind(), LocalizeSentence(tenant, outcome.sentence())};
}

}  // namespace tern::admin
