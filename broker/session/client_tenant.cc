// Puts an authenticated client into its tenant, and under its listener's mount point.

#include <utility>

#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

constexpr const char* kTenancyRule = "tenancy";

}  // namespace

auth::TenantSources Client::ListTenantSources() const {
  auth::TenantSources sources{listener().tenant};
  sources.is_required = sessions_.requires_tenant();
  const config::TlsTenant attribute = listener().certificate_tenant;
  if (attribute == config::TlsTenant::kNone) return sources;
  sources.certificate = "";
  const net::TransportFacts* const facts = connection_.facts();
  if (facts != nullptr && facts->certificate != nullptr) {
    sources.certificate = facts->certificate->FindSubjectAttribute(
        attribute == config::TlsTenant::kOrganization ? "O" : "OU");
  }
  return sources;
}

std::string_view Client::FindTransportTenant() const {
  const auth::TenantSources sources = ListTenantSources();
  const std::string_view name = sources.certificate.value_or(sources.listener);
  return tenancy::IsValidName(name) ? name : "";
}

void Client::EnterTenant(auth::Verdict verdict, bool may_create) {
  sessions_.RefreshAccounts();
  const auth::Accounts* const accounts = sessions_.gate().accounts();
  auth::TenantSources sources = ListTenantSources();
  // An HTTP service that is older than tenants may use the field for something else.
  if (sessions_.uses_tenants() || verdict.identity->provider != "http") {
    sources.provider = verdict.tenant;
  }
  const auto [name, why_refused] = auth::ChooseTenant(accounts, *verdict.identity, sources);
  if (why_refused != nullptr)
    return Refuse(mqtt::Reason::kNotAuthorized, why_refused, kTenancyRule);
  if (may_create && !name.empty() && sessions_.tenant_creator() &&
      accounts->tenants.Find(name) == nullptr) {
    return CreateTenant(name, verdict);
  }
  if (const auto refusal = MountTopics(name)) {
    return Refuse(refusal->reason, refusal->why, kTenancyRule);
  }
  if (!name.empty()) verdict.identity = BindToListener(std::move(verdict.identity));
  Admit(verdict);
}

void Client::CreateTenant(std::string_view name, const auth::Verdict& verdict) {
  const auto resume = [&sessions = sessions_, handle = handle(), verdict](mqtt::Reason reason) {
    Client* const client = sessions.Find(handle);
    if (client == nullptr || client->state_ != State::kAuthenticating) return;
    if (reason == mqtt::Reason::kSuccess) return client->EnterTenant(verdict, false);
    client->Refuse(reason, "the tenant could not be created", "tenancy.auto_create");
  };
  sessions_.tenant_creator()(std::string(name),
                             [&reactor = sessions_.reactor(), resume](mqtt::Reason reason) {
                               reactor.PostCall([resume, reason] { resume(reason); });
                             });
}

std::optional<Refusal> Client::MountTopics(std::string_view tenant) {
  const auth::Accounts* const accounts = sessions_.gate().accounts();
  if (auth::IsTenantName(accounts, client_id())) {
    return Refusal{mqtt::Reason::kClientIdentifierNotValid, kReservedForTenants};
  }
  if (tenant.empty() && listener().mount_point.empty()) return std::nullopt;
  outbound_.SetMount(std::make_unique<Mount>(tenant, listener().mount_point));
  client_id_ = SharedText(tenancy::QualifyName(tenant, client_id()));
  if (const char* const why = auth::ExplainClosedTenant(accounts, tenant)) {
    return Refusal{mqtt::Reason::kNotAuthorized, why};
  }
  if (client_id().size() > mqtt::kMaxStringSize) {
    return Refusal{mqtt::Reason::kClientIdentifierNotValid,
                   "the client identifier exceeds 65,535 bytes with its tenant's prefix"};
  }
  if (!has_will_) return std::nullopt;
  MessageRef& will = connecting_->will->message;
  mqtt::MessageView message = will->view();
  message.topic = QualifyTopic(message.topic);
  if (message.topic.size() > mqtt::kMaxStringSize) {
    return Refusal{mqtt::Reason::kTopicNameInvalid, kTopicTooLong};
  }
  will = MessageRef(message, will->shared_payload());
  return std::nullopt;
}

std::string_view Client::local_client_id() const noexcept {
  return tenant().empty() ? client_id() : tenancy::SplitName(client_id()).local;
}

std::string_view Client::QualifyTopic(std::string_view topic) const {
  return mount() == nullptr ? topic : mount()->QualifyTopic(topic, sessions_.topic_buffer());
}

std::string Client::QualifySubscription(std::string_view text) const {
  return mount() == nullptr ? std::string(text) : mount()->QualifySubscription(text);
}

// A tenant's client is confined by its mount. A global one needs a rule for tenants' topics.
bool Client::IsWatched() const {
  const auth::Gate& gate = sessions_.gate();
  return gate.Watches(subject_.get()) || (gate.has_tenants() && tenant().empty());
}

}  // namespace tern::session
