// Changes to the accounts, and the deterministic function that applies them (FORMAT.md).
// Stateless, any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/auth/accounts.h"

namespace tern::accounts {

// Applying enforces these, so they are part of the format.
inline constexpr std::size_t kUsersMax = 100'000;
inline constexpr std::size_t kRolesMax = 10'000;
inline constexpr std::size_t kBansMax = 10'000;
inline constexpr std::size_t kRulesMax = 256;  // of one user or role
inline constexpr std::size_t kRolesPerUserMax = 32;
inline constexpr std::uint64_t kBytesMax = std::uint64_t{64} << 20U;  // of Accounts::bytes

// Values are part of the format.
enum class Mode : std::uint8_t {
  kCreate = 1,  // fails if the row exists
  kUpdate = 2,  // fails if it does not
  kPut = 3,     // creates or updates
  kEnsure = 4,  // creates; fails if the row exists and the edit would change it
  kDelete = 5,  // fails if it does not exist
};

struct RuleEdit {
  bool clear = false;
  std::vector<auth::AccessRule> remove = {};
  std::vector<auth::AccessRule> add = {};
};

// Absent fields keep their values. `rules.clear` also removes all roles.
struct UserEdit {
  Mode mode = Mode::kCreate;
  std::string name = {};
  std::optional<std::string> password_hash = {};
  std::optional<std::string> client_id = {};
  std::optional<bool> disabled = {};
  std::optional<bool> restricted = {};  // adding a rule or role sets it
  RuleEdit rules = {};
  std::vector<std::string> remove_roles = {};
  std::vector<std::string> add_roles = {};
  // Must be that of an existing user, but may be empty with kUpdate and kDelete.
  std::string tenant = {};
};

struct RoleEdit {
  Mode mode = Mode::kCreate;
  std::string name = {};
  RuleEdit rules = {};
};

// Every mode but kDelete adds or replaces the ban.
struct BanEdit {
  Mode mode = Mode::kPut;
  auth::BanKind kind = auth::BanKind::kClient;
  std::string value = {};
  std::string reason = {};
  std::uint64_t created_s = 0;
  std::uint64_t expires_s = 0;
};

struct QuotaField {
  const char* name;  // in the configuration and the API
  std::uint64_t tenancy::Quotas::*member;
  std::uint64_t max;
};
// Their order is part of the format.
inline constexpr std::array<QuotaField, 6> kQuotaFields = {{
    {"max_connections", &tenancy::Quotas::max_connections, 1'000'000'000},
    {"max_sessions", &tenancy::Quotas::max_sessions, 1'000'000'000},
    {"max_subscriptions", &tenancy::Quotas::max_subscriptions, 1'000'000'000},
    {"publish_rate", &tenancy::Quotas::publish_rate, 1'000'000'000},
    {"publish_bytes_rate", &tenancy::Quotas::publish_bytes_rate, std::uint64_t{1} << 40U},
    {"max_stored_bytes", &tenancy::Quotas::max_stored_bytes, std::uint64_t{1} << 50U},
}};
using QuotaEdit = std::array<std::optional<std::uint64_t>, kQuotaFields.size()>;

// Absent fields keep their values. kEnsure leaves an existing tenant as it is. kDelete ends a
// deletion, which the state kDeleting begins.
struct TenantEdit {
  Mode mode = Mode::kCreate;
  std::string name = {};
  QuotaEdit quotas = {};
  std::optional<tenancy::State> state = {};
  std::optional<bool> is_from_file = {};
  std::uint64_t id = 0;  // 0: any, or a new one
};

using Edit = std::variant<UserEdit, RoleEdit, BanEdit, TenantEdit>;

// Applied in order, all edits or none.
struct Change {
  std::uint64_t now_s = 0;  // the proposer's Unix time; bans that expired by then are removed
  std::vector<Edit> edits;
  bool loads_rows = false;  // not encoded; the rows of users precede those of their tenants
};

struct Result {
  enum class Code : std::uint8_t {
    kOk,
    kNotFound,
    kConflict,
    kNotProposed,  // this node is not the leader, or its queue is full
    kUnknown,      // leadership was lost before the commit
  };
  Code code = Code::kOk;
  std::string message = {};
  std::uint64_t revision = 0;  // with kOk
};

// The first byte of a row's key; the rest is the row's name. Roles sort before their users.
enum class RowKind : char { kRevision = 1, kRole = 2, kUser = 3, kBan = 4, kTenant = 5 };

[[nodiscard]] QuotaEdit MakeQuotaEdit(const tenancy::Quotas& quotas);

// Returns a rule whose %u, %c and %t, if it has any, are placeholders.
[[nodiscard]] auth::AccessRule MakeRule(auth::Access access, std::string filter);

// Adds the keys of the rows that it changes to `changed_keys`. After a failure `accounts` and
// `changed_keys` must be discarded, so callers pass a copy.
[[nodiscard]] Result ApplyChange(const Change& change, auth::Accounts& accounts,
                                 std::vector<std::string>& changed_keys);

}  // namespace tern::accounts
