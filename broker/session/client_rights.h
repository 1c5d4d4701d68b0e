// What a connected client is to the gate, and what follows when its rights change.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

[[nodiscard]] std::shared_ptr<const auth::Identity> GetIdentity(const Client& client);

// Gives an anonymous client a subject of its own, which knows the client identifier.
const auth::Subject& EnterAnonymous(Client& client);

[[nodiscard]] inline const auth::Subject& GetSubject(Client& client) {
  if (client.subject != nullptr) return *client.subject;
  return client.sessions.gate().restricted() ? EnterAnonymous(client)
                                             : client.sessions.access().anonymous();
}

// Whether its deliveries must be authorized, by the gate's current rules.
[[nodiscard]] bool NeedsWatching(const Client& client);

// What it may read as a member of a shared group with this filter; see member_scopes.h.
[[nodiscard]] std::string MakeScope(Client& client, std::string_view filter);

// Brings all that depends on its rights up to date. May be called in the middle of a fan-out.
void RefreshRights(Client& client);

// Checks the newest run-time bans and users. `verified_user` is absent before authentication, and
// empty for an anonymous client.
[[nodiscard]] std::optional<Refusal> FindAccountRefusal(
    const Client& client, std::optional<std::string_view> verified_user);

inline constexpr Refusal kCertificateRevoked{
    mqtt::Reason::kNotAuthorized, "the client's certificate was revoked", "listeners[].tls.crl"};

}  // namespace tern::session
