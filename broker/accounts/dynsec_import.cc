// Turns the clients and roles of Mosquitto's dynamic security plugin into run-time users and roles.
#include <algorithm>
#include <map>
#include <utility>

#include "broker/accounts/import_plan.h"
#include "broker/auth/dynsec_rules.h"

namespace tern::accounts {
namespace {

namespace dynsec = auth::dynsec;

// Whether each of `rules` is covered by one of `others` with the same access.
bool AreRulesCovered(const std::vector<auth::AccessRule>& rules,
                     const std::vector<auth::AccessRule>& others) {
  return std::ranges::all_of(rules, [&](const auth::AccessRule& rule) {
    return std::ranges::any_of(others, [&](const auth::AccessRule& other) {
      return other.access == rule.access && auth::Covers(other.filter, rule.filter);
    });
  });
}

std::string DescribeUsers(const std::vector<const dynsec::Client*>& clients) {
  constexpr std::size_t kShown = 5;
  std::string text = clients.size() == 1 ? "user " : "users ";
  for (std::size_t i = 0; i < clients.size() && i < kShown; ++i) {
    text.append(i == 0 ? "" : ", ").append(clients[i]->name);
  }
  if (clients.size() <= kShown) return text;
  return text + " and " + std::to_string(clients.size() - kShown) + " more with the same roles";
}

class DynsecConverter {
 public:
  DynsecConverter(const std::string& path, std::string_view json, bool has_acl_file)
      : path_(path), file_(dynsec::ParseFile(path, json)), has_acl_file_(has_acl_file) {}

  ImportPlan Run() {
    plan_.warnings = file_.warnings;
    WarnOfUnsubscribing();
    for (const auto& entry : file_.roles) AddRole(entry.first);
    std::map<dynsec::RoleNames, std::vector<const dynsec::Client*>> by_roles;
    for (const dynsec::Client& client : file_.clients) by_roles[client.roles].push_back(&client);
    for (const auto& [roles, clients] : by_roles) AddUsers(roles, clients);
    return std::move(plan_);
  }

 private:
  void Warn(const std::string& subject, const std::string& sentence) {
    plan_.warnings.push_back(path_ + ": " + subject + ": " + sentence);
  }

  void WarnOfUnsubscribing() {
    constexpr dynsec::AclType kType = dynsec::AclType::kUnsubscribe;
    const std::string sentence = "denying unsubscribe is not enforced: any client may unsubscribe";
    if (!file_.allowed_by_default.contains(kType)) Warn("defaultACLAccess", sentence);
    const auto denies = [](const dynsec::Acl& acl) { return acl.type == kType && !acl.allow; };
    for (const auto& [name, role] : file_.roles) {
      if (std::ranges::any_of(role.acls, denies)) Warn("role " + name, sentence);
    }
  }

  void AddRole(const std::string& name) {
    const dynsec::Translation& role = roles_[name] =
        dynsec::TranslateRoles(file_, {name}, has_acl_file_);
    for (const std::string& difference : role.differences) Warn("role " + name, difference);
    plan_.roles.push_back({.name = name, .rules = {.add = role.rules}});
  }

  // The clients get the roles if those add up to the same rules, and otherwise the rules.
  void AddUsers(const dynsec::RoleNames& roles, const std::vector<const dynsec::Client*>& clients) {
    dynsec::Translation combined = dynsec::TranslateRoles(file_, roles, has_acl_file_);
    std::vector<auth::AccessRule> of_roles;
    for (const std::string& name : roles) {
      of_roles.insert(of_roles.end(), roles_[name].rules.begin(), roles_[name].rules.end());
    }
    UserEdit user{.restricted = true};
    if (roles.size() <= kRolesPerUserMax && AreRulesCovered(of_roles, combined.rules) &&
        AreRulesCovered(combined.rules, of_roles)) {
      user.add_roles = roles;
      for (const std::string& name : roles) {
        for (const std::string& told : roles_[name].differences) combined.differences.erase(told);
      }
    } else {
      user.rules.add = std::move(combined.rules);
      if (!roles.empty()) {
        Warn(DescribeUsers(clients),
             "the roles depend on each other, so their combined rules are assigned instead");
      }
    }
    for (const std::string& difference : combined.differences) {
      Warn(DescribeUsers(clients), difference);
    }
    for (const dynsec::Client* client : clients) {
      user.name = client->name;
      user.password_hash = client->password_hash;
      user.client_id = client->client_id;
      user.disabled = client->disabled;
      plan_.users.push_back(user);
    }
  }

  const std::string& path_;
  const dynsec::File file_;
  const bool has_acl_file_;
  std::map<std::string, dynsec::Translation> roles_;
  ImportPlan plan_;
};

}  // namespace

ImportPlan ConvertDynamicSecurity(const std::string& path, std::string_view json,
                                  bool has_acl_file) {
  return DynsecConverter(path, json, has_acl_file).Run();
}

}  // namespace tern::accounts
