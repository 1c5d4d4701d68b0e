#include "tools/ternctl/account_import.h"

#include <algorithm>
#include <map>
#include <stdexcept>
#include <utility>

#include "broker/auth/acl_file.h"
#include "broker/auth/password_text.h"

namespace tern::ctl {
namespace {

constexpr const char* kPatternRole = "acl-patterns";

using UserEdits = std::map<std::string, accounts::UserEdit>;

void ThrowFirstProblem(const char* file, const std::vector<auth::LineProblem>& problems) {
  if (problems.empty()) return;
  throw std::runtime_error(std::string(file) + ", line " + std::to_string(problems.front().line) +
                           ": " + problems.front().sentence);
}

void AddUserRules(const auth::AclFile& acl, UserEdits& users) {
  for (const auto& [name, list] : acl.users) {
    for (const auth::AccessRule& rule : list.rules()) {
      if (!accounts::MakeRule(rule.access, rule.filter).pattern) continue;
      throw std::runtime_error("ACL file, user " + name + ": %u or %c in \"topic " + rule.filter +
                               "\" would become a placeholder; remove the rule");
    }
    users[name].rules.add.assign(list.rules().begin(), list.rules().end());
  }
}

void AddAcl(const auth::AclFile& acl, UserEdits& users, ImportPlan& plan) {
  AddUserRules(acl, users);
  const auto patterns = acl.patterns.rules();
  for (auto& [name, user] : users) {
    user.restricted = true;
    if (!patterns.empty()) user.add_roles = {kPatternRole};
  }
  if (!patterns.empty()) {
    plan.roles.push_back(
        {.name = kPatternRole, .rules = {.add = {patterns.begin(), patterns.end()}}});
  }
  if (std::ranges::count(patterns, auth::Access::kDeny, &auth::AccessRule::access) > 0) {
    plan.warnings.emplace_back("\"pattern deny\" rules now also override the users' own rules");
  }
  if (!acl.anonymous.empty()) {
    plan.warnings.emplace_back("the rules for anonymous clients are not imported");
  }
  plan.warnings.emplace_back(
      "keep auth.acl_file configured, even if empty: without it, anonymous clients and users that "
      "are not restricted may use every topic");
}

}  // namespace

ImportPlan ConvertAccessFiles(const std::optional<std::string>& passwords,
                              const std::optional<std::string>& acl) {
  ImportPlan plan;
  UserEdits users;
  if (passwords) {
    const auth::ParsedPasswords parsed = auth::ParsePasswords(*passwords);
    ThrowFirstProblem("password file", parsed.problems);
    for (const auto& [name, hash] : parsed.file.users) {
      users[name].password_hash = auth::FormatPasswordHash(hash);
    }
  }
  if (acl) {
    const auth::ParsedAcl parsed = auth::ParseAcl(*acl);
    ThrowFirstProblem("ACL file", parsed.problems);
    AddAcl(parsed.file, users, plan);
  }
  for (auto& [name, user] : users) {
    user.name = name;
    plan.users.push_back(std::move(user));
  }
  return plan;
}

}  // namespace tern::ctl
