#include "broker/session/handshake/handshake.h"

#include <algorithm>
#include <utility>

#include "broker/auth/accounts.h"
#include "broker/mqtt/decoder.h"
#include "broker/session/client_rights.h"
#include "broker/session/handshake/connect_checks.h"
#include "broker/session/hook_info.h"
#include "broker/session/send.h"

namespace tern::session {
namespace {

using mqtt::Reason;

// Providers that ask a service have shorter limits of their own.
constexpr std::uint64_t kAuthenticateMsMax = 30'000;

Handshake* FindAuthenticating(Sessions& sessions, net::ConnectionHandle handle) {
  const Client* const client = sessions.Find(handle);
  return client != nullptr && client->phase == Phase::kAuthenticating ? client->handshake()
                                                                      : nullptr;
}

bool HasDisconnect(std::span<const std::uint8_t> input) {
  mqtt::Frame frame;
  while (mqtt::NextFrame(input, mqtt::kMaxPacketSize, &frame) == mqtt::FrameStatus::kComplete) {
    if (frame.type() == mqtt::PacketType::kDisconnect) return true;
    input = input.subspan(frame.size);
  }
  return false;
}

}  // namespace

Handshake::Handshake(Client& client)
    : client_(client), waited_for_lease_(client.sessions.reactor().input_suspended()) {}

void Handshake::OnConnect(const mqtt::Frame& frame, std::span<const std::uint8_t> rest) {
  Sessions& sessions = client_.sessions;
  Terms& terms = client_.terms;
  const auto connect = mqtt::DecodeConnect(frame);
  if (!connect) {
    const auto version = mqtt::AnswerVersion(frame);
    if (!version) return client_.ending().BreakOff(connect.error());
    terms.version = *version;
    terms.max_packet_size = mqtt::kMaxPacketSize;
    sessions.counters().malformed.Add();
    return Refuse(connect.error().reason, connect.error().rule, "protocol");
  }
  // These apply to a refusal as well [MQTT-3.1.2-24], which the log records under the client's
  // name.
  terms.version = connect->version;
  terms.max_packet_size = connect->properties.maximum_packet_size;
  terms.request_problem_information = connect->properties.request_problem_information;
  client_.id = SharedText(connect->client_id);
  user_name_ = connect->user_name.value_or(std::string_view());
  // Its claim would publish the will, and could take over the client's next connection. A script
  // that sends everything up to DISCONNECT without waiting has not given up.
  if (waited_for_lease_ && client_.connection.peer_hung_up() && !HasDisconnect(rest)) {
    client_.ending().SetReason(Reason::kServerUnavailable,
                               "the client left while the node had no serving lease");
    client_.phase = Phase::kClosed;
    return client_.connection.CloseNow(net::CloseCause::kNoLease);
  }
  if (const auto refusal = Negotiate(*connect, sessions.settings(), client_.max_qos(),
                                     sessions.gate().accounts(), terms)) {
    return Refuse(refusal->reason, refusal->why, "protocol");
  }
  if (RefuseIf(CheckNode(client_)) || RefuseIf(ChooseClientId(client_, *connect)) ||
      RefuseIf(FindAccountRefusal(client_, std::nullopt))) {
    return;
  }
  if (connect->will) will_.Set(*connect->will);
  Authenticate(*connect);
}

void Handshake::Authenticate(const mqtt::Connect& connect) {
  if (const auto method = connect.properties.authentication_method) {
    auto& exchange = client_.parts.Create<AuthExchange>(client_, *method);
    client_.phase = Phase::kExchanging;  // The connect timeout goes on until it is over.
    if (exchange.Begin(connect.properties.authentication_data)) return;
    return Refuse(Reason::kBadAuthenticationMethod,
                  "unsupported authentication method [MQTT-4.12.0-1]", "auth.scram_file");
  }
  client_.phase = Phase::kAuthenticating;
  client_.PauseForReply();
  client_.deadlines.LimitHandshake(kAuthenticateMsMax);
  client_.sessions.gate().Authenticate(
      MakeCredentials(client_, &connect),
      [&sessions = client_.sessions, handle = client_.handle()](auth::Verdict verdict) {
        Handshake* const self = FindAuthenticating(sessions, handle);
        if (self != nullptr) self->OnAuthenticated(std::move(verdict));
      });
}

void Handshake::OnAuthenticated(auth::Verdict verdict, std::string data) {
  if (verdict.reason != Reason::kSuccess) return Refuse(verdict.reason, verdict.why, verdict.rule);
  exchange_data_ = std::move(data);
  if (RefuseIf(ApplyOverrides(client_, verdict.overrides)) ||
      RefuseIf(UseUserNameAsClientId(client_, *verdict.identity))) {
    return;
  }
  verdict.identity = BindToListener(client_, std::move(verdict.identity));
  EnterTenant(std::move(verdict), /*may_create=*/true);
}

void Handshake::EnterTenant(auth::Verdict verdict, bool may_create) {
  Sessions& sessions = client_.sessions;
  sessions.access().RefreshAccounts();
  const auth::Accounts* const accounts = sessions.gate().accounts();
  auth::TenantSources sources = ListTenantSources(client_);
  // An HTTP service that is older than tenants may use the field for something else.
  if (sessions.tenants().are_used() || verdict.identity->provider != "http") {
    sources.provider = verdict.tenant;
  }
  const auto [name, why_refused] = auth::ChooseTenant(accounts, *verdict.identity, sources);
  if (why_refused != nullptr) return Refuse(Reason::kNotAuthorized, why_refused, "tenancy");
  if (may_create && !name.empty() && sessions.environment().create_tenant &&
      accounts->tenants.Find(name) == nullptr) {
    return CreateTenant(name, verdict);
  }
  if (const auto refusal = MountTopics(name)) {
    return Refuse(refusal->reason, refusal->why, "tenancy");
  }
  if (!name.empty()) verdict.identity = BindToListener(client_, std::move(verdict.identity));
  Admit(verdict.identity);
}

void Handshake::CreateTenant(std::string_view name, const auth::Verdict& verdict) {
  Sessions& sessions = client_.sessions;
  const auto resume = [&sessions, handle = client_.handle(), verdict](Reason reason) {
    Handshake* const self = FindAuthenticating(sessions, handle);
    if (self == nullptr) return;
    if (reason == Reason::kSuccess) return self->EnterTenant(verdict, /*may_create=*/false);
    self->Refuse(reason, "the tenant could not be created", "tenancy.auto_create");
  };
  sessions.environment().create_tenant(std::string(name),
                                       [&reactor = sessions.reactor(), resume](Reason reason) {
                                         reactor.PostCall([resume, reason] { resume(reason); });
                                       });
}

std::optional<Refusal> Handshake::MountTopics(std::string_view tenant) {
  const auth::Accounts* const accounts = client_.sessions.gate().accounts();
  if (auth::IsTenantName(accounts, client_.id)) {
    return Refusal{Reason::kClientIdentifierNotValid, kReservedForTenants};
  }
  client_.mount = Mount(tenant, client_.listener().mount_point, client_.sessions.buffers().topic);
  if (client_.mount.empty()) return std::nullopt;
  client_.id = SharedText(tenancy::QualifyName(tenant, client_.id));
  if (const char* const why = auth::ExplainClosedTenant(accounts, tenant)) {
    return Refusal{Reason::kNotAuthorized, why};
  }
  if (client_.client_id().size() > mqtt::kMaxStringSize) {
    return Refusal{Reason::kClientIdentifierNotValid,
                   "the client identifier exceeds 65,535 bytes with its tenant's prefix"};
  }
  return will_.Qualify();
}

void Handshake::Admit(const std::shared_ptr<const auth::Identity>& identity) {
  auth::Gate& gate = client_.sessions.gate();
  if (RefuseIf(FindAccountRefusal(client_, identity->names().user_name))) return;
  // A reload during the authentication could not yet close this client.
  if (!gate.StillKnows(*identity)) {
    return Refuse(Reason::kNotAuthorized, "the credentials were revoked during the login", "auth");
  }
  if (identity->verified || gate.restricted() || will_.IsOnStateTopic() ||
      !client_.tenant().empty()) {
    client_.subject = gate.Enter(identity);
  }
  if (RefuseIf(will_.Authorize(identity)) ||
      RefuseIf(CheckBansAndFlapping(client_, identity->names().user_name))) {
    return;
  }
  RefreshRights(client_);
  will_.AskHooks([this](const std::optional<Refusal>& refusal) {
    if (!RefuseIf(refusal)) ReserveQuotas();
  });
}

void Handshake::ReserveQuotas() {
  ClientQuota::Attach(client_);
  if (client_.quota == nullptr) return Claim();
  if (RefuseIf(client_.quota->ReserveConnectTexts(will_.message()))) return;
  client_.quota->Reserve(tenancy::kConnections, 1, [this] {
    const std::size_t sessions = client_.terms.session_expiry_s > 0 ? 1 : 0;
    client_.quota->Reserve(tenancy::kSessions, sessions, [this] { Claim(); });
  });
}

void Handshake::Claim() {
  Sessions& sessions = client_.sessions;
  const Terms& terms = client_.terms;
  must_resume_ = sessions.backpressure().IsMemoryFull();
  if (must_resume_ &&
      (terms.clean_start || !sessions.backpressure().AdmitResumingClient(client_.handle()))) {
    RefuseIf(RejectForMemory(client_));
    return;
  }
  client_.phase = Phase::kClaiming;
  client_.is_claimed = true;
  const auth::Subject& subject = GetSubject(client_);
  ClaimRequest request;
  request.connection = client_.handle();
  request.client_id = client_.id;
  request.clean_start = terms.clean_start;
  request.expiry_s = terms.session_expiry_s;
  request.will = will_.Take();
  request.window = terms.send_window;
  request.user_name = subject.identity().names().user_name;
  if (terms.send_window_grows) {
    const auto keep_alive_s = std::min<std::uint32_t>(terms.keep_alive_s, INT16_MAX);
    request.window |= ClaimRequest::kWindowGrows | keep_alive_s << ClaimRequest::kKeepAliveShift;
  }
  request.protects_sessions = sessions.environment().protect_sessions;
  // Without a clean start it may resume a durable session.
  const bool may_be_durable = terms.session_expiry_s > 0 || !terms.clean_start;
  if (may_be_durable && !sessions.gate().DecidesByName()) {
    request.identity = subject.shared_identity();
  }
  const config::Presence* presence = sessions.environment().presence;
  if (presence != nullptr &&
      MatchesAnyPattern(presence->clients, client_.mount.StripClientId(client_.id))) {
    // An assigned ID is not used again, so its retained value would only take room.
    const bool is_one_off = terms.client_id_assigned && !client_.listener().user_name_as_client_id;
    request.presence = {client_.connection.peer().ToString(),
                        presence->retain && sessions.settings().retain_available && !is_one_off,
                        !client_.tenant().empty()};
  }
  if (const ClientQuota* quota = client_.quota.get()) {
    request.must_take_over = quota->GetGranted(tenancy::kConnections) == 0;
    request.must_find_session = request.expiry_s > 0 && quota->GetGranted(tenancy::kSessions) == 0;
  }
  sessions.store().Claim(std::move(request));
}

void Handshake::OnClaimed(const ClaimAnswer& answer) {
  if (client_.is_own_bridge) return OnBridgeClaimed(answer);
  if (client_.quota != nullptr && RefuseIf(client_.quota->SettleClaim(answer))) return;
  if (answer.belongs_to_other_user) {
    return Refuse(Reason::kNotAuthorized, "the client identifier belongs to another user's session",
                  "auth.protect_sessions");
  }
  if (must_resume_ && !answer.session_present) {
    RefuseIf(RejectForMemory(client_));
    return client_.ending().UndoClaim();
  }
  const std::unique_ptr<Handshake> self = client_.parts.Take<Handshake>();
  SendConnack(answer.session_present);
  client_.sessions.counters().connect_accepted.Add();
  client_.BeginServing(answer);
  client_.sessions.recorder().LogConnect(client_, answer.session_present);
  EmitHookEvent();
}

void Handshake::SendConnack(bool session_present) {
  const config::Mqtt& settings = client_.sessions.settings();
  const std::string_view local_id = client_.mount.StripClientId(client_.id);
  mqtt::Connack connack;
  connack.session_present = session_present;
  connack.properties = ConnackProperties(client_.terms, settings, client_.max_qos(),
                                         settings.max_packet_size, local_id);
  if (const auto* exchange = client_.parts.Find<AuthExchange>()) {
    connack.properties.authentication_method = exchange->method();
    connack.properties.authentication_data = AsBytes(exchange_data_);
  }
  std::string response;
  if (client_.terms.request_response_information && settings.request_response) {
    connack.properties.response_information = response.append("response/").append(local_id);
  }
  Send(client_.connection, client_.terms, connack);
}

void Handshake::EmitHookEvent() {
  hook::Link* const hooks = client_.sessions.hooks();
  if (hooks == nullptr || !hooks->Observes(hook::Event::Kind::kConnected)) return;
  const Terms& terms = client_.terms;
  hook::Event event;
  event.kind = hook::Event::Kind::kConnected;
  event.client = MakeClientInfo(client_);
  event.durable = client_.is_durable;
  if (terms.session_expiry_changed) event.connack.session_expiry_s = terms.session_expiry_s;
  if (terms.keep_alive_changed) event.connack.keep_alive_s = terms.keep_alive_s;
  event.connack.client_id_assigned = terms.client_id_assigned;
  hooks->Emit(std::move(event));
}

bool Handshake::RefuseIf(const std::optional<Refusal>& refusal) {
  if (refusal) Refuse(refusal->reason, refusal->why, refusal->rule);
  return refusal.has_value();
}

void Handshake::Refuse(Reason reason, std::string_view why, const char* rule) {
  client_.sessions.counters().connect_refused.Add();
  // The log and the history must not blame a global client with the same identifier.
  if (client_.mount.empty() && !client_.id.empty()) {
    std::string_view tenant = FindTransportTenant(client_);
    const auth::Accounts* const accounts = client_.sessions.gate().accounts();
    if (tenant.empty() && accounts != nullptr) {
      if (const auth::User* user = accounts->users.Find(user_name_)) tenant = user->tenant;
    }
    if (!tenant.empty()) client_.id = SharedText(tenancy::QualifyName(tenant, client_.id));
  }
  mqtt::Connack connack;
  connack.reason = reason;
  // What is wrong with credentials is for the log: whoever tries them should not learn it.
  if (client_.terms.request_problem_information && reason != Reason::kBadUserNameOrPassword) {
    connack.properties.reason_string = why;
  }
  Send(client_.connection, client_.terms, connack);
  client_.ending().SetReason(reason, why, rule);
  client_.phase = Phase::kClosed;
  client_.connection.CloseAfterFlush(net::CloseCause::kProtocol);
}

void Handshake::LogInBridge(const BridgeLogin& login) {
  if (client_.phase > Phase::kClaiming) return;
  Sessions& sessions = client_.sessions;
  const auto session = tenancy::SplitName(login.identity->client_id);
  client_.id = SharedText(session.local);
  client_.mount = Mount(session.tenant, "", sessions.buffers().topic);
  client_.subject = sessions.gate().Enter(login.identity);
  RefreshRights(client_);
  Terms& terms = client_.terms;
  terms.version = mqtt::Version::k5;
  terms.clean_start = false;
  terms.session_expiry_s = mqtt::kSessionNeverExpires;
  terms.max_packet_size =
      std::min(sessions.settings().max_packet_size + kBridgePacketSlack, mqtt::kMaxPacketSize);
  terms.send_window = login.send_window;
  client_.inbound.SetBridgeWindow(login.receive_maximum);
  client_.connection.KeepReadingWhileCongested();
  client_.has_will = static_cast<bool>(login.will);
  client_.phase = Phase::kClaiming;
  client_.is_claimed = client_.is_own_bridge = true;
  client_.PauseForReply();

  // No user name: a change of local_user must not begin a new session.
  ClaimRequest request;
  request.connection = client_.handle();
  request.client_id = client_.id;
  request.clean_start = !login.claim.queue.keep_offline;
  request.expiry_s = terms.session_expiry_s;
  if (login.will) request.will = Will{login.will.Clone(), 0, nullptr};
  request.window = login.send_window;
  request.bridge = login.claim;
  sessions.store().Claim(std::move(request));
}

void Handshake::OnBridgeClaimed(const ClaimAnswer& answer) {
  std::unique_ptr<Handshake> self;
  if (!answer.runner_definition) {
    self = client_.parts.Take<Handshake>();
    ClientQuota::Attach(client_);
    client_.BeginServing(answer);
  }
  if (BridgeObserver* bridge = client_.sessions.events().FindBridgeObserver(client_.handle())) {
    bridge->OnClaimed(answer);
  }
}

}  // namespace tern::session
