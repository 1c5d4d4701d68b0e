// Converts the configuration of Mosquitto's dynamic security plugin.
//
// The plugin takes the first ACL that matches, and decides separately about sending, subscribing
// and receiving. Here a denial always wins and covers both directions, and "read" means subscribing
// and receiving. So a denial is kept only if it hides a later grant, and a client may read what it
// may both subscribe to and receive.
#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "broker/mqtt/topic.h"
#include "tools/ternctl/account_import.h"

namespace tern::ctl {
namespace dynsec {
namespace {

using Document = nlohmann::json;
using Filters = std::vector<std::string>;

enum class AclType { kSend, kReceive, kSubscribe };

struct Acl {
  AclType type = AclType::kSend;
  std::string topic;
  bool allow = false;
  bool literal = false;  // matches a subscription only by equality
  double priority = 0;
};
using Acls = std::vector<Acl>;  // in the order in which the plugin checks them

struct Defaults {
  bool send = false;
  bool receive = false;
  bool subscribe = false;
};

struct Decision {
  Filters allowed;
  Filters denied;
  bool narrowed = false;
};

// Role or group names, with negated priorities, so that sorting gives the plugin's order.
using Ranking = std::vector<std::pair<double, std::string>>;

// Replaces each level that has a placeholder by '+'.
std::string Generalize(const std::string& filter) {
  std::string result;
  for (mqtt::LevelCursor level(filter); level.valid(); level.Next()) {
    const bool varies = accounts::MakeRule(auth::Access::kRead, std::string(*level)).pattern;
    result.append(varies ? "+" : *level).append("/");
  }
  result.pop_back();
  return result;
}

bool MayOverlap(const std::string& a, const std::string& b) {
  return auth::Overlap(Generalize(a), Generalize(b));
}

bool MayOverlapAny(const std::string& filter, const Filters& others) {
  return std::ranges::any_of(others, [&](const auto& other) { return MayOverlap(filter, other); });
}

// Returns the filter of the topics that both match. They must overlap.
std::string Intersect(const std::string& a, const std::string& b) {
  std::string result;
  mqtt::LevelCursor x(a);
  mqtt::LevelCursor y(b);
  while (x.valid() && y.valid()) {
    const bool rest_x = *x == "#";
    const bool rest_y = *y == "#";
    result.append(rest_x || (*x == "+" && !rest_y) ? *y : *x).append("/");
    if (!rest_x || rest_y) x.Next();
    if (!rest_y || rest_x) y.Next();
  }
  result.pop_back();
  return result;
}

bool Hides(const Acl& denial, const std::string& grant) {
  if (denial.literal && Generalize(denial.topic) == denial.topic) {
    return auth::Covers(Generalize(grant), denial.topic);
  }
  return MayOverlap(denial.topic, grant);
}

Decision Decide(const Acls& acls, AclType type, bool allowed_by_default) {
  Decision decision;
  std::vector<const Acl*> denials;
  std::vector<bool> overridden;  // per denial: an earlier grant overlaps it
  const auto keep_denial = [&](std::size_t i) {
    decision.denied.push_back(denials[i]->topic);
    decision.narrowed |= overridden[i] || type == AclType::kSubscribe;
  };
  const auto grant = [&](const std::string& topic) {
    const auto covers = [&](const Acl* denial) {
      return denial->literal ? false : auth::Covers(denial->topic, topic);
    };
    if (std::ranges::any_of(denials, covers)) return;
    for (std::size_t i = 0; i < denials.size(); ++i) {
      if (Hides(*denials[i], topic)) keep_denial(i);
    }
    decision.allowed.push_back(topic);
  };
  for (const Acl& acl : acls) {
    if (acl.type != type) continue;
    if (acl.allow) {
      grant(acl.topic);
    } else {
      denials.push_back(&acl);
      overridden.push_back(MayOverlapAny(acl.topic, decision.allowed));
    }
  }
  if (allowed_by_default) grant("#");
  return decision;
}

// The default for receiving also covers the topics that begin with '$', which "#" does not.
Acls AddReceiveDefault(Acls acls, const Filters& subscriptions) {
  for (const std::string& filter : subscriptions) acls.push_back({AclType::kReceive, filter, true});
  return acls;
}

// Returns whether the rules grant less than the ACLs.
bool ConvertAcls(const Acls& acls, const Defaults& defaults, std::vector<auth::AccessRule>& rules) {
  const Decision send = Decide(acls, AclType::kSend, defaults.send);
  const Decision subscribe = Decide(acls, AclType::kSubscribe, defaults.subscribe);
  const Decision receive =
      Decide(defaults.receive ? AddReceiveDefault(acls, subscribe.allowed) : acls,
             AclType::kReceive, false);
  Filters readable;
  for (const std::string& a : subscribe.allowed) {
    for (const std::string& b : receive.allowed) {
      if (auth::Overlap(a, b)) readable.push_back(Intersect(a, b));
    }
  }
  const auto add = [&rules](auth::Access access, const std::string& filter) {
    const auto covers = [&](const auth::AccessRule& rule) {
      return rule.access == access && rule.filter == filter;
    };
    if (std::ranges::none_of(rules, covers)) rules.push_back(accounts::MakeRule(access, filter));
  };
  for (const std::string& filter : readable) add(auth::Access::kRead, filter);
  for (const std::string& filter : send.allowed) add(auth::Access::kWrite, filter);
  Filters unreadable = subscribe.denied;
  unreadable.insert(unreadable.end(), receive.denied.begin(), receive.denied.end());
  bool narrowed = send.narrowed || subscribe.narrowed || receive.narrowed;
  const auto deny = [&](const Filters& denied, const Filters& other_allowed,
                        const Filters& other_denied) {
    for (const std::string& filter : denied) {
      add(auth::Access::kDeny, filter);
      narrowed |=
          MayOverlapAny(filter, other_allowed) && std::ranges::count(other_denied, filter) == 0;
    }
  };
  deny(send.denied, readable, unreadable);
  deny(unreadable, send.allowed, send.denied);
  return narrowed;
}

// Returns an empty array if the member is absent.
const Document& GetArray(const Document& object, const char* key) {
  static const Document kEmpty = Document::array();
  if (!object.contains(key)) return kEmpty;
  if (!object[key].is_array()) throw std::runtime_error(std::string(key) + " must be an array");
  return object[key];
}

std::string GetText(const Document& object, const char* key) {
  return object.at(key).get<std::string>();
}

std::vector<std::string> SortByRank(Ranking ranking) {
  std::ranges::sort(ranking);
  std::vector<std::string> names;
  for (auto& [rank, name] : ranking) names.push_back(std::move(name));
  return names;
}

std::vector<std::string> ReadRoleNames(const Document& owner) {
  Ranking ranking;
  for (const Document& role : GetArray(owner, "roles")) {
    ranking.emplace_back(-role.value("priority", -1.0), GetText(role, "rolename"));
  }
  return SortByRank(std::move(ranking));
}

[[noreturn]] void RefuseFeature(const std::string& feature) {
  throw std::runtime_error(feature + " cannot be enforced here; nothing was imported. To accept " +
                           "the wider access, remove it from a copy of the file");
}

class Converter {
 public:
  ImportPlan Convert(const Document& document) {
    if (!document.contains("clients")) throw std::runtime_error("\"clients\" is missing");
    if (!document.value("anonymousGroup", "").empty()) {
      RefuseFeature("anonymousGroup (rules for anonymous clients belong into auth.acl_file)");
    }
    const Document defaults = document.value("defaultACLAccess", Document::object());
    if (!defaults.value("unsubscribe", true)) RefuseFeature("denying unsubscribe by default");
    defaults_ = {defaults.value("publishClientSend", false),
                 defaults.value("publishClientReceive", false), defaults.value("subscribe", false)};
    for (const Document& role : GetArray(document, "roles")) AddRole(role);
    for (const Document& group : GetArray(document, "groups")) AddGroup(group);
    for (const Document& client : GetArray(document, "clients")) AddClient(client);
    return std::move(plan_);
  }

 private:
  static Acls ReadAcls(const Document& role, const std::string& name) {
    Acls acls;
    for (const Document& entry : GetArray(role, "acls")) {
      const std::string type = GetText(entry, "acltype");
      Acl acl{AclType::kSubscribe, GetText(entry, "topic"), entry.value("allow", false),
              type == "subscribeLiteral", entry.value("priority", 0.0)};
      if (acl.topic.starts_with("$CONTROL")) continue;  // the plugin's own API
      if (type == "unsubscribeLiteral" || type == "unsubscribePattern") {
        if (!acl.allow) RefuseFeature(("role " + name).append(": denying ").append(type));
        continue;
      }
      if (type == "publishClientSend") {
        acl.type = AclType::kSend;
      } else if (type == "publishClientReceive") {
        acl.type = AclType::kReceive;
      } else if (!acl.literal && type != "subscribePattern") {
        RefuseFeature(std::string("role ").append(name).append(": the ACL type ").append(type));
      }
      if (mqtt::TopicFilterRule(acl.topic) != nullptr) {
        throw std::runtime_error("role " + name + ": invalid topic filter " + acl.topic);
      }
      acls.push_back(std::move(acl));
    }
    // The order of equal priorities is unspecified, so denials go first.
    std::ranges::stable_sort(acls, {}, [](const Acl& acl) {
      return std::tuple(!acl.literal, -acl.priority, acl.allow);
    });
    return acls;
  }

  void AddRole(const Document& role) {
    accounts::RoleEdit edit{.name = GetText(role, "rolename")};
    if (!role.value("allowwildcardsubs", true)) {
      RefuseFeature("role " + edit.name + ": allowwildcardsubs");
    }
    const auto [stored, is_new] = roles_.emplace(edit.name, ReadAcls(role, edit.name));
    if (!is_new) throw std::runtime_error("duplicate role " + edit.name);
    if (ConvertAcls(stored->second, defaults_, edit.rules.add)) WarnNarrowed("role " + edit.name);
    plan_.roles.push_back(std::move(edit));
  }

  void AddGroup(const Document& group) {
    const std::string name = GetText(group, "groupname");
    group_roles_[name] = ReadRoleNames(group);
    for (const Document& member : GetArray(group, "clients")) {
      memberships_[GetText(member, "username")].emplace_back(-member.value("priority", -1.0), name);
    }
  }

  static std::string ReadHash(const Document& client) {
    if (client.contains("encoded_password")) return GetText(client, "encoded_password");
    if (!client.contains("password")) return {};
    return "$7$" + std::to_string(client.at("iterations").get<std::int64_t>()) + "$" +
           GetText(client, "salt") + "$" + GetText(client, "password");
  }

  // The client's own roles, then those of its groups.
  std::vector<std::string> CollectRoles(const Document& client, const std::string& name) {
    std::vector<std::string> names;
    const auto add = [&](const std::vector<std::string>& more) {
      for (const std::string& role : more) {
        if (roles_.contains(role) && std::ranges::count(names, role) == 0) names.push_back(role);
      }
    };
    add(ReadRoleNames(client));
    for (const std::string& group : SortByRank(memberships_[name])) add(group_roles_[group]);
    return names;
  }

  void AddClient(const Document& client) {
    accounts::UserEdit user{.name = GetText(client, "username"),
                            .password_hash = ReadHash(client),
                            .client_id = client.value("clientid", ""),
                            .disabled = client.value("disabled", false),
                            .restricted = true};
    std::vector<std::string> roles = CollectRoles(client, user.name);
    Acls acls;
    for (const std::string& role : roles) {
      acls.insert(acls.end(), roles_[role].begin(), roles_[role].end());
    }
    const bool independent = defaults_.receive && std::ranges::all_of(acls, &Acl::allow);
    if (roles.size() == 1 || (roles.size() > 1 && independent)) {
      user.add_roles = std::move(roles);
    } else {
      if (ConvertAcls(acls, defaults_, user.rules.add)) WarnNarrowed("user " + user.name);
      if (!roles.empty()) {
        plan_.warnings.push_back("user " + user.name +
                                 ": its roles depend on each other, so it gets their combined "
                                 "rules instead of the roles");
      }
    }
    plan_.users.push_back(std::move(user));
  }

  void WarnNarrowed(const std::string& subject) {
    plan_.warnings.push_back(
        subject +
        " may get less access than in Mosquitto: a denial here overrides every "
        "grant, for both reading and writing");
  }

  ImportPlan plan_;
  Defaults defaults_;
  std::map<std::string, Acls> roles_;
  std::map<std::string, std::vector<std::string>> group_roles_;
  std::map<std::string, Ranking> memberships_;  // by user name
};

// Limits the depth, because copying a document recurses.
Document Parse(std::string_view json) {
  constexpr int kDepthMax = 16;
  Document document = Document::parse(
      json,
      [](int depth, Document::parse_event_t, const Document&) {
        if (depth > kDepthMax) throw std::runtime_error("the JSON is nested too deeply");
        return true;
      },
      false);
  if (!document.is_object()) throw std::runtime_error("the file is not a JSON object");
  return document;
}

}  // namespace
}  // namespace dynsec

ImportPlan ConvertDynamicSecurity(std::string_view json) {
  try {
    return dynsec::Converter().Convert(dynsec::Parse(json));
  } catch (const nlohmann::json::exception& error) {
    throw std::runtime_error(std::string("not a dynamic security file: ") + error.what());
  }
}

}  // namespace tern::ctl
