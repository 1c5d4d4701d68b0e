// The users, roles and bans that are managed at run time, and what they decide about a client.
//
// An Accounts object is immutable once published (account_source.h); broker/accounts changes and
// replicates it. Any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/access_rule.h"
#include "broker/auth/identity.h"
#include "broker/auth/sorted_table.h"
#include "broker/net/address.h"
#include "broker/tenancy/tenant.h"

namespace tern::auth {

// Identity::provider of a client that logged in with a run-time user's password.
inline constexpr std::string_view kAccountProvider = "users";

struct User {
  std::string name;
  std::string password_hash;  // as in a password file; empty: other providers authenticate the user
  std::string client_id;      // the only one that the user may connect with; empty: any
  std::vector<std::string> roles;
  RuleList rules;
  std::uint64_t password_mark = 0;  // Mark() of the hash
  bool disabled = false;
  // Rules and roles apply. It outlasts them, so that removing the last one does not grant all.
  bool restricted = false;
  std::string tenant = {};  // empty: global
};

struct Role {
  std::string name;
  RuleList rules;
  std::uint32_t users = 0;  // that have this role
};

// A qualified client identifier that users are bound to.
struct BoundClientId {
  std::string name;
  std::uint32_t users = 0;
};

enum class BanKind : std::uint8_t { kClient = 1, kUser = 2, kNetwork = 3 };

struct Ban {
  std::string name;  // MakeBanKey()
  BanKind kind = BanKind::kClient;
  std::string value;
  std::string reason;
  std::uint64_t created_s = 0;  // Unix time
  std::uint64_t expires_s = 0;  // Unix time; 0: never

  [[nodiscard]] bool IsExpired(std::uint64_t now_s) const noexcept {
    return expires_s != 0 && expires_s <= now_s;
  }
};

// Reasons of the bans that replace deleted users (broker/accounts/deletion.h) start with this.
inline constexpr std::string_view kDeletionBanPrefix = "deleted while ";

struct Accounts {
  std::uint64_t revision = 0;  // number of changes so far
  SortedTable<User> users;
  SortedTable<Role> roles;
  SortedTable<Ban> bans;
  SortedTable<tenancy::Tenant> tenants;
  bool reserves_tenant_prefix = false;  // since the first tenant, also after the last is deleted
  // Derived from the rows:
  SortedTable<BoundClientId> bound_client_ids;
  std::uint64_t bytes = 0;
  std::uint32_t restricted_users = 0;
  std::array<std::uint32_t, 129> network_bans{};  // by prefix length, of the IPv4-mapped form
};

// Returns the same key for all spellings of a network, and nothing if `value` is not a network.
[[nodiscard]] std::optional<std::string> MakeBanKey(BanKind kind, std::string_view value);
// Returns the index into Accounts::network_bans.
[[nodiscard]] std::size_t GetPrefixLength(const Ban& network_ban) noexcept;

// The wall clock, by which bans expire.
[[nodiscard]] std::uint64_t GetUnixSeconds() noexcept;

// Why a client may not connect or stay connected. Both texts are static.
struct Denial {
  mqtt::Reason reason;
  const char* why;
  const char* rule;
};

// Checks bans, the tenant, and whether the user is disabled or bound to another client ID.
// `names.user_name` must be verified or empty.
[[nodiscard]] std::optional<Denial> FindDenial(const Accounts& accounts, const Names& names,
                                               const net::PeerAddress& peer);

// Checks whether the client identifier is bound to other users. After authentication only.
[[nodiscard]] std::optional<Denial> FindBindingDenial(const Accounts& accounts, const Names& names);

// Returns the ban of this user name, or null if there is none or it has expired.
[[nodiscard]] const Ban* FindUserBan(const Accounts& accounts, std::string_view user_name);

// Whether there is no such user, and a ban has taken its place.
[[nodiscard]] bool HasDeletionBan(const Accounts& accounts, std::string_view user_name);

// Returns whether the identity's login is still valid, or nothing if its provider decides that.
[[nodiscard]] std::optional<bool> CheckLogin(const Accounts& accounts, const Identity& identity);

// Returns the user if its rules and roles apply, else null. `accounts` may be null.
[[nodiscard]] const User* FindRestrictedUser(const Accounts* accounts, const Names& names) noexcept;

// Asks the rules of the user and of all its roles. Any denial wins.
[[nodiscard]] Opinion AskUserRules(const Accounts& accounts, const User& user, Action action,
                                   std::string_view topic, const Names& names);

}  // namespace tern::auth
