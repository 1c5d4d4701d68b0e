// Parses the dynamic-security.json of Mosquitto's plugin, as written by 2.0 and 2.1. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace tern::auth::dynsec {

enum class AclType : std::uint8_t { kSend, kReceive, kSubscribe, kUnsubscribe };

struct Acl {
  AclType type = AclType::kSend;
  std::string topic;
  bool allow = false;
  bool literal = false;  // matches a subscription only by equality
};

struct Role {
  std::vector<Acl> acls;  // in the order in which the plugin checks them
  bool allows_wildcards = true;
};

// Existing roles, in the order in which the plugin checks them.
using RoleNames = std::vector<std::string>;

struct Client {
  std::string name;
  std::string password_hash;  // as in a password file; empty: none
  std::string client_id;      // empty: any
  bool disabled = false;
  RoleNames roles;  // its own, then those of its groups
};

struct File {
  std::set<AclType> allowed_by_default;
  std::map<std::string, Role> roles;
  std::vector<Client> clients;
  RoleNames anonymous_roles;
  std::set<std::string> dollar_roots;  // "$SYS", and other such first levels that ACLs name
  bool is_from_2_1 = false;            // it has keys that 2.0 does not write
  std::vector<std::string> warnings;   // with path, line and key
};

// Throws std::runtime_error with `path`, line and key.
[[nodiscard]] File ParseFile(const std::string& path, std::string_view json);

}  // namespace tern::auth::dynsec
