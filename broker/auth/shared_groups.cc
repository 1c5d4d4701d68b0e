#include "broker/auth/shared_groups.h"

#include <vector>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/topic.h"

namespace tern::auth {
namespace {

std::vector<const RuleList*> ListGroupRuleSources(const AccessSet& set, const Accounts* accounts,
                                                  const Names& names) {
  std::vector<const RuleList*> lists;
  if (const User* const user = FindRestrictedUser(accounts, names)) {
    lists.push_back(&user->rules);
    for (const std::string& role : user->roles) lists.push_back(&accounts->roles.Find(role)->rules);
  } else if (names.user_name.empty() && set.acl) {
    const auto found = set.acl->users.find(kAnonymousGroupRules);
    if (found != set.acl->users.end()) lists.push_back(&found->second);
  }
  return lists;
}

}  // namespace

const char* CheckRuleFilter(std::string_view filter) noexcept {
  return mqtt::TopicFilterRule(filter.substr(IsGroupFilter(filter) ? 1 : 0));
}

bool MayJoinGroup(const AccessSet& set, const Accounts* accounts, const Identity& identity,
                  std::string_view subscription) {
  const Names names = ResolveTenant(accounts, identity.names());
  tenancy::Split<std::string> split;
  if (accounts != nullptr && accounts->reserves_tenant_prefix) {
    split = tenancy::SplitSubscription(subscription);
    if (split.tenant != names.tenant) return false;
    subscription = split.local;
  }
  bool has_grants = false;
  bool is_granted = false;
  for (const RuleList* list : ListGroupRuleSources(set, accounts, names)) {
    for (const AccessRule& rule : list->rules()) {
      if (!IsGroupFilter(rule.filter) || rule.access == Access::kWrite) continue;
      const std::optional<std::string> filter = FillPlaceholders(rule, names);
      const bool covers = filter && Covers(*filter, subscription);
      if (rule.access != Access::kDeny) {
        has_grants = true;
        is_granted = is_granted || covers;
      } else if (covers) {
        return false;
      }
    }
  }
  return is_granted || !has_grants;
}

}  // namespace tern::auth
