#include "broker/auth/accounts.h"

#include <chrono>

#include "broker/auth/tenant_access.h"
#include "broker/net/network.h"

namespace tern::auth {
namespace {

constexpr const char* kBansRule = "bans";
constexpr const char* kUsersRule = "users";

std::string MakeNameKey(BanKind kind, std::string_view name) {
  return std::string(1, static_cast<char>(kind)).append(name);
}

std::string MakeNetworkKey(const std::array<std::uint8_t, 16>& address, std::size_t prefix_length) {
  std::string key(1, static_cast<char>(BanKind::kNetwork));
  for (std::size_t bit = 0; bit < 128; bit += 8) {
    const std::size_t kept = std::min<std::size_t>(prefix_length - std::min(prefix_length, bit), 8);
    key.push_back(static_cast<char>(address[bit / 8] & (0xff00U >> kept)));
  }
  key.push_back(static_cast<char>(prefix_length));
  return key;
}

bool IsBanned(const Accounts& accounts, const std::string& key) {
  const Ban* const ban = accounts.bans.Find(key);
  return ban != nullptr && !ban->IsExpired(GetUnixSeconds());
}

const char* FindBan(const Accounts& accounts, const Names& names, const net::PeerAddress& peer) {
  if (accounts.bans.empty()) return nullptr;
  if (IsBanned(accounts, MakeNameKey(BanKind::kClient,
                                     tenancy::QualifyName(names.tenant, names.client_id)))) {
    return "the client identifier is banned";
  }
  if (IsUserBanned(accounts, names)) return "the user is banned";
  if (!peer.known()) return nullptr;
  for (std::size_t length = 0; length < accounts.network_bans.size(); ++length) {
    if (accounts.network_bans[length] != 0 &&
        IsBanned(accounts, MakeNetworkKey(peer.bytes(), length))) {
      return "the network of the client is banned";
    }
  }
  return nullptr;
}

std::optional<Denial> FindUserDenial(const User& user, std::string_view client_id) {
  if (user.disabled)
    return Denial{mqtt::Reason::kNotAuthorized, "the user is disabled", kUsersRule};
  if (!user.client_id.empty() && user.client_id != client_id) {
    return Denial{mqtt::Reason::kNotAuthorized, "the user may not use this client identifier",
                  kUsersRule};
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> MakeBanKey(BanKind kind, std::string_view value) {
  if (kind != BanKind::kNetwork) return MakeNameKey(kind, value);
  const std::optional<net::Network> network = net::Network::Parse(value);
  if (!network || network->is_unix()) return std::nullopt;
  return MakeNetworkKey(network->bytes(), static_cast<std::size_t>(network->prefix_bits()));
}

std::size_t GetPrefixLength(const Ban& network_ban) noexcept {
  return static_cast<std::uint8_t>(network_ban.name.back());
}

std::uint64_t GetUnixSeconds() noexcept {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::seconds>(now).count());
}

std::optional<Denial> FindDenial(const Accounts& accounts, const Names& names,
                                 const net::PeerAddress& peer) {
  const Names local = ResolveTenant(&accounts, names);
  if (const char* const why = ExplainClosedTenant(&accounts, local.tenant)) {
    return Denial{mqtt::Reason::kNotAuthorized, why, "tenancy"};
  }
  if (const char* const why = FindBan(accounts, local, peer)) {
    return Denial{mqtt::Reason::kBanned, why, kBansRule};
  }
  const User* const user = FindUser(&accounts, local);
  return user == nullptr ? std::nullopt : FindUserDenial(*user, local.client_id);
}

std::optional<Denial> FindBindingDenial(const Accounts& accounts, const Names& names) {
  if (accounts.bound_client_ids.Find(names.client_id) == nullptr) return std::nullopt;
  const Names local = ResolveTenant(&accounts, names);
  const User* const user = FindUser(&accounts, local);
  if (user != nullptr && user->client_id == local.client_id) return std::nullopt;
  return Denial{mqtt::Reason::kNotAuthorized, "the client identifier is bound to another user",
                kUsersRule};
}

const Ban* FindUserBan(const Accounts& accounts, std::string_view user_name) {
  if (accounts.bans.empty()) return nullptr;
  const Ban* const ban = accounts.bans.Find(MakeNameKey(BanKind::kUser, user_name));
  return ban != nullptr && !ban->IsExpired(GetUnixSeconds()) ? ban : nullptr;
}

bool HasDeletionBan(const Accounts& accounts, std::string_view user_name) {
  if (accounts.bans.empty() || accounts.users.Find(user_name) != nullptr) return false;
  const Ban* const ban = FindUserBan(accounts, user_name);
  return ban != nullptr && ban->reason.starts_with(kDeletionBanPrefix);
}

std::optional<bool> CheckLogin(const Accounts& accounts, const Identity& identity) {
  // The broker's own bridges do not log in; see ExplainBlockedBridge().
  if (!identity.verified || identity.provider == kBridgeProvider) return std::nullopt;
  const bool own_login = identity.provider == kAccountProvider;
  const User* const user = accounts.users.Find(identity.user_name);
  if (user == nullptr) return own_login ? std::optional(false) : std::nullopt;
  const bool has_password = !user->password_hash.empty();
  // A client of the password file stays connected when its entry is imported unchanged.
  const bool file_login =
      identity.provider == "password_file" && identity.files.passwords == kCommonFile;
  const Names names = ResolveTenant(&accounts, identity.names());
  if (user->tenant != names.tenant) {
    // A token or certificate of another tenant only shares the name.
    return own_login || file_login || names.tenant.empty() ? std::optional(false) : std::nullopt;
  }
  if (FindUserDenial(*user, names.client_id)) return false;
  if (own_login || (has_password && file_login)) {
    return has_password && user->password_mark == identity.credential_mark;
  }
  return std::nullopt;
}

const User* FindRestrictedUser(const Accounts* accounts, const Names& names) noexcept {
  if (accounts == nullptr || accounts->restricted_users == 0) return nullptr;
  const User* const user = FindUser(accounts, ResolveTenant(accounts, names));
  return user != nullptr && user->restricted ? user : nullptr;
}

Opinion AskUserRules(const Accounts& accounts, const User& user, Action action,
                     std::string_view topic, const Names& names) {
  Opinion result = user.rules.Ask(action, topic, names);
  for (const std::string& name : user.roles) {
    if (result == Opinion::kDenied) break;
    const Opinion opinion = accounts.roles.Find(name)->rules.Ask(action, topic, names);
    if (opinion != Opinion::kSilent) result = opinion;
  }
  return result;
}

}  // namespace tern::auth
