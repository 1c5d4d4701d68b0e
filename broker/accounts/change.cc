#include "broker/accounts/change.h"

#include <algorithm>
#include <map>
#include <utility>

#include "broker/auth/password_file.h"
#include "broker/tenancy/names.h"

namespace tern::accounts {
namespace {

using auth::AccessRule;
using Code = Result::Code;

constexpr std::uint64_t kRowOverheadBytes = 16;
constexpr std::uint64_t kItemOverheadBytes = 32;

std::uint64_t CountBytes(const auth::RuleList& rules) {
  std::uint64_t bytes = 0;
  for (const AccessRule& rule : rules.rules()) bytes += kItemOverheadBytes + rule.filter.size();
  return bytes;
}

std::uint64_t CountBytes(const auth::User& user) {
  std::uint64_t bytes = kRowOverheadBytes + user.name.size() + user.password_hash.size() +
                        user.client_id.size() + user.tenant.size() + CountBytes(user.rules);
  for (const std::string& role : user.roles) bytes += kItemOverheadBytes + role.size();
  return bytes;
}

std::uint64_t CountBytes(const auth::Role& role) {
  return kRowOverheadBytes + role.name.size() + CountBytes(role.rules);
}

bool IsSameRule(const AccessRule& a, const AccessRule& b) {
  return a.access == b.access && a.filter == b.filter;
}

bool HasSameRules(const auth::RuleList& a, const auth::RuleList& b) {
  return std::ranges::equal(a.rules(), b.rules(), IsSameRule);
}

bool IsSameUser(const auth::User& a, const auth::User& b) {
  return a.password_hash == b.password_hash && a.client_id == b.client_id && a.roles == b.roles &&
         a.disabled == b.disabled && a.restricted == b.restricted && HasSameRules(a.rules, b.rules);
}

std::string Describe(const char* kind, const std::string& name) {
  return std::string(kind) + " \"" + name + "\"";
}

Result ReportLimit(std::size_t limit, const std::string& what) {
  return {Code::kConflict,
          "the limit of " + std::to_string(limit) + " " + what + " is reached; remove some first"};
}

Result CheckMode(Mode mode, bool exists, const std::string& subject) {
  if (exists && mode == Mode::kCreate) return {Code::kConflict, subject + " already exists"};
  if (!exists && (mode == Mode::kUpdate || mode == Mode::kDelete)) {
    return {Code::kNotFound, subject + " does not exist"};
  }
  return {};
}

Result ReportDifference(const std::string& subject) {
  return {Code::kConflict, subject + " already exists and differs; use --replace to overwrite it"};
}

Result EditRules(const RuleEdit& edit, const std::string& subject, auth::RuleList& list) {
  std::vector<AccessRule> rules;
  if (!edit.clear) rules.assign(list.rules().begin(), list.rules().end());
  const auto find = [&rules](const AccessRule& wanted) {
    return std::ranges::find_if(rules, [&](const auto& rule) { return IsSameRule(rule, wanted); });
  };
  for (const AccessRule& rule : edit.remove) {
    const auto at = find(rule);
    if (at == rules.end()) {
      return {Code::kNotFound, subject + " has no such rule for \"" + rule.filter + "\""};
    }
    rules.erase(at);
  }
  for (const AccessRule& rule : edit.add) {
    if (find(rule) != rules.end()) continue;
    if (rules.size() == kRulesMax) return ReportLimit(kRulesMax, "rules of " + subject);
    rules.push_back(rule);
  }
  list = {};
  for (AccessRule& rule : rules) list.Add(std::move(rule));
  return {};
}

Result ReportDeletingTenant(const std::string& name) {
  return {Code::kConflict, Describe("tenant", name) + " is being deleted; wait until it is gone"};
}

Result EditTenant(const TenantEdit& edit, tenancy::Tenant& tenant) {
  const bool deletes = edit.state == tenancy::State::kDeleting;
  if (tenant.state == tenancy::State::kDeleting) {
    return deletes ? Result() : ReportDeletingTenant(edit.name);
  }
  if (tenant.is_from_file && !edit.is_from_file && (deletes || edit.quotas != QuotaEdit())) {
    return {Code::kConflict,
            Describe("tenant", edit.name) +
                " is defined in the configuration file; change or remove it there, and reload"};
  }
  for (std::size_t i = 0; i < kQuotaFields.size(); ++i) {
    std::uint64_t& quota = tenant.quotas.*kQuotaFields[i].member;
    quota = edit.quotas[i].value_or(quota);
  }
  tenant.state = edit.state.value_or(tenant.state);
  tenant.is_from_file = edit.is_from_file.value_or(tenant.is_from_file);
  return {};
}

class Editor {
 public:
  Editor(auth::Accounts& accounts, std::vector<std::string>& changed_keys, const Change& change)
      : accounts_(accounts),
        changed_keys_(changed_keys),
        loads_rows_(change.loads_rows),
        now_s_(change.now_s) {}

  Result operator()(const UserEdit& edit) {
    const std::string subject = Describe("user", edit.name);
    const auth::User* const old = accounts_.users.Find(edit.name);
    if (Result result = CheckMode(edit.mode, old != nullptr, subject); result.code != Code::kOk) {
      return result;
    }
    if (Result result = CheckTenantOfUser(edit, old); result.code != Code::kOk) return result;
    RecordChange(RowKind::kUser, edit.name);
    if (old != nullptr && edit.mode == Mode::kDelete) {
      CountUser(*old, false);
      accounts_.users.Erase(edit.name);
      return {};
    }
    if (old == nullptr && accounts_.users.size() == kUsersMax)
      return ReportLimit(kUsersMax, "users");
    auth::User user = old != nullptr ? *old : auth::User();
    if (old == nullptr) user.tenant = edit.tenant;
    if (Result result = EditUser(edit, subject, user); result.code != Code::kOk) return result;
    if (old != nullptr) {
      if (edit.mode == Mode::kEnsure && !IsSameUser(*old, user)) return ReportDifference(subject);
      CountUser(*old, false);
    }
    CountUser(user, true);
    accounts_.users.Put(std::move(user));
    return {};
  }

  Result operator()(const RoleEdit& edit) {
    const std::string subject = Describe("role", edit.name);
    const auth::Role* const old = accounts_.roles.Find(edit.name);
    if (Result result = CheckMode(edit.mode, old != nullptr, subject); result.code != Code::kOk) {
      return result;
    }
    RecordChange(RowKind::kRole, edit.name);
    if (old != nullptr) accounts_.bytes -= CountBytes(*old);
    if (old != nullptr && edit.mode == Mode::kDelete) {
      if (old->users > 0) {
        return {Code::kConflict, subject + " is assigned to " + std::to_string(old->users) +
                                     " users; remove it from them first"};
      }
      accounts_.roles.Erase(edit.name);
      return {};
    }
    if (old == nullptr && accounts_.roles.size() == kRolesMax)
      return ReportLimit(kRolesMax, "roles");
    auth::Role role = old != nullptr ? *old : auth::Role{edit.name, {}, 0};
    if (Result result = EditRules(edit.rules, subject, role.rules); result.code != Code::kOk) {
      return result;
    }
    if (old != nullptr && edit.mode == Mode::kEnsure && !HasSameRules(old->rules, role.rules)) {
      return ReportDifference(subject);
    }
    accounts_.bytes += CountBytes(role);
    accounts_.roles.Put(std::move(role));
    return {};
  }

  Result operator()(const BanEdit& edit) {
    MaybeRemoveExpiredBans();
    const std::optional<std::string> key = auth::MakeBanKey(edit.kind, edit.value);
    if (!key) return {Code::kConflict, "\"" + edit.value + "\" is not a network"};
    const bool exists = accounts_.bans.Find(*key) != nullptr;
    if (exists) RemoveBan(*key);
    if (edit.mode == Mode::kDelete) {
      return CheckMode(edit.mode, exists, Describe("a ban of", edit.value));
    }
    if (accounts_.bans.size() == kBansMax) return ReportLimit(kBansMax, "bans");
    auth::Ban ban{*key, edit.kind, edit.value, edit.reason, edit.created_s, edit.expires_s};
    if (ban.kind == auth::BanKind::kNetwork) ++accounts_.network_bans[auth::GetPrefixLength(ban)];
    RecordChange(RowKind::kBan, *key);
    accounts_.bans.Put(std::move(ban));
    return {};
  }

  Result operator()(const TenantEdit& edit) {
    const std::string subject = Describe("tenant", edit.name);
    const tenancy::Tenant* const old = accounts_.tenants.Find(edit.name);
    if (old == nullptr) {
      const Result result = CheckMode(edit.mode, false, subject);
      return result.code == Code::kOk ? CreateTenant(edit) : result;
    }
    if (edit.id != 0 && edit.id != old->id) return {Code::kNotFound, subject + " was replaced"};
    if (edit.mode == Mode::kDelete) return RemoveTenant(edit.name, old->state);
    if (edit.mode == Mode::kUpdate || edit.mode == Mode::kPut) return PutTenant(edit, *old);
    if (old->state == tenancy::State::kDeleting) return ReportDeletingTenant(edit.name);
    return CheckMode(edit.mode, true, subject);
  }

  // Updates Role::users, once per role however many users have changed.
  void UpdateRoleCounts() {
    for (const auto& [name, difference] : role_users_) {
      if (difference == 0) continue;
      auth::Role role = *accounts_.roles.Find(name);
      role.users = static_cast<std::uint32_t>(role.users + difference);
      accounts_.roles.Put(std::move(role));
    }
    role_users_.clear();
  }

 private:
  Result CreateTenant(const TenantEdit& edit) {
    const std::size_t count = accounts_.tenants.size();
    if (count == tenancy::kTenantsMax) return ReportLimit(count, "tenants");
    accounts_.reserves_tenant_prefix = true;
    const std::uint64_t new_id = (accounts_.revision + 1) * tenancy::kTenantsMax + count;
    return PutTenant(edit, {edit.name, edit.id != 0 ? edit.id : new_id});
  }

  Result PutTenant(const TenantEdit& edit, tenancy::Tenant tenant) {
    if (Result result = EditTenant(edit, tenant); result.code != Code::kOk) return result;
    RecordChange(RowKind::kTenant, edit.name);
    accounts_.tenants.Put(std::move(tenant));
    return {};
  }

  Result RemoveTenant(const std::string& name, tenancy::State state) {
    bool is_used = state != tenancy::State::kDeleting;
    accounts_.users.VisitAfter("", [&](const auth::User& user) {
      is_used = is_used || user.tenant == name;
      return !is_used;
    });
    if (is_used) return {Code::kConflict, Describe("tenant", name) + " is still in use"};
    RemoveBansIf(
        [&](const auth::Ban& ban) { return tenancy::SplitName(ban.value).tenant == name; });
    RecordChange(RowKind::kTenant, name);
    accounts_.tenants.Erase(name);
    return {};
  }

  Result CheckTenantOfUser(const UserEdit& edit, const auth::User* old) const {
    if (old != nullptr) {
      const bool is_optional = edit.mode == Mode::kUpdate || edit.mode == Mode::kDelete;
      if (edit.tenant == old->tenant || (edit.tenant.empty() && is_optional)) return {};
      return {Code::kConflict,
              Describe("user", edit.name) +
                  (old->tenant.empty() ? " is global"
                                       : " belongs to " + Describe("tenant", old->tenant)) +
                  "; to move it, delete it and add it again"};
    }
    if (edit.tenant.empty() || loads_rows_) return {};
    const tenancy::Tenant* const tenant = accounts_.tenants.Find(edit.tenant);
    if (tenant == nullptr) return CheckMode(Mode::kUpdate, false, Describe("tenant", edit.tenant));
    return tenant->state == tenancy::State::kDeleting ? ReportDeletingTenant(edit.tenant)
                                                      : Result();
  }

  Result EditUser(const UserEdit& edit, const std::string& subject, auth::User& user) const {
    user.name = edit.name;
    if (edit.password_hash) {
      user.password_hash = *edit.password_hash;
      auth::PasswordHash hash;
      const bool parsed = auth::ParsePasswordHash(user.password_hash, hash).empty();
      user.password_mark = parsed ? auth::Mark(hash) : 0;
    }
    if (edit.client_id) user.client_id = *edit.client_id;
    user.disabled = edit.disabled.value_or(user.disabled);
    if (Result result = EditRules(edit.rules, subject, user.rules); result.code != Code::kOk) {
      return result;
    }
    if (Result result = EditRoles(edit, subject, user.roles); result.code != Code::kOk) {
      return result;
    }
    const bool has_rules = !user.rules.empty() || !user.roles.empty();
    if (has_rules && !edit.restricted.value_or(true)) {
      return {Code::kConflict,
              subject + " has rules or roles; remove them before lifting the restriction"};
    }
    user.restricted = has_rules || edit.restricted.value_or(user.restricted);
    return {};
  }

  Result EditRoles(const UserEdit& edit, const std::string& subject,
                   std::vector<std::string>& roles) const {
    if (edit.rules.clear) roles.clear();
    for (const std::string& role : edit.remove_roles) {
      if (std::erase(roles, role) == 0) {
        return {Code::kNotFound, subject + " does not have the " + Describe("role", role)};
      }
    }
    for (const std::string& role : edit.add_roles) {
      if (accounts_.roles.Find(role) == nullptr) {
        return {Code::kNotFound, Describe("role", role) + " does not exist; create it first"};
      }
      const auto at = std::ranges::lower_bound(roles, role);
      if (at != roles.end() && *at == role) continue;
      if (roles.size() == kRolesPerUserMax) {
        return ReportLimit(kRolesPerUserMax, "roles of " + subject);
      }
      roles.insert(at, role);
    }
    return {};
  }

  void CountUser(const auth::User& user, bool added) {
    if (added) {
      accounts_.bytes += CountBytes(user);
      accounts_.restricted_users += user.restricted ? 1U : 0U;
    } else {
      accounts_.bytes -= CountBytes(user);
      accounts_.restricted_users -= user.restricted ? 1U : 0U;
    }
    for (const std::string& role : user.roles) role_users_[role] += added ? 1 : -1;
    if (!user.client_id.empty()) {
      CountBinding(tenancy::QualifyName(user.tenant, user.client_id), added);
    }
  }

  void CountBinding(const std::string& client_id, bool added) {
    const auth::BoundClientId* const bound = accounts_.bound_client_ids.Find(client_id);
    const std::uint32_t users = bound != nullptr ? bound->users : 0;
    if (!added && users == 1) return accounts_.bound_client_ids.Erase(client_id);
    accounts_.bound_client_ids.Put({client_id, added ? users + 1 : users - 1});
  }

  void MaybeRemoveExpiredBans() {
    if (now_s_ == 0) return;
    RemoveBansIf([this](const auth::Ban& ban) { return ban.IsExpired(now_s_); });
    now_s_ = 0;
  }

  template <typename Predicate>
  void RemoveBansIf(const Predicate& matches) {
    std::vector<std::string> keys;
    accounts_.bans.VisitAfter("", [&](const auth::Ban& ban) {
      if (matches(ban)) keys.push_back(ban.name);
      return true;
    });
    for (const std::string& key : keys) RemoveBan(key);
  }

  void RemoveBan(const std::string& key) {
    const auth::Ban& ban = *accounts_.bans.Find(key);
    if (ban.kind == auth::BanKind::kNetwork) --accounts_.network_bans[auth::GetPrefixLength(ban)];
    RecordChange(RowKind::kBan, key);
    accounts_.bans.Erase(key);
  }

  void RecordChange(RowKind kind, const std::string& name) {
    changed_keys_.push_back(static_cast<char>(kind) + name);
  }

  auth::Accounts& accounts_;
  std::vector<std::string>& changed_keys_;
  const bool loads_rows_;
  std::uint64_t now_s_;                             // 0 once expired bans are removed
  std::map<std::string, std::int64_t> role_users_;  // differences to Role::users
};

}  // namespace

QuotaEdit MakeQuotaEdit(const tenancy::Quotas& quotas) {
  QuotaEdit edit;
  for (std::size_t i = 0; i < edit.size(); ++i) edit[i] = quotas.*kQuotaFields[i].member;
  return edit;
}

auth::AccessRule MakeRule(auth::Access access, std::string filter) {
  const bool pattern = filter.contains("%u") || filter.contains("%c") || filter.contains("%t");
  return {access, std::move(filter), pattern};
}

Result ApplyChange(const Change& change, auth::Accounts& accounts,
                   std::vector<std::string>& changed_keys) {
  Editor editor(accounts, changed_keys, change);
  for (const Edit& edit : change.edits) {
    if (std::holds_alternative<RoleEdit>(edit)) editor.UpdateRoleCounts();
    if (Result result = std::visit(editor, edit); result.code != Code::kOk) return result;
  }
  editor.UpdateRoleCounts();
  if (accounts.bytes > kBytesMax) return ReportLimit(kBytesMax >> 20U, "MiB for users and roles");
  changed_keys.emplace_back(1, static_cast<char>(RowKind::kRevision));
  return {Code::kOk, {}, ++accounts.revision};
}

}  // namespace tern::accounts
