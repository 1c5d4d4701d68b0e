#include "broker/auth/dynsec_rules.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/auth/shared_groups.h"
#include "broker/mqtt/topic.h"

namespace tern::auth::dynsec {
namespace {

using Filters = std::vector<std::string>;

constexpr const char* kAllGroups = "$share/#";

bool HasPlaceholder(std::string_view text) {
  return text.find("%u") != text.npos || text.find("%c") != text.npos;
}

// Replaces each level that has a placeholder by '+'.
std::string Generalize(const std::string& filter) {
  std::string result;
  for (mqtt::LevelCursor level(filter); level.valid(); level.Next()) {
    result.append(HasPlaceholder(*level) ? "+" : *level).append("/");
  }
  result.pop_back();
  return result;
}

// The plugin substitutes only whole levels, and nothing in a literal ACL.
bool HasPlaceholderAsText(const Acl& acl) {
  for (mqtt::LevelCursor level(acl.topic); level.valid(); level.Next()) {
    if (HasPlaceholder(*level) && (acl.literal || (*level).size() > 2)) return true;
  }
  return false;
}

bool MayOverlap(const std::string& a, const std::string& b) {
  return a == b || Overlap(Generalize(a), Generalize(b));
}

bool MayOverlapAny(const Filters& filters, const std::string& filter) {
  return std::ranges::any_of(filters, [&](const auto& other) { return MayOverlap(other, filter); });
}

bool AnyCovers(const Filters& filters, const std::string& filter) {
  return std::ranges::any_of(filters, [&](const auto& other) { return Covers(other, filter); });
}

// Keeps only the filters that no other one covers.
void AddFilter(Filters& filters, const std::string& filter) {
  if (AnyCovers(filters, filter)) return;
  std::erase_if(filters, [&](const std::string& other) { return Covers(filter, other); });
  filters.push_back(filter);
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

// Returns the part of a filter with a leading wildcard that lies under the first level `root`.
std::string ReplaceRoot(const std::string& filter, const std::string& root) {
  return root + (filter == "#" ? "/#" : filter.substr(1));
}

// Returns the filter of the topics that the shared subscriptions under `filter` deliver.
std::optional<std::string> StripGroup(const std::string& filter) {
  if (filter == kAllGroups) return "#";
  const std::size_t slash = filter.find('/', filter.find('/') + 1);
  if (slash == filter.npos || slash + 1 == filter.size()) return std::nullopt;
  return filter.substr(slash + 1);
}

// What the ACLs of one type come to.
struct Decision {
  Filters allowed;
  Filters denied;                  // the denials that hide a part of a later grant
  std::vector<const Acl*> grants;  // the ACLs behind `allowed`
};

class Translator {
 public:
  Translator(const File& file, bool has_acl_file) : file_(file), has_acl_file_(has_acl_file) {}

  Translation Run(const RoleNames& roles) {
    CollectAcls(roles);
    const Decision send = Decide(AclType::kSend, false);
    const Decision receive = Decide(AclType::kReceive, false);
    const Decision subscribe = Decide(AclType::kSubscribe, false);
    const Decision join = Decide(AclType::kSubscribe, true);
    const Filters readable = ListReadable(subscribe.allowed, join.allowed, receive.allowed);
    AddRules(Access::kRead, readable);
    AddRules(Access::kWrite, send.allowed);
    AddDenials(send, receive, subscribe, readable);
    if (!readable.empty() || has_acl_file_) AddGroupRules(join);
    return std::move(result_);
  }

 private:
  void Note(std::string sentence) { result_.differences.insert(std::move(sentence)); }

  void NoteNarrowed(const std::string& denial) {
    Note("may get less access than in Mosquitto: the denial of \"" + denial +
         "\" overrides every grant, for both reading and writing");
  }

  void CollectAcls(const RoleNames& roles) {
    bool allows_wildcards = true;
    for (const std::string& name : roles) {
      const Role& role = file_.roles.at(name);
      allows_wildcards = allows_wildcards && role.allows_wildcards;
      for (const Acl& acl : role.acls) {
        if (allows_wildcards || !acl.literal || !mqtt::HasWildcard(acl.topic)) AddAcl(acl);
      }
    }
    if (!allows_wildcards) {
      Note(
          "allowwildcardsubs is not enforced: wildcards are accepted, and deliver only the topics "
          "that the client could subscribe to one by one");
    }
    for (const AclType type : file_.allowed_by_default) AddWithDollarTopics({type, "#", true});
  }

  void AddAcl(Acl acl) {
    if (acl.type == AclType::kUnsubscribe) return;
    // No subscription equals a literal with a wildcard in place of the group.
    if (acl.literal && !mqtt::ValidTopicFilter(acl.topic)) return;
    if (HasPlaceholderAsText(acl)) {
      Note("may get less access than in Mosquitto, where %u and %c in \"" + acl.topic +
           "\" are plain text");
      if (acl.allow) return;
      acl = {acl.type, Generalize(acl.topic)};
    } else if (HasPlaceholder(acl.topic) && !file_.is_from_2_1) {
      Note("%u and %c are placeholders, as in Mosquitto 2.1; in 2.0 they were plain text");
    }
    if (acl.allow && IsGroupFilter(acl.topic)) named_groups_.push_back(acl.topic);
    // In 2.0, the leading wildcard of a subscribePattern also matches a level that begins with '$'.
    if (acl.type == AclType::kSubscribe && !acl.literal && !file_.is_from_2_1 &&
        (acl.topic.starts_with('#') || acl.topic.starts_with('+'))) {
      return AddWithDollarTopics(acl);
    }
    acls_.push_back(std::move(acl));
  }

  void AddWithDollarTopics(const Acl& acl) {
    acls_.push_back(acl);
    acls_.push_back({acl.type, ReplaceRoot(acl.topic, "$share"), acl.allow});
    if (!IsGroupFilter(acls_.back().topic)) acls_.pop_back();
    for (const std::string& root : file_.dollar_roots) {
      acls_.push_back({acl.type, ReplaceRoot(acl.topic, root), acl.allow});
    }
  }

  // `of_groups` selects the ACLs for shared subscriptions, or the others.
  Decision Decide(AclType type, bool of_groups) {
    Decision decision;
    std::vector<const Acl*> denials;
    std::set<const Acl*> inexact;  // as a rule, it would deny more than in the plugin
    const auto keep = [&](const Acl* denial) {
      AddFilter(decision.denied, denial->topic);
      if (inexact.contains(denial)) NoteNarrowed(denial->topic);
    };
    for (const Acl& acl : acls_) {
      if (acl.type != type || IsGroupFilter(acl.topic) != of_groups) continue;
      if (!acl.allow) {
        // A literal grant admits none of the narrower filters that it covers.
        if (type != AclType::kSubscribe && AnyCovers(decision.allowed, acl.topic)) continue;
        denials.push_back(&acl);
        if (acl.literal || MayOverlapAny(decision.allowed, acl.topic)) inexact.insert(&acl);
        continue;
      }
      if (std::ranges::any_of(denials, [&](const Acl* denial) { return Blocks(*denial, acl); })) {
        continue;
      }
      for (const Acl* denial : denials) {
        if (Hides(*denial, acl.topic)) keep(denial);
      }
      AddFilter(decision.allowed, acl.topic);
      decision.grants.push_back(&acl);
    }
    for (const Acl* denial : denials) {
      if (has_acl_file_ && Hides(*denial, denial->topic)) keep(denial);
    }
    return decision;
  }

  // Whether the plugin never reaches the grant.
  static bool Blocks(const Acl& denial, const Acl& grant) {
    if (!denial.literal) return Covers(denial.topic, grant.topic);
    return denial.topic == grant.topic && (grant.literal || !mqtt::HasWildcard(grant.topic));
  }

  // Whether the denial must become a rule.
  bool Hides(const Acl& denial, const std::string& grant) {
    if (!denial.literal) return MayOverlap(denial.topic, grant);
    if (!Covers(Generalize(grant), denial.topic)) return false;
    if (!mqtt::HasWildcard(denial.topic) || IsGroupFilter(denial.topic)) return true;
    Note("the literal denial of \"" + denial.topic +
         "\" is not enforced: the filter is accepted, and delivers only the topics that the client "
         "could subscribe to with other filters");
    return false;
  }

  Filters ListReadable(Filters subscribable, const Filters& joinable, const Filters& receivable) {
    for (const std::string& group : named_groups_) {
      const std::optional<std::string> topics = StripGroup(group);
      if (!topics || !AnyCovers(joinable, group) || AnyCovers(subscribable, *topics) ||
          !MayOverlapAny(receivable, *topics)) {
        continue;
      }
      Note("the grant of \"" + group + "\" also allows subscribing to \"" + *topics +
           "\" outside of a group");
      AddFilter(subscribable, *topics);
    }
    Filters readable;
    for (const std::string& a : subscribable) {
      for (const std::string& b : receivable) {
        if (Overlap(a, b)) AddFilter(readable, Intersect(a, b));
        if (Overlap(a, b) || !MayOverlap(a, b)) continue;
        Note(std::string(
                 "may get less access than in Mosquitto: no rule stands for the topics in \"")
                 .append(a)
                 .append("\" that are also in \"")
                 .append(b)
                 .append("\""));
      }
    }
    return readable;
  }

  void AddDenials(const Decision& send, const Decision& receive, const Decision& subscribe,
                  const Filters& readable) {
    Filters unreadable;
    for (const Decision* decision : {&receive, &subscribe}) {
      for (const std::string& filter : decision->denied) {
        if (has_acl_file_ || MayOverlapAny(readable, filter)) AddFilter(unreadable, filter);
      }
    }
    Filters denied = unreadable;
    for (const std::string& filter : send.denied) {
      if (MayOverlapAny(readable, filter) && !AnyCovers(unreadable, filter)) NoteNarrowed(filter);
      AddFilter(denied, filter);
    }
    for (const std::string& filter : unreadable) {
      // The plugin delivers the topics of a denied subscription through a wider one.
      if (!AnyCovers(receive.denied, filter) ||
          (MayOverlapAny(send.allowed, filter) && !AnyCovers(send.denied, filter))) {
        NoteNarrowed(filter);
      }
    }
    AddRules(Access::kDeny, denied);
  }

  // See MayJoinGroup().
  void AddGroupRules(const Decision& join) {
    if (join.allowed.empty()) return AddRules(Access::kDeny, {kAllGroups});
    if (!AnyCovers(join.allowed, kAllGroups)) AddRules(Access::kRead, join.allowed);
    Filters denied = join.denied;
    for (const Acl* grant : join.grants) {
      if (grant->literal && mqtt::HasWildcard(grant->topic)) {
        DenyNarrowerFilters(grant->topic, join.grants, denied);
      }
    }
    AddRules(Access::kDeny, denied);
  }

  // A literal grant admits one filter, but its rule admits all that it covers. Rules can deny those
  // others only if the one wildcard is a final '#', and no other grant needs them.
  void DenyNarrowerFilters(const std::string& filter, const std::vector<const Acl*>& grants,
                           Filters& denied) {
    const std::string parent = filter.substr(0, filter.rfind('/'));
    bool can_deny = filter.ends_with('#') && !mqtt::HasWildcard(parent);
    for (const Acl* other : grants) {
      if (!other->literal && Covers(other->topic, filter)) return;
      if (other->topic != filter && MayOverlap(other->topic, filter)) can_deny = false;
    }
    if (!can_deny) {
      return Note("the literal grant of \"" + filter +
                  "\" also allows joining that group with narrower filters");
    }
    AddFilter(denied, parent + "/+/#");
    if (mqtt::ValidTopicFilter(parent)) AddFilter(denied, parent);
  }

  void AddRules(Access access, const Filters& filters) {
    for (const std::string& filter : filters) {
      result_.rules.push_back({access, filter, HasPlaceholder(filter)});
    }
  }

  const File& file_;
  const bool has_acl_file_;
  std::vector<Acl> acls_;  // in the plugin's order, with the defaults at the end
  Filters named_groups_;   // the grants that begin with "$share/" in the file
  Translation result_;
};

}  // namespace

Translation TranslateRoles(const File& file, const RoleNames& roles, bool has_acl_file) {
  return Translator(file, has_acl_file).Run(roles);
}

}  // namespace tern::auth::dynsec
