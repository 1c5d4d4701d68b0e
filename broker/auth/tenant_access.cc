#include "broker/auth/tenant_access.h"

#include "broker/auth/state_topic.h"
#include "broker/mqtt/reserved_topics.h"
#include "broker/mqtt/topic.h"
#include "broker/streams/subscription.h"

namespace tern::auth {
namespace {

// Whether the user name means the same on all listeners. What vouches for both the name and the
// tenant has user names of its own.
bool HasClusterWideName(const Identity& identity, const TenantSources& sources) {
  const bool has_own_file = identity.provider == "password_file" &&
                            identity.files.passwords != kCommonFile &&
                            tenancy::IsValidName(sources.listener);
  return identity.verified && !has_own_file && sources.provider.empty() &&
         !(sources.certificate && identity.provider == "certificate");
}

}  // namespace

std::size_t CountLocalLevels(const Accounts* accounts, std::string_view topic) {
  const std::size_t levels = mqtt::LevelCount(topic);
  return levels > 2 && IsTenantName(accounts, topic) ? levels - 2 : levels;
}

Names ResolveTenant(const Accounts* accounts, const Names& names) noexcept {
  if (!names.tenant.empty() || !IsTenantName(accounts, names.client_id)) return names;
  const auto split = tenancy::SplitName(names.client_id);
  return {names.user_name, split.local, split.tenant};
}

const User* FindUser(const Accounts* accounts, const Names& names) noexcept {
  if (accounts == nullptr || names.user_name.empty()) return nullptr;
  const User* const user = accounts->users.Find(names.user_name);
  return user != nullptr && user->tenant == names.tenant ? user : nullptr;
}

bool IsUserBanned(const Accounts& accounts, const Names& names) {
  if (accounts.bans.empty()) return false;
  return FindUserBan(accounts, tenancy::QualifyName(names.tenant, names.user_name)) != nullptr ||
         (FindUser(&accounts, names) != nullptr &&
          FindUserBan(accounts, names.user_name) != nullptr);
}

std::optional<std::string_view> FindLocalTopic(const Names& names,
                                               std::string_view topic) noexcept {
  if (names.tenant.empty()) return topic;
  const auto split = tenancy::SplitTopic(topic);
  if (split.tenant != names.tenant || tenancy::HasPrefix(split.local)) return std::nullopt;
  return split.local;
}

const char* ExplainClosedTenant(const Accounts* accounts, std::string_view tenant) {
  if (tenant.empty()) return nullptr;
  const tenancy::Tenant* const row = accounts != nullptr ? accounts->tenants.Find(tenant) : nullptr;
  if (row == nullptr) return "the tenant does not exist";
  if (row->state == tenancy::State::kEnabled) return nullptr;
  return row->state == tenancy::State::kDisabled ? "the tenant is disabled"
                                                 : "the tenant is being deleted";
}

bool IsWritableTenantTopic(const Accounts* accounts, std::string_view topic,
                           std::string_view client_id) {
  if (!IsTenantName(accounts, topic)) return true;
  const auto [tenant, local] = tenancy::SplitTopic(topic);
  const tenancy::Tenant* const row = accounts->tenants.Find(tenant);
  if (row == nullptr || row->state == tenancy::State::kDeleting) return false;
  if (mqtt::IsReservedTopic(local)) {
    const auto client = tenancy::SplitName(client_id);
    return client.tenant == tenant && IsOwnStateTopic(local, client.local);
  }
  return !tenancy::HasPrefix(local) && !streams::IsReservedTopic(local);
}

TenantChoice ChooseTenant(const Accounts* accounts, const Identity& identity,
                          const TenantSources& sources) {
  if (sources.certificate && !tenancy::IsValidName(*sources.certificate)) {
    return {{}, "the client certificate does not name exactly one valid tenant"};
  }
  if (!sources.provider.empty() && !tenancy::IsValidName(sources.provider)) {
    return {{}, "the login names an invalid tenant"};
  }
  std::string_view tenant = sources.listener;
  const auto agrees = [&tenant](std::string_view other) {
    if (tenant.empty()) tenant = other;
    return other.empty() || other == tenant;
  };
  if (!agrees(sources.certificate.value_or("")) || !agrees(sources.provider)) {
    return {{}, "the listener, the certificate and the login disagree about the tenant"};
  }
  if (accounts != nullptr && HasClusterWideName(identity, sources)) {
    const User* const user = accounts->users.Find(identity.user_name);
    if (user != nullptr && !agrees(user->tenant.empty() ? tenancy::kGlobal : user->tenant)) {
      return {{}, "the user does not belong to the tenant of the listener or the certificate"};
    }
    // The ban may stand for a deleted user, whom only its row kept out of this tenant.
    if (user == nullptr && tenancy::IsValidName(tenant) &&
        FindUserBan(*accounts, identity.user_name) != nullptr) {
      return {{}, "the user is banned"};
    }
  }
  if (!tenant.empty() && tenant != tenancy::kGlobal) return {tenant};
  if (!sources.is_required || sources.listener == tenancy::kGlobal) return {};
  return {{}, "the client has no tenant, and tenancy.required is set"};
}

}  // namespace tern::auth
