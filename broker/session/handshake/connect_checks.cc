#include "broker/session/handshake/connect_checks.h"

#include <string>

#include "broker/admission/entrance.h"
#include "broker/auth/accounts.h"
#include "broker/session/client_rights.h"
#include "broker/session/hook_info.h"
#include "broker/session/reserved_ids.h"

namespace tern::session {
namespace {

using mqtt::Reason;

constexpr const char* kMemoryExhausted = "the node's memory budget is exhausted";

// The connection limiter lets some connections in only so that they are told this.
std::optional<Refusal> ExplainEntry(net::Entry entry) {
  constexpr Reason kRate = Reason::kConnectionRateExceeded;
  const char* const rule = admission::RuleOf(entry);
  switch (entry) {
    case net::Entry::kWelcome:
      break;
    case net::Entry::kListenerRate:
      return Refusal{kRate, "the listener's connection rate limit is exceeded", rule};
    case net::Entry::kNodeRate:
      return Refusal{kRate, "the node's connection rate limit is exceeded", rule};
    case net::Entry::kAddressRate:
      return Refusal{kRate, "the per-address connection rate limit is exceeded", rule};
    case net::Entry::kBanned:
      return Refusal{Reason::kBanned, "the network of the client is banned", rule};
    case net::Entry::kMemory:
      return Refusal{Reason::kServerBusy, kMemoryExhausted, rule};
  }
  return std::nullopt;
}

}  // namespace

std::optional<Refusal> CheckNode(const Client& client) {
  const auto& is_drained = client.sessions.environment().is_drained;
  if (is_drained && is_drained()) {
    return Refusal{Reason::kUseAnotherServer, "this node is drained; connect to another node"};
  }
  if (const net::TransportFacts* facts = client.connection.facts()) {
    if (const auto refusal = ExplainEntry(facts->entry)) return refusal;
  }
  // A reload during the TLS handshake could not yet close this client.
  if (client.connection.IsRevoked()) return kCertificateRevoked;
  if (client.terms.clean_start && client.sessions.backpressure().IsMemoryFull()) {
    return RejectForMemory(client);
  }
  return std::nullopt;
}

Refusal RejectForMemory(const Client& client) {
  if (net::Door* door = client.sessions.environment().door) {
    static_cast<void>(
        door->Refused(net::Entry::kMemory, client.connection.peer(), client.sessions.now_ms()));
  }
  return {Reason::kServerBusy, kMemoryExhausted, admission::RuleOf(net::Entry::kMemory)};
}

std::optional<Refusal> ChooseClientId(Client& client, const mqtt::Connect& connect) {
  const ListenerOptions& options = client.listener();
  if (connect.client_id.empty()) {
    if (!options.allow_empty_client_id) {
      return Refusal{Reason::kClientIdentifierNotValid,
                     "this listener requires a client identifier",
                     "listeners[].allow_empty_client_id"};
    }
    client.id = SharedText(client.sessions.MakeClientId(options.assigned_id_prefix));
  }
  if (!client.client_id().starts_with(options.client_id_prefix)) {
    return Refusal{Reason::kNotAuthorized,
                   "the client identifier lacks the prefix that this listener requires",
                   "listeners[].client_id_prefix"};
  }
  if (options.user_name_as_client_id) {
    // Providers judge the identifier that the client will have, as far as it is known yet.
    const net::TransportFacts* facts = client.connection.facts();
    const std::string_view user = facts != nullptr && !facts->user_name.empty()
                                      ? std::string_view(facts->user_name)
                                      : connect.user_name.value_or(std::string_view());
    if (!user.empty()) client.id = SharedText(user);
  }
  return std::nullopt;
}

auth::TenantSources ListTenantSources(const Client& client) {
  auth::TenantSources sources{client.listener().tenant};
  sources.is_required = client.sessions.environment().requires_tenant;
  const config::TlsTenant attribute = client.listener().certificate_tenant;
  if (attribute == config::TlsTenant::kNone) return sources;
  sources.certificate = "";
  const net::TransportFacts* const facts = client.connection.facts();
  if (facts != nullptr && facts->certificate != nullptr) {
    sources.certificate = facts->certificate->FindSubjectAttribute(
        attribute == config::TlsTenant::kOrganization ? "O" : "OU");
  }
  return sources;
}

std::string_view FindTransportTenant(const Client& client) {
  const auth::TenantSources sources = ListTenantSources(client);
  const std::string_view name = sources.certificate.value_or(sources.listener);
  return tenancy::IsValidName(name) ? name : "";
}

auth::Credentials MakeCredentials(const Client& client, const mqtt::Connect* connect) {
  const net::TransportFacts* const facts = client.connection.facts();
  auth::Credentials credentials;
  credentials.client_id = client.mount.StripClientId(client.id);
  credentials.tenant = FindTransportTenant(client);
  credentials.peer = client.connection.peer().ToString();
  credentials.listener = client.listener().policy;
  if (facts != nullptr) credentials.transport_user = facts->user_name;
  if (connect == nullptr) return credentials;
  credentials.user_name = connect->user_name;
  if (connect->password) {
    credentials.password.emplace(connect->password->begin(), connect->password->end());
  }
  if (client.sessions.hooks() == nullptr) return credentials;
  const mqtt::ConnectProperties& properties = connect->properties;
  credentials.version = connect->version;
  credentials.clean_start = connect->clean_start;
  credentials.user_properties = CopyUserProperties(properties.user_properties);
  credentials.details = {.listener = client.listener().endpoint,
                         .server_name = facts != nullptr ? facts->server_name : "",
                         .session_expiry_s = properties.session_expiry_s,
                         .maximum_packet_size = properties.maximum_packet_size,
                         .receive_maximum = properties.receive_maximum,
                         .topic_alias_maximum = properties.topic_alias_maximum,
                         .request_response_information = properties.request_response_information,
                         .request_problem_information = properties.request_problem_information};
  return credentials;
}

std::optional<Refusal> ApplyOverrides(Client& client, const auth::ConnectOverrides& overrides) {
  if (client.sessions.hooks() == nullptr) return std::nullopt;
  if (overrides.client_id) {
    if (IsReservedClientId(*overrides.client_id)) {
      return Refusal{Reason::kClientIdentifierNotValid,
                     "a hook assigned a client identifier that is reserved for the broker",
                     "hooks"};
    }
    client.id = SharedText(*overrides.client_id);
  }
  Terms& terms = client.terms;
  if (overrides.session_expiry_s) {
    terms.session_expiry_s = LimitExpiry(*overrides.session_expiry_s, client.sessions.settings());
    terms.session_expiry_changed = true;
  }
  if (overrides.force_clean_start) terms.clean_start = true;
  if (terms.version == mqtt::Version::k5) return std::nullopt;
  if (terms.clean_start) terms.session_expiry_s = 0;  // [MQTT-3.1.2-6 of 3.1.1]
  if (overrides.max_inflight != 0) {
    terms.send_window = overrides.max_inflight;
    terms.send_window_grows = false;
  }
  return std::nullopt;
}

std::optional<Refusal> UseUserNameAsClientId(Client& client, const auth::Identity& identity) {
  if (!client.listener().user_name_as_client_id) return std::nullopt;
  constexpr const char* kRule = "listeners[].user_name_as_client_id";
  if (identity.user_name.empty()) {
    return Refusal{Reason::kNotAuthorized, "this listener requires a user name", kRule};
  }
  if (IsReservedClientId(identity.user_name) || !auth::ValidUserName(identity.user_name)) {
    return Refusal{Reason::kClientIdentifierNotValid,
                   "the user name is not a valid client identifier", kRule};
  }
  client.id = SharedText(identity.user_name);
  return std::nullopt;
}

std::shared_ptr<const auth::Identity> BindToListener(
    const Client& client, std::shared_ptr<const auth::Identity> identity) {
  const ListenerOptions& options = client.listener();
  if (identity->files == options.policy.files && !options.user_name_as_client_id &&
      client.tenant().empty()) {
    return identity;
  }
  auto bound = std::make_shared<auth::Identity>(*identity);
  bound->files = options.policy.files;
  bound->client_id = client.id;
  return bound;
}

std::optional<Refusal> CheckBansAndFlapping(const Client& client, std::string_view user) {
  Sessions& sessions = client.sessions;
  admission::Guard* const guard = sessions.environment().guard;
  if (guard == nullptr) return std::nullopt;
  // A run-time user's name is unique in the cluster. Other names are their tenant's.
  std::string qualified;
  if (const std::string_view tenant = client.tenant(); !tenant.empty() && !user.empty()) {
    qualified = tenancy::QualifyName(tenant, user);
    if (auth::FindUser(sessions.gate().accounts(), {user, {}, tenant}) == nullptr) user = {};
  }
  switch (guard->Connects(client.id, user, sessions.now_ms(), qualified)) {
    case admission::Leave::kNone:
      break;
    case admission::Leave::kBanned:
      return Refusal{Reason::kBanned, "the client identifier or the user is banned",
                     "limits.ban_file"};
    case admission::Leave::kFlapping:
      return Refusal{Reason::kConnectionRateExceeded,
                     "the client is flapping: it reconnects too often", "limits.flapping_connects"};
  }
  return std::nullopt;
}

}  // namespace tern::session
