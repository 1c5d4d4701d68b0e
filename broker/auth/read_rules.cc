#include "broker/auth/read_rules.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"

namespace tern::auth {
namespace {

// Keeps the rules that can decide a topic of one filter.
class ReadRuleCollector {
 public:
  ReadRuleCollector(std::string_view filter, const Names& names) : filter_(filter), names_(names) {}

  void AddDenials(const RuleList& list) { Add(list, false); }
  void AddGrants(const RuleList& list) { Add(list, true); }

  void AddFile(const AclFile& file) {
    const auto user = file.users.find(names_.user_name);
    if (names_.user_name.empty() || user != file.users.end()) {
      const RuleList& own = names_.user_name.empty() ? file.anonymous : user->second;
      AddDenials(own);
      AddGrants(own);
    }
    AddDenials(file.patterns);
    if (!HasWildcardName(names_)) AddGrants(file.patterns);
  }

  void AddRule(bool allows, std::string filter) {
    if (is_complete_ || !Overlap(filter, filter_)) return;
    is_complete_ = Covers(filter, filter_);
    rules_.push_back({allows, std::move(filter)});
  }

  std::vector<ReadRule> Finish() && {
    if (is_complete_ && std::ranges::all_of(rules_, &ReadRule::allows)) return {};
    while (!rules_.empty() && !rules_.back().allows) rules_.pop_back();
    if (rules_.empty()) rules_.push_back({false, std::string(filter_)});
    for (ReadRule& rule : rules_) rule.filter = tenancy::QualifyTopic(names_.tenant, rule.filter);
    return std::move(rules_);
  }

 private:
  void Add(const RuleList& list, bool grants) {
    for (const AccessRule& rule : list.rules()) {
      if (grants ? !Grants(rule.access, Action::kReceive) : rule.access != Access::kDeny) continue;
      if (auto filter = FillPlaceholders(rule, names_)) AddRule(grants, std::move(*filter));
    }
  }

  const std::string_view filter_;
  const Names names_;
  std::vector<ReadRule> rules_;
  bool is_complete_ = false;  // the last rule matches every topic of the filter
};

}  // namespace

std::vector<ReadRule> ListReadRules(const AccessSet& set, const Accounts* accounts,
                                    const Identity& identity, std::string_view filter) {
  const Names names = ResolveTenant(accounts, identity.names());
  const std::optional<std::string_view> local = FindLocalTopic(names, filter);
  if (!local) return {{false, std::string(filter)}};
  const AclFile* file = set.acl ? &*set.acl : nullptr;
  const bool has_own_file = identity.files.acl != kCommonFile;
  if (has_own_file) {
    const auto found = set.listener_acls.find(identity.files.acl);
    if (found == set.listener_acls.end()) return {};  // Only the client's node has the file.
    file = &found->second;
  }
  std::vector<const RuleList*> user_lists;
  if (const User* const user = FindRestrictedUser(accounts, names)) {
    user_lists.push_back(&user->rules);
    for (const std::string& role : user->roles) {
      user_lists.push_back(&accounts->roles.Find(role)->rules);
    }
  }
  if (file == nullptr && user_lists.empty() && identity.rules == nullptr &&
      !IsTenantName(accounts, *local)) {
    return {};
  }

  ReadRuleCollector collector(*local, names);
  if (identity.rules != nullptr) collector.AddDenials(*identity.rules);
  for (const RuleList* list : user_lists) collector.AddDenials(*list);
  if (file != nullptr) collector.AddFile(*file);
  if (identity.rules != nullptr) collector.AddGrants(*identity.rules);
  if (!has_own_file) {
    for (const RuleList* list : user_lists) collector.AddGrants(*list);
  }
  return std::move(collector).Finish();
}

}  // namespace tern::auth
