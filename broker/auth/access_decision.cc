#include "broker/auth/access_decision.h"

#include <array>
#include <utility>
#include <vector>

#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/mqtt/reserved_topics.h"

namespace tern::auth {
namespace {

struct RuleSource {
  std::string name;
  const RuleList* rules = nullptr;
  bool may_grant = true;
};

// A user's section hides the patterns for the topics that it mentions, as in AskAcl().
void AddAclSources(const AclFile& file, const std::string& file_name, Action action,
                   std::string_view topic, const Names& names, std::vector<RuleSource>& sources) {
  const RuleList* section = &file.anonymous;
  std::string heading = "anonymous clients";
  if (!names.user_name.empty()) {
    const auto found = file.users.find(names.user_name);
    section = found == file.users.end() ? nullptr : &found->second;
    heading = "user " + std::string(names.user_name);
  }
  if (section != nullptr && section->Find(action, topic, names) != nullptr) {
    sources.push_back({file_name + " (" + heading + ")", section});
  } else if (file.patterns.Find(action, topic, names) != nullptr) {
    sources.push_back({file_name + " (patterns)", &file.patterns});
  } else {
    sources.push_back({file_name, &file.patterns});
  }
}

// In the order in which Allowed() asks them.
std::vector<RuleSource> ListRuleSources(const Gate& gate, const Identity& identity, Action action,
                                        std::string_view topic) {
  const Names names = ResolveTenant(gate.accounts(), identity.names());
  std::vector<RuleSource> sources;
  if (identity.rules != nullptr) {
    sources.push_back({"the login (" + std::string(identity.provider) + ")", identity.rules.get()});
  }
  const bool has_own_file = identity.files.acl != kCommonFile;
  if (const User* const user = FindRestrictedUser(gate.accounts(), names)) {
    sources.push_back({"user " + user->name, &user->rules, !has_own_file});
    for (const std::string& role : user->roles) {
      sources.push_back({"role " + role, &gate.accounts()->roles.Find(role)->rules, !has_own_file});
    }
  }
  const AccessSet& files = *gate.access();
  if (const auto own = files.listener_acls.find(identity.files.acl);
      own != files.listener_acls.end()) {
    AddAclSources(own->second, "the listener's acl_file", action, topic, names, sources);
  } else if (files.acl) {
    AddAclSources(*files.acl, "auth.acl_file", action, topic, names, sources);
  }
  return sources;
}

// Empty if the rules decide.
std::string FindDenialBeforeRules(const Gate& gate, const Identity& identity, Action action,
                                  std::string_view topic) {
  const Names names = ResolveTenant(gate.accounts(), identity.names());
  const std::optional<std::string_view> local = FindLocalTopic(names, topic);
  if (!local) return "the topic lies outside the client's tenant";
  if (action == Action::kPublish && mqtt::IsReservedTopic(*local) &&
      !IsOwnStateTopic(*local, names.client_id)) {
    return "the topic is reserved for the broker";
  }
  if (action == Action::kPublish &&
      !IsWritableTenantTopic(gate.accounts(), topic, identity.client_id)) {
    return kUnwritableTenantTopic;
  }
  if (IsDeletedUser(gate.accounts(), identity)) return "the user was deleted";
  if (const char* why = ExplainBlockedBridge(*gate.access(), gate.accounts(), identity)) {
    return std::string("the bridge is blocked: ") + why;
  }
  if (Allowed(*gate.access(), identity, action, topic, gate.accounts())) {
    return "the topic is the state topic of one of this broker's bridges";
  }
  return {};
}

std::string FormatRule(const AccessRule& rule) {
  constexpr std::array<std::string_view, 4> kWords = {"deny", "read", "write", "readwrite"};
  return std::string(kWords[static_cast<std::size_t>(rule.access)]) + " " + rule.filter;
}

std::string DescribeMissingGrant(const std::vector<RuleSource>& sources, const Names& names) {
  std::string asked;
  for (const RuleSource& source : sources) {
    if (source.may_grant) asked += (asked.empty() ? "" : ", ") + source.name;
  }
  std::string text = "denied: no rule allows it";
  if (!asked.empty()) text += " in " + asked;
  if (HasWildcardName(names) || names.user_name.contains('/') || names.client_id.contains('/')) {
    text += "; %u and %c grant nothing to a name with +, # or /";
  }
  return text;
}

}  // namespace

AccessDecision ExplainAccess(const Gate& gate, const Identity& identity, Action action,
                             std::string_view topic) {
  const bool allowed = gate.Authorize(identity, action, topic);
  if (!allowed) {
    const std::string why = FindDenialBeforeRules(gate, identity, action, topic);
    if (!why.empty()) return {false, {}, {}, "denied: " + why};
  }
  if (allowed && identity.provider == kBridgeProvider && identity.rules != nullptr) {
    return {true, {}, {}, "allowed: no access rules apply to a bridge without local_user"};
  }
  const Names names = ResolveTenant(gate.accounts(), identity.names());
  topic = FindLocalTopic(names, topic).value_or(topic);
  const std::vector<RuleSource> sources = ListRuleSources(gate, identity, action, topic);
  for (const RuleSource& source : sources) {
    const AccessRule* const rule = source.rules->Find(action, topic, names);
    if (rule == nullptr) continue;
    if (rule->access == Access::kDeny ? allowed : !allowed || !source.may_grant) continue;
    const std::string text = FormatRule(*rule);
    std::string detail = allowed ? "allowed" : "denied";
    detail.append(" by the rule '").append(text).append("' of ").append(source.name);
    return {allowed, source.name, text, std::move(detail)};
  }
  if (allowed) return {true, {}, {}, "allowed: no access rules apply"};
  std::string detail = DescribeMissingGrant(sources, names);
  if (IsTenantName(gate.accounts(), topic))
    detail += "; a global client needs a rule that names $tenant";
  return {false, {}, {}, std::move(detail)};
}

std::shared_ptr<const Identity> MakeIdentityFromNames(std::string_view user_name,
                                                      std::string_view client_id) {
  auto identity = std::make_shared<Identity>();
  identity->user_name = user_name;
  identity->client_id = client_id;
  identity->verified = !user_name.empty();
  return identity;
}

}  // namespace tern::auth
