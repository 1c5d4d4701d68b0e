#include "broker/accounts/validation.h"

#include <algorithm>
#include <array>

#include "broker/auth/password_file.h"
#include "broker/auth/shared_groups.h"
#include "broker/mqtt/utf8.h"
#include "broker/tenancy/names.h"

namespace tern::accounts {
namespace {

constexpr std::array<const char*, 4> kAccessNames = {"deny", "read", "write", "readwrite"};
constexpr std::array<const char*, 3> kBanKindNames = {"client", "user", "network"};
// The end of the year 9999, which is the last that the API can print.
constexpr std::uint64_t kUnixSecondsMax = 253'402'300'799;

// Remembers the first problem.
class Validator {
 public:
  void operator()(const UserEdit& edit) {
    CheckName("the user name", edit.name);
    if (!problem_.empty()) return;
    if (edit.password_hash && !edit.password_hash->empty()) CheckHash(*edit.password_hash);
    if (!edit.tenant.empty() && !tenancy::IsValidName(edit.tenant)) Report(tenancy::kNameRule);
    if (edit.client_id) CheckText("the client identifier", *edit.client_id, kNameBytesMax);
    CheckRules(edit.rules);
    for (const auto* roles : {&edit.remove_roles, &edit.add_roles}) {
      if (roles->size() > kRolesPerUserMax) ReportTooMany(kRolesPerUserMax, "roles");
      for (const std::string& role : *roles) CheckName("a role name", role);
    }
    if (!problem_.empty()) problem_.insert(0, "user \"" + edit.name + "\": ");
  }

  void operator()(const RoleEdit& edit) {
    CheckName("the role name", edit.name);
    if (!problem_.empty()) return;
    CheckRules(edit.rules);
    if (!problem_.empty()) problem_.insert(0, "role \"" + edit.name + "\": ");
  }

  void operator()(const BanEdit& edit) {
    CheckName("the value of the ban", tenancy::SplitName(edit.value).local);
    CheckText("the reason", edit.reason, kNameBytesMax);
    if (!auth::MakeBanKey(edit.kind, edit.value)) {
      Report("\"" + edit.value +
             "\" is not a network; expected an address, or CIDR notation such as 10.0.0.0/8");
    }
    if (std::max(edit.created_s, edit.expires_s) > kUnixSecondsMax) {
      Report("the times of a ban must lie between the years 1970 and 9999");
    }
  }

  void operator()(const TenantEdit& edit) {
    if (!tenancy::IsValidName(edit.name)) Report(std::string("name: ") + tenancy::kNameRule);
    for (std::size_t i = 0; i < kQuotaFields.size(); ++i) {
      const QuotaField& field = kQuotaFields[i];
      if (edit.quotas[i].value_or(0) <= field.max) continue;
      Report(std::string(field.name) + ": expected at most " + std::to_string(field.max));
    }
  }

  [[nodiscard]] std::string TakeProblem() { return std::move(problem_); }

 private:
  void CheckText(const std::string& what, std::string_view text, std::size_t bytes_max) {
    if (text.size() > bytes_max) {
      Report(what + " is longer than " + std::to_string(bytes_max) + " bytes");
    } else if (!auth::ValidUserName(text)) {
      Report(what + " must be UTF-8 without U+0000");
    }
  }

  void CheckName(const std::string& what, std::string_view name) {
    if (name.empty()) Report(what + " is empty");
    CheckText(what, name, kNameBytesMax);
  }

  void CheckHash(const std::string& text) {
    CheckText("the password hash", text, kNameBytesMax);
    auth::PasswordHash hash;
    if (!text.starts_with("$6$") && !text.starts_with("$7$") && !text.starts_with("$argon2id$")) {
      Report("the password hash must begin with $6$, $7$ or $argon2id$");
    } else if (const std::string problem = auth::ParsePasswordHash(text, hash); !problem.empty()) {
      Report("invalid password hash: " + problem);
    }
  }

  void CheckRules(const RuleEdit& edit) {
    for (const auto* rules : {&edit.remove, &edit.add}) {
      if (rules->size() > kRulesMax) ReportTooMany(kRulesMax, "rules");
      for (const auth::AccessRule& rule : *rules) {
        CheckText("a topic filter", rule.filter, kFilterBytesMax);
        if (const char* const broken = auth::CheckRuleFilter(rule.filter)) {
          Report("\"" + rule.filter + "\" is not a valid topic filter: " + broken);
        }
      }
    }
  }

  void ReportTooMany(std::size_t limit, const char* what) {
    Report("at most " + std::to_string(limit) + " " + what + " are allowed");
  }

  void Report(std::string problem) {
    if (problem_.empty()) problem_ = std::move(problem);
  }

  std::string problem_;
};

}  // namespace

std::string ValidateEdit(const Edit& edit) {
  Validator validator;
  std::visit(validator, edit);
  return validator.TakeProblem();
}

std::optional<auth::Access> ParseAccessName(std::string_view name) noexcept {
  for (std::size_t i = 0; i < kAccessNames.size(); ++i) {
    if (name == kAccessNames[i]) return static_cast<auth::Access>(i);
  }
  return std::nullopt;
}

const char* GetAccessName(auth::Access access) noexcept {
  return kAccessNames[static_cast<std::size_t>(access)];
}

std::optional<auth::BanKind> ParseBanKind(std::string_view name) noexcept {
  for (std::size_t i = 0; i < kBanKindNames.size(); ++i) {
    if (name == kBanKindNames[i]) return static_cast<auth::BanKind>(i + 1);
  }
  return std::nullopt;
}

const char* GetBanKindName(auth::BanKind kind) noexcept {
  return kBanKindNames[static_cast<std::size_t>(kind) - 1];
}

}  // namespace tern::accounts
