// Translates the ACLs of Mosquitto's dynamic security plugin into access rules. Pure.
//
// The plugin takes the first ACL that matches, and decides separately about sending, subscribing
// and receiving. Here a denial always wins and covers both directions. So a denial is kept only if
// it hides a later grant, and a client may read the topics that it may both receive and reach with
// some subscription.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "broker/auth/access_rule.h"
#include "broker/auth/dynsec_file.h"

namespace tern::auth::dynsec {

struct Translation {
  std::vector<AccessRule> rules;
  std::set<std::string> differences;  // what the rules cannot express, as sentences
};

// The rules of a client with these roles, including the default access. `has_acl_file`: an ACL file
// decides what no rule does, so all denials are kept.
[[nodiscard]] Translation TranslateRoles(const File& file, const RoleNames& roles,
                                         bool has_acl_file);

}  // namespace tern::auth::dynsec
