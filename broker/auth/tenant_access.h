// What tenants mean for logins and access rules (broker/tenancy/README.md). Pure.
//
// Wherever `accounts` is a pointer, it may be null.
#pragma once

#include <optional>
#include <string_view>

#include "broker/auth/accounts.h"
#include "broker/tenancy/names.h"

namespace tern::auth {

// Whether a topic, filter or client ID lies under $tenant, and that prefix is reserved.
[[nodiscard]] inline bool IsTenantName(const Accounts* accounts, std::string_view text) noexcept {
  return accounts != nullptr && accounts->reserves_tenant_prefix && tenancy::HasPrefix(text);
}

// The levels of a topic or filter that count towards mqtt.max_topic_levels.
[[nodiscard]] std::size_t CountLocalLevels(const Accounts* accounts, std::string_view topic);

// Splits a qualified client ID into the tenant and the local ID. Other names are returned
// unchanged.
[[nodiscard]] Names ResolveTenant(const Accounts* accounts, const Names& names) noexcept;

// The following take names that ResolveTenant() has returned.

// Returns the run-time user with this name, unless it belongs to another tenant.
[[nodiscard]] const User* FindUser(const Accounts* accounts, const Names& names) noexcept;
[[nodiscard]] bool IsUserBanned(const Accounts& accounts, const Names& names);
// Returns a qualified topic or filter as access rules see it, or nothing if it lies outside the
// client's tenant.
[[nodiscard]] std::optional<std::string_view> FindLocalTopic(const Names& names,
                                                             std::string_view topic) noexcept;

// Why a tenant's clients may not be connected, as a static sentence; null if they may.
[[nodiscard]] const char* ExplainClosedTenant(const Accounts* accounts, std::string_view tenant);

// False for a topic under the reserved prefix whose tenant is unknown or being deleted, or which
// no client of that tenant could publish to. The client `client_id` may write its own state topic.
[[nodiscard]] bool IsWritableTenantTopic(const Accounts* accounts, std::string_view topic,
                                         std::string_view client_id = {});
inline constexpr const char* kUnwritableTenantTopic =
    "the topic's tenant does not exist, or none of its clients could publish to that topic";

// What has been verified about a client that logs in. An empty source names no tenant.
struct TenantSources {
  std::string_view listener = {};                    // may be tenancy::kGlobal
  std::optional<std::string_view> certificate = {};  // set if the listener asks for it
  std::string_view provider = {};
  bool is_required = false;
};

struct TenantChoice {
  std::string_view tenant = {};  // valid, but perhaps unknown; empty: global
  const char* why_refused = nullptr;
};

// `identity` is as its provider made it, but has its listener's files.
[[nodiscard]] TenantChoice ChooseTenant(const Accounts* accounts, const Identity& identity,
                                        const TenantSources& sources);

}  // namespace tern::auth
