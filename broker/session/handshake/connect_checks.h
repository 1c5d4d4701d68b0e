// The steps of the handshake that need no state of their own: what the node, the listener and the
// hooks make of a CONNECT.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"

namespace tern::session {

// Before authentication.

// Whether the node takes this connection: its mode, its connection limits, its memory.
[[nodiscard]] std::optional<Refusal> CheckNode(const Client& client);
// Counts and logs the rejection.
[[nodiscard]] Refusal RejectForMemory(const Client& client);
[[nodiscard]] std::optional<Refusal> ChooseClientId(Client& client, const mqtt::Connect& connect);
[[nodiscard]] auth::TenantSources ListTenantSources(const Client& client);
// The tenant that the listener or the certificate names.
[[nodiscard]] std::string_view FindTransportTenant(const Client& client);
// `connect` is null for an authentication exchange.
[[nodiscard]] auth::Credentials MakeCredentials(const Client& client, const mqtt::Connect* connect);

// After authentication.

[[nodiscard]] std::optional<Refusal> ApplyOverrides(Client& client,
                                                    const auth::ConnectOverrides& overrides);
[[nodiscard]] std::optional<Refusal> UseUserNameAsClientId(Client& client,
                                                           const auth::Identity& identity);
// The identity with the listener's files and the final client identifier.
[[nodiscard]] std::shared_ptr<const auth::Identity> BindToListener(
    const Client& client, std::shared_ptr<const auth::Identity> identity);
// Counts the connect towards the flapping limit. `user` is verified, or empty.
[[nodiscard]] std::optional<Refusal> CheckBansAndFlapping(const Client& client,
                                                          std::string_view user);

}  // namespace tern::session
