#include "broker/session/client_rights.h"

#include "broker/auth/accounts.h"
#include "broker/auth/read_rules.h"
#include "broker/auth/tenant_access.h"

namespace tern::session {

std::shared_ptr<const auth::Identity> GetIdentity(const Client& client) {
  if (client.subject != nullptr) return client.subject->shared_identity();
  auto identity = std::make_shared<auth::Identity>();
  identity->client_id = client.id;
  identity->files = client.listener().policy.files;
  identity->provider = "anonymous";
  return identity;
}

const auth::Subject& EnterAnonymous(Client& client) {
  client.subject = client.sessions.gate().Enter(GetIdentity(client));
  return *client.subject;
}

// A tenant's client is confined by its mount. A global one needs a rule for tenants' topics.
bool NeedsWatching(const Client& client) {
  const auth::Gate& gate = client.sessions.gate();
  return gate.Watches(client.subject.get()) || (gate.has_tenants() && client.tenant().empty());
}

std::string MakeScope(Client& client, std::string_view filter) {
  if (!NeedsWatching(client)) return {};
  const auth::Gate& gate = client.sessions.gate();
  return EncodeScope(
      auth::ListReadRules(*gate.access(), gate.accounts(), GetSubject(client).identity(), filter));
}

void RefreshRights(Client& client) {
  client.is_watched = NeedsWatching(client);
  if (client.subscriptions != nullptr) client.subscriptions->RefreshScopes();
  if (client.outbound.streams() != nullptr) client.outbound.streams()->Refresh();
}

std::optional<Refusal> FindAccountRefusal(const Client& client,
                                          std::optional<std::string_view> verified_user) {
  const auth::Gate& gate = client.sessions.gate();
  // A reactor that has just got its lease back may read a CONNECT before it drains its inbox.
  client.sessions.access().RefreshAccounts();
  if (gate.accounts() == nullptr) return std::nullopt;
  auth::Names names{verified_user.value_or(""), client.id};
  if (gate.has_tenants() && client.tenant().empty()) {
    if (!verified_user) names.client_id = {};  // It may yet turn out to be a tenant's.
    if (tenancy::HasPrefix(names.client_id)) {
      return Refusal{mqtt::Reason::kNotAuthorized, kReservedForTenants, "tenancy"};
    }
  }
  auto denial = auth::FindDenial(*gate.accounts(), names, client.connection.peer());
  if (!denial && verified_user) denial = auth::FindBindingDenial(*gate.accounts(), names);
  if (!denial) return std::nullopt;
  return Refusal{denial->reason, denial->why, denial->rule};
}

}  // namespace tern::session
