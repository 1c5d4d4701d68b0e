#include "broker/accounts/encoding.h"

#include <utility>

#include "broker/tenancy/names.h"
#include "storage/base/fields.h"

namespace tern::accounts {
namespace {

constexpr std::uint8_t kEntryVersion = 8;
constexpr std::uint8_t kEntryKind = 13;
constexpr std::uint8_t kRowVersion = 1;
// Of the revision's row. It stops a program that would not protect the prefix.
constexpr std::uint8_t kRowVersionWithTenants = 2;
constexpr std::size_t kRowsPerLoadStep = 1000;

// Flags of a user edit.
constexpr unsigned kSetsPassword = 1;
constexpr unsigned kSetsClientId = 2;
constexpr unsigned kSetsDisabled = 4;
constexpr unsigned kDisabled = 8;
constexpr unsigned kSetsRestricted = 16;
constexpr unsigned kRestricted = 32;
constexpr unsigned kHasTenant = 64;

void PutRules(FieldWriter& out, const std::vector<auth::AccessRule>& rules) {
  out.Put(static_cast<std::uint32_t>(rules.size()));
  for (const auth::AccessRule& rule : rules) {
    out.Put(static_cast<std::uint8_t>(rule.access));
    out.PutText(rule.filter);
  }
}

void PutRuleEdit(FieldWriter& out, const RuleEdit& edit) {
  out.Put(static_cast<std::uint8_t>(edit.clear));
  PutRules(out, edit.remove);
  PutRules(out, edit.add);
}

void PutNames(FieldWriter& out, const std::vector<std::string>& names) {
  out.Put(static_cast<std::uint32_t>(names.size()));
  for (const std::string& name : names) out.PutText(name);
}

void PutHead(FieldWriter& out, RowKind kind, Mode mode, std::string_view name) {
  out.Put(static_cast<std::uint8_t>(kind));
  out.Put(static_cast<std::uint8_t>(mode));
  out.PutText(name);
}

void PutEdit(FieldWriter& out, const UserEdit& edit) {
  PutHead(out, RowKind::kUser, edit.mode, edit.name);
  out.Put(static_cast<std::uint8_t>(
      (edit.password_hash ? kSetsPassword : 0) | (edit.client_id ? kSetsClientId : 0) |
      (edit.disabled ? kSetsDisabled : 0) | (edit.disabled.value_or(false) ? kDisabled : 0) |
      (edit.restricted ? kSetsRestricted : 0) |
      (edit.restricted.value_or(false) ? kRestricted : 0) |
      (edit.tenant.empty() ? 0 : kHasTenant)));
  if (edit.password_hash) out.PutText(*edit.password_hash);
  if (edit.client_id) out.PutText(*edit.client_id);
  if (!edit.tenant.empty()) out.PutText(edit.tenant);
  PutRuleEdit(out, edit.rules);
  PutNames(out, edit.remove_roles);
  PutNames(out, edit.add_roles);
}

void PutEdit(FieldWriter& out, const RoleEdit& edit) {
  PutHead(out, RowKind::kRole, edit.mode, edit.name);
  PutRuleEdit(out, edit.rules);
}

void PutEdit(FieldWriter& out, const BanEdit& edit) {
  PutHead(out, RowKind::kBan, edit.mode, edit.value);
  out.Put(static_cast<std::uint8_t>(edit.kind));
  out.PutText(edit.reason);
  out.Put(edit.created_s);
  out.Put(edit.expires_s);
}

template <typename Field, typename Value>
void PutOptional(FieldWriter& out, const std::optional<Value>& value) {
  out.Put(static_cast<std::uint8_t>(value.has_value()));
  if (value) out.Put(static_cast<Field>(*value));
}

void PutEdit(FieldWriter& out, const TenantEdit& edit) {
  PutHead(out, RowKind::kTenant, edit.mode, edit.name);
  for (const auto& quota : edit.quotas) PutOptional<std::uint64_t>(out, quota);
  PutOptional<std::uint8_t>(out, edit.state);
  PutOptional<std::uint8_t>(out, edit.is_from_file);
  out.Put(edit.id);
}

template <typename Field, typename Value>
std::optional<Value> GetOptional(FieldReader& in, Value last) {
  const auto is_present = in.Get<std::uint8_t>();
  in.Demand(is_present <= 1);
  if (is_present == 0) return std::nullopt;
  const auto field = in.Get<Field>();
  in.Demand(field <= static_cast<Field>(last));
  return static_cast<Value>(field);
}

template <typename Enum>
Enum GetEnum(FieldReader& in, Enum first, Enum last) {
  const auto value = static_cast<Enum>(in.Get<std::uint8_t>());
  in.Demand(value >= first && value <= last);
  return value;
}

std::vector<auth::AccessRule> GetRules(FieldReader& in) {
  std::vector<auth::AccessRule> rules;
  for (std::uint32_t left = in.GetCount(3); left > 0 && in.ok(); --left) {
    const auth::Access access = GetEnum(in, auth::Access::kDeny, auth::Access::kReadWrite);
    rules.push_back(MakeRule(access, std::string(in.GetText())));
  }
  return rules;
}

RuleEdit GetRuleEdit(FieldReader& in) {
  const auto clear = in.Get<std::uint8_t>();
  in.Demand(clear <= 1);
  RuleEdit edit{clear != 0};
  edit.remove = GetRules(in);
  edit.add = GetRules(in);
  return edit;
}

std::vector<std::string> GetNames(FieldReader& in) {
  std::vector<std::string> names;
  for (std::uint32_t left = in.GetCount(2); left > 0 && in.ok(); --left) {
    names.emplace_back(in.GetText());
  }
  return names;
}

std::optional<bool> GetSwitch(FieldReader& in, unsigned flags, unsigned is_set, unsigned is_on) {
  if ((flags & is_set) != 0) return (flags & is_on) != 0;
  in.Demand((flags & is_on) == 0);
  return std::nullopt;
}

UserEdit GetUserEdit(FieldReader& in, Mode mode, std::string name) {
  UserEdit edit{mode, std::move(name)};
  const unsigned flags = in.Get<std::uint8_t>();
  in.Demand(flags < 2 * kHasTenant);
  if ((flags & kSetsPassword) != 0) edit.password_hash = in.GetText();
  if ((flags & kSetsClientId) != 0) edit.client_id = in.GetText();
  if ((flags & kHasTenant) != 0) {
    edit.tenant = in.GetText();
    in.Demand(tenancy::IsValidName(edit.tenant));
  }
  edit.disabled = GetSwitch(in, flags, kSetsDisabled, kDisabled);
  edit.restricted = GetSwitch(in, flags, kSetsRestricted, kRestricted);
  edit.rules = GetRuleEdit(in);
  edit.remove_roles = GetNames(in);
  edit.add_roles = GetNames(in);
  return edit;
}

TenantEdit GetTenantEdit(FieldReader& in, Mode mode, std::string name) {
  TenantEdit edit{mode, std::move(name)};
  in.Demand(tenancy::IsValidName(edit.name));
  for (auto& quota : edit.quotas) quota = GetOptional<std::uint64_t>(in, UINT64_MAX);
  edit.state = GetOptional<std::uint8_t>(in, tenancy::State::kDeleting);
  edit.is_from_file = GetOptional<std::uint8_t>(in, true);
  edit.id = in.Get<std::uint64_t>();
  return edit;
}

Edit GetEdit(FieldReader& in) {
  const RowKind kind = GetEnum(in, RowKind::kRole, RowKind::kTenant);
  const Mode mode = GetEnum(in, Mode::kCreate, Mode::kDelete);
  std::string name(in.GetText());
  in.Demand(!name.empty());
  if (kind == RowKind::kTenant) return GetTenantEdit(in, mode, std::move(name));
  if (kind == RowKind::kUser) return GetUserEdit(in, mode, std::move(name));
  if (kind == RowKind::kRole) return RoleEdit{mode, std::move(name), GetRuleEdit(in)};
  BanEdit edit{mode, GetEnum(in, auth::BanKind::kClient, auth::BanKind::kNetwork), std::move(name)};
  edit.reason = in.GetText();
  edit.created_s = in.Get<std::uint64_t>();
  edit.expires_s = in.Get<std::uint64_t>();
  return edit;
}

RuleEdit MakeRuleEdit(const auth::RuleList& list) {
  return {false, {}, {list.rules().begin(), list.rules().end()}};
}

Status ReportCorruptRows() {
  return {Status::Kind::kCorrupt, "the stored users, roles and bans are corrupted"};
}

}  // namespace

bool IsAccountEntry(std::span<const std::uint8_t> entry) noexcept {
  return entry.size() >= 2 && entry[0] == kEntryVersion && entry[1] == kEntryKind;
}

bool IsAccountKey(std::string_view key) noexcept {
  return !key.empty() && key.front() >= static_cast<char>(RowKind::kRevision) &&
         key.front() <= static_cast<char>(RowKind::kTenant);
}

std::vector<std::uint8_t> EncodeChange(const Change& change) {
  FieldWriter out;
  out.Put(kEntryVersion);
  out.Put(kEntryKind);
  out.Put(change.now_s);
  out.Put(static_cast<std::uint32_t>(change.edits.size()));
  for (const Edit& edit : change.edits) {
    std::visit([&out](const auto& fields) { PutEdit(out, fields); }, edit);
  }
  return out.Take();
}

Status DecodeChange(std::span<const std::uint8_t> entry, Change& change) {
  FieldReader in(entry);
  in.Demand(in.Get<std::uint8_t>() == kEntryVersion);
  in.Demand(in.Get<std::uint8_t>() == kEntryKind);
  change = {in.Get<std::uint64_t>(), {}};
  for (std::uint32_t left = in.GetCount(4); left > 0 && in.ok(); --left) {
    change.edits.push_back(GetEdit(in));
  }
  if (in.Complete()) return {};
  return {Status::Kind::kCorrupt, "a log entry for users, roles and bans is corrupted"};
}

std::optional<std::string> EncodeRow(const auth::Accounts& accounts, std::string_view key) {
  const auto kind = static_cast<RowKind>(key.front());
  const std::string_view name = key.substr(1);
  FieldWriter out;
  out.Put(kind == RowKind::kRevision && accounts.reserves_tenant_prefix ? kRowVersionWithTenants
                                                                        : kRowVersion);
  if (kind == RowKind::kRevision) {
    out.Put(accounts.revision);
  } else if (kind == RowKind::kRole) {
    const auth::Role* const role = accounts.roles.Find(name);
    if (role == nullptr) return std::nullopt;
    PutEdit(out, RoleEdit{Mode::kCreate, role->name, MakeRuleEdit(role->rules)});
  } else if (kind == RowKind::kUser) {
    const auth::User* const user = accounts.users.Find(name);
    if (user == nullptr) return std::nullopt;
    PutEdit(out, UserEdit{Mode::kCreate,
                          user->name,
                          user->password_hash,
                          user->client_id,
                          user->disabled,
                          user->restricted,
                          MakeRuleEdit(user->rules),
                          {},
                          user->roles,
                          user->tenant});
  } else if (kind == RowKind::kTenant) {
    const tenancy::Tenant* const tenant = accounts.tenants.Find(name);
    if (tenant == nullptr) return std::nullopt;
    PutEdit(out, TenantEdit{Mode::kCreate, tenant->name, MakeQuotaEdit(tenant->quotas),
                            tenant->state, tenant->is_from_file, tenant->id});
  } else {
    const auth::Ban* const ban = accounts.bans.Find(name);
    if (ban == nullptr) return std::nullopt;
    PutEdit(out, BanEdit{Mode::kCreate, ban->kind, ban->value, ban->reason, ban->created_s,
                         ban->expires_s});
  }
  return std::string(out.text());
}

Status RowLoader::Add(std::string_view key, std::string_view value) {
  FieldReader in(AsBytes(value));
  const auto version = in.Get<std::uint8_t>();
  const bool is_revision = key.starts_with(static_cast<char>(RowKind::kRevision));
  if (version > (is_revision ? kRowVersionWithTenants : kRowVersion)) {
    return {Status::Kind::kNotSupported,
            "the stored users, roles and bans were written by a newer TernMQ (row version " +
                std::to_string(version) + "); upgrade this node"};
  }
  in.Demand(version >= kRowVersion);
  if (is_revision) {
    accounts_->reserves_tenant_prefix = version == kRowVersionWithTenants;
    revision_ = in.Get<std::uint64_t>();
  } else {
    pending_.edits.push_back(GetEdit(in));
  }
  if (!in.Complete()) return ReportCorruptRows();
  return pending_.edits.size() < kRowsPerLoadStep ? Status() : ApplyPending();
}

Status RowLoader::Finish(std::shared_ptr<const auth::Accounts>& accounts) {
  if (Status status = ApplyPending(); !status.ok()) return status;
  accounts_->revision = revision_;
  accounts = std::move(accounts_);
  return {};
}

Status RowLoader::ApplyPending() {
  std::vector<std::string> changed_keys;
  const Result result = ApplyChange(pending_, *accounts_, changed_keys);
  pending_.edits.clear();
  return result.code == Result::Code::kOk ? Status() : ReportCorruptRows();
}

}  // namespace tern::accounts
