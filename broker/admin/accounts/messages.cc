#include "broker/admin/accounts/messages.h"

#include <utility>

#include "broker/accounts/validation.h"
#include "broker/auth/password_text.h"
#include "broker/tenancy/names.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using accounts::Mode;
using RuleMessages = google::protobuf::RepeatedPtrField<v1::AccessRule>;

Outcome ReadRules(const RuleMessages& messages, std::vector<auth::AccessRule>& rules) {
  for (const v1::AccessRule& message : messages) {
    const std::optional<auth::Access> access = accounts::ParseAccessName(message.access());
    if (!access) {
      return {Outcome::Kind::kInvalid,
              "the access of a rule must be read, write, readwrite or deny"};
    }
    rules.push_back(accounts::MakeRule(*access, message.filter()));
  }
  return {};
}

template <typename Request>
Outcome ReadRuleEdit(const Request& request, accounts::RuleEdit& edit) {
  if (Outcome outcome = ReadRules(request.remove_rules(), edit.remove); !outcome.done()) {
    return outcome;
  }
  return ReadRules(request.add_rules(), edit.add);
}

void WriteRules(const auth::RuleList& list, RuleMessages& messages) {
  for (const auth::AccessRule& rule : list.rules()) {
    v1::AccessRule& message = *messages.Add();
    message.set_access(accounts::GetAccessName(rule.access));
    message.set_filter(rule.filter);
  }
}

template <typename Message>
accounts::UserEdit ReadUserFields(const Message& message, Mode mode) {
  accounts::UserEdit edit{mode, message.name()};
  if (message.has_password_hash()) edit.password_hash = message.password_hash();
  if (message.has_client_id()) edit.client_id = message.client_id();
  if (message.has_disabled()) edit.disabled = message.disabled();
  if (message.has_restricted()) edit.restricted = message.restricted();
  edit.tenant = message.tenant();
  return edit;
}

template <typename Message>
void WriteUserFields(const auth::User& user, Message& message) {
  message.set_name(user.name);
  if (!user.tenant.empty()) message.set_tenant(user.tenant);
  message.set_client_id(user.client_id);
  message.set_disabled(user.disabled);
  message.set_restricted(user.restricted);
  for (const std::string& role : user.roles) message.add_roles(role);
  WriteRules(user.rules, *message.mutable_rules());
}

Outcome AddBanEdit(const std::string& kind_name, const std::string& tenant, accounts::BanEdit edit,
                   accounts::Change& change) {
  const std::optional<auth::BanKind> kind = accounts::ParseBanKind(kind_name);
  if (!kind) return {Outcome::Kind::kInvalid, "the kind of a ban must be client, user or network"};
  if (!tenant.empty() && *kind == auth::BanKind::kNetwork) {
    return {Outcome::Kind::kInvalid, "a network cannot be banned within a tenant; omit the tenant"};
  }
  edit.kind = *kind;
  if (!edit.value.empty()) edit.value = tenancy::QualifyName(tenant, edit.value);
  return AddEdit(std::move(edit), change);
}

Outcome AddImportedRole(const v1::Role& role, Mode mode, accounts::Change& change) {
  accounts::RoleEdit edit{mode, role.name(), {true}};
  if (Outcome outcome = ReadRules(role.rules(), edit.rules.add); !outcome.done()) return outcome;
  return AddEdit(std::move(edit), change);
}

Outcome AddImportedUser(const v1::StoredUser& user, const std::string& tenant, Mode mode,
                        accounts::Change& change) {
  accounts::UserEdit edit = ReadUserFields(user, mode);
  if (edit.tenant.empty()) edit.tenant = tenant;
  if (!tenant.empty() && edit.tenant != tenant) {
    return {Outcome::Kind::kInvalid, "tenant: an imported user belongs to another one"};
  }
  edit.rules.clear = user.has_restricted();
  edit.add_roles.assign(user.roles().begin(), user.roles().end());
  if (Outcome outcome = ReadRules(user.rules(), edit.rules.add); !outcome.done()) return outcome;
  return AddEdit(std::move(edit), change);
}

Outcome AddImportedBan(const v1::Ban& ban, const std::string& tenant, accounts::Change& change) {
  accounts::BanEdit edit{.value = ban.value(), .reason = ban.reason(), .created_s = change.now_s};
  if (ban.has_created_at()) edit.created_s = static_cast<std::uint64_t>(ban.created_at().seconds());
  if (ban.has_expires_at()) {
    // Not 0, which would mean never.
    edit.expires_s =
        static_cast<std::uint64_t>(std::max<std::int64_t>(ban.expires_at().seconds(), 1));
  }
  return AddBanEdit(ban.kind(), tenant, std::move(edit), change);
}

}  // namespace

Outcome HashRequestPassword(v1::ChangeUserRequest& request) {
  if (!request.has_password()) return {};
  if (request.password().empty() || request.password().size() > mqtt::kMaxStringSize) {
    return {Outcome::Kind::kInvalid, "the password must have 1 to 65535 bytes"};
  }
  const auto hash = auth::HashPassword(request.password(), auth::kDefaultHashIterations);
  if (!hash) return {Outcome::Kind::kInternal, "OpenSSL failed to hash the password"};
  request.set_password_hash(*hash);
  return {};
}

Outcome AddEdit(accounts::Edit edit, accounts::Change& change) {
  if (std::string problem = accounts::ValidateEdit(edit); !problem.empty()) {
    return {Outcome::Kind::kInvalid, std::move(problem)};
  }
  change.edits.push_back(std::move(edit));
  return {};
}

Outcome AddEdits(const v1::ChangeUserRequest& request, Mode mode, accounts::Change& change) {
  accounts::UserEdit edit = ReadUserFields(request, mode);
  edit.remove_roles.assign(request.remove_roles().begin(), request.remove_roles().end());
  edit.add_roles.assign(request.add_roles().begin(), request.add_roles().end());
  if (Outcome outcome = ReadRuleEdit(request, edit.rules); !outcome.done()) return outcome;
  return AddEdit(std::move(edit), change);
}

Outcome AddEdits(const v1::ChangeRoleRequest& request, Mode mode, accounts::Change& change) {
  accounts::RoleEdit edit{mode, request.name()};
  if (Outcome outcome = ReadRuleEdit(request, edit.rules); !outcome.done()) return outcome;
  return AddEdit(std::move(edit), change);
}

Outcome AddEdits(const v1::CreateBanRequest& request, accounts::Change& change) {
  // The current second has begun already, and a ban must not be shorter than asked for.
  const std::uint64_t expires_s =
      request.duration_s() == 0 ? 0 : change.now_s + 1 + request.duration_s();
  return AddBanEdit(request.kind(), request.tenant(),
                    {.value = request.value(),
                     .reason = request.reason(),
                     .created_s = change.now_s,
                     .expires_s = expires_s},
                    change);
}

Outcome AddEdits(const v1::DeleteBanRequest& request, accounts::Change& change) {
  return AddBanEdit(request.kind(), request.tenant(),
                    {.mode = Mode::kDelete, .value = request.value()}, change);
}

Outcome AddEdits(const v1::ImportAccountsRequest& request, accounts::Change& change) {
  const int count = request.roles_size() + request.users_size() + request.bans_size();
  if (static_cast<std::size_t>(count) > accounts::kEditsMax) {
    return {Outcome::Kind::kTooLarge, "import at most " + std::to_string(accounts::kEditsMax) +
                                          " roles, users and bans per request"};
  }
  const Mode mode = request.replace() ? Mode::kPut : Mode::kEnsure;
  for (const v1::Role& role : request.roles()) {
    if (Outcome outcome = AddImportedRole(role, mode, change); !outcome.done()) return outcome;
  }
  for (const v1::StoredUser& user : request.users()) {
    Outcome outcome = AddImportedUser(user, request.tenant(), mode, change);
    if (!outcome.done()) return outcome;
  }
  for (const v1::Ban& ban : request.bans()) {
    Outcome outcome = AddImportedBan(ban, request.tenant(), change);
    if (!outcome.done()) return outcome;
  }
  return {};
}

void WriteRow(const auth::User& user, v1::User& message) {
  WriteUserFields(user, message);
  message.set_has_password(!user.password_hash.empty());
}

void WriteRow(const auth::User& user, v1::StoredUser& message) {
  WriteUserFields(user, message);
  message.set_password_hash(user.password_hash);
}

void WriteRow(const auth::Role& role, v1::Role& message) {
  message.set_name(role.name);
  message.set_users(role.users);
  WriteRules(role.rules, *message.mutable_rules());
}

void WriteRow(const auth::Ban& ban, v1::Ban& message) {
  message.set_kind(accounts::GetBanKindName(ban.kind));
  message.set_value(ban.value);
  message.set_reason(ban.reason);
  message.mutable_created_at()->set_seconds(static_cast<std::int64_t>(ban.created_s));
  if (ban.expires_s == 0) return;
  message.mutable_expires_at()->set_seconds(static_cast<std::int64_t>(ban.expires_s));
}

}  // namespace tern::admin
