// The way of a CONNECT: decode, negotiate, authenticate, claim the client identifier, CONNACK.

#include <algorithm>
#include <utility>

#include "broker/admission/entrance.h"
#include "broker/auth/accounts.h"
#include "broker/auth/tenant_access.h"
#include "broker/session/client.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

using mqtt::Reason;

// How long a provider may take before the client is told that the broker cannot say who it is.
// Those that ask others have shorter limits of their own.
constexpr std::uint64_t kAnswerMsMax = 30'000;

constexpr char kMemoryExhausted[] = "the node's memory budget is exhausted";
constexpr char kCertificateRevoked[] = "the client's certificate was revoked";
constexpr char kCrlRule[] = "listeners[].tls.crl";

Will MakeWill(const mqtt::Will& will, Sessions& sessions) {
  mqtt::MessageView message;
  message.topic = will.topic;
  message.payload = will.payload;
  message.properties = sessions.EncodeForwarded(will.properties);
  if (will.properties.message_expiry_s) message.expiry_s = *will.properties.message_expiry_s;
  message.qos = will.qos;
  message.retain = will.retain;
  return {MessageRef(message), will.delay_s, nullptr};
}

void KeepPublisher(Will& will, std::string_view publisher) {
  if (publisher.empty()) return;
  mqtt::MessageView message = will.message->view();
  message.publisher = publisher;
  will.message = MessageRef(message, will.message->shared_payload());
}

}  // namespace

void Client::OnConnect(const mqtt::Frame& frame) {
  const auto connect = mqtt::DecodeConnect(frame);
  if (!connect) {
    const auto version = mqtt::AnswerVersion(frame);
    if (!version) return BreakOff(connect.error());
    terms_.version = *version;
    terms_.max_packet_size = mqtt::kMaxPacketSize;
    sessions_.counters().malformed.Add();
    return Refuse(connect.error().reason, connect.error().rule, "protocol");
  }
  // What the client says about answers holds for a refusal as well [MQTT-3.1.2-24].
  terms_.version = connect->version;
  terms_.max_packet_size = connect->properties.maximum_packet_size;
  terms_.request_problem_information = connect->properties.request_problem_information;
  // Before any refusal, so that the log and the history name the client.
  client_id_ = SharedText(connect->client_id);
  connecting_ = std::make_unique<PendingConnect>();
  connecting_->user_name = connect->user_name.value_or(std::string_view());
  if (const auto refusal = Negotiate(*connect, sessions_.settings(), max_qos(),
                                     sessions_.gate().accounts(), terms_)) {
    return Refuse(refusal->reason, refusal->why, "protocol");
  }
  if (sessions_.is_drained()) {
    return Refuse(Reason::kUseAnotherServer, "this node is drained; connect to another node");
  }
  if (const auto refusal = Unwelcome()) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  // A reload during the handshake could not yet close this client.
  if (connection_.IsRevoked()) return Refuse(Reason::kNotAuthorized, kCertificateRevoked, kCrlRule);
  if (terms_.clean_start && sessions_.IsMemoryFull()) return RejectForMemory();
  if (const auto refusal = ChooseClientId(*connect)) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  if (const auto refusal = FindAccountRefusal(std::nullopt)) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  if (connect->will) {
    connecting_->will = MakeWill(*connect->will, sessions_);
    has_will_ = true;
  }

  if (connect->properties.authentication_method) return BeginExchange(*connect);

  state_ = State::kAuthenticating;
  WaitForAnswer();
  auth::Credentials credentials = MakeCredentials();
  credentials.user_name = connect->user_name;
  if (connect->password) {
    credentials.password.emplace(connect->password->begin(), connect->password->end());
  }
  if (sessions_.hooks() != nullptr) AddHookCredentials(*connect, credentials);
  connection_.reactor().ArmDeadline(timer_, sessions_.now_ms() + kAnswerMsMax);
  sessions_.gate().Authenticate(std::move(credentials), [&sessions = sessions_, handle = handle()](
                                                            const auth::Verdict& verdict) {
    if (Client* client = sessions.Find(handle)) client->Authenticated(verdict);
  });
}

auth::Credentials Client::MakeCredentials() const {
  auth::Credentials credentials;
  credentials.client_id = local_client_id();
  credentials.tenant = FindTransportTenant();
  credentials.peer = connection_.peer().ToString();
  credentials.listener = listener().policy;
  if (const net::TransportFacts* facts = connection_.facts()) {
    credentials.transport_user = facts->user_name;
  }
  return credentials;
}

void Client::Authenticated(auth::Verdict verdict) {
  if (state_ != State::kAuthenticating) return;
  if (verdict.reason != Reason::kSuccess) {
    return Refuse(verdict.reason, verdict.why, verdict.rule);
  }
  if (sessions_.hooks() != nullptr) {
    if (const auto refusal = ApplyOverrides(verdict.overrides)) {
      return Refuse(refusal->reason, refusal->why, refusal->rule);
    }
  }
  if (const auto refusal = UseUserNameAsClientId(*verdict.identity)) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  verdict.identity = BindToListener(std::move(verdict.identity));
  EnterTenant(std::move(verdict), true);
}

void Client::Admit(const auth::Verdict& verdict) {
  auth::Gate& gate = sessions_.gate();
  if (const auto refusal = FindAccountRefusal(verdict.identity->names().user_name)) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  // A reload during the check or the exchange could not yet close this client.
  if (!gate.StillKnows(*verdict.identity)) {
    return Refuse(Reason::kNotAuthorized, "the credentials were revoked during the login", "auth");
  }
  const bool state_will =
      has_will_ && gate.IsStateTopic(connecting_->will->message->view().topic, client_id_);
  if (verdict.identity->verified || gate.restricted() || state_will || !tenant().empty()) {
    subject_ = gate.Enter(verdict.identity);
  }
  if (has_will_) {
    Will& will = *connecting_->will;
    if (gate.Authorize(Who(), auth::Action::kPublish, will.message->view().topic)) {
      will.owner = verdict.identity;
      if (will.message->view().retain) KeepPublisher(will, gate.PublisherOf(Who()));
    } else if (state_will) {
      // Bridges name this will by default, and work without it.
      connecting_->will.reset();
      has_will_ = false;
      sessions_.limit_log().RecordDeniedStateWill(GetNames(), sessions_.now_ms());
    } else if (sessions_.drops_denied_wills()) {
      sessions_.limit_log().RecordDeniedWill(GetNames(), will.message->view().topic,
                                             sessions_.now_ms());
      connecting_->will.reset();
      has_will_ = false;
    } else {
      return Refuse(Reason::kNotAuthorized, "the client may not publish to its will's topic",
                    "auth.acl_file");
    }
  }
  const std::string_view user =
      verdict.identity->verified ? std::string_view(verdict.identity->user_name) : "";
  if (const auto refusal = MustLeave(user)) {
    return Refuse(refusal->reason, refusal->why, refusal->rule);
  }
  AccessChanged();
  if (has_will_ && sessions_.hooks() != nullptr) return CheckWillThenClaim();
  ReserveThenClaim();
}

const auth::Subject& Client::Who() {
  if (subject_ != nullptr) return *subject_;
  return sessions_.gate().restricted() ? EnterAnonymous() : sessions_.nobody();
}

const auth::Subject& Client::EnterAnonymous() {
  subject_ = sessions_.gate().Enter(GetIdentity());
  return *subject_;
}

void Client::AccessChanged() {
  outbound_.Watch(IsWatched());
  if (subscriptions_ != nullptr) subscriptions_->RefreshScopes();
  RefreshStreams();
}

void Client::CheckStillKnown() {
  if (!ending() && connection_.IsRevoked()) {
    sessions_.gate().counters().revoked.Add();
    return Close(Reason::kNotAuthorized, kCertificateRevoked, net::CloseCause::kRequested,
                 kCrlRule);
  }
  if (subject_ == nullptr) return;
  if (state_ == State::kConnected && subject_->identity().expires_at_s != 0) {
    ArmTimer(sessions_.now_ms());  // The wall clock may have been set.
  }
  if (sessions_.gate().StillKnows(subject_->identity())) return;
  sessions_.gate().counters().revoked.Add();
  Close(Reason::kNotAuthorized, "the client's credentials were revoked",
        net::CloseCause::kRequested, "auth.password_file");
}

// What the door said of this connection, when it was let in only to be told so.
std::optional<Refusal> Client::Unwelcome() const {
  const net::TransportFacts* facts = connection_.facts();
  if (facts == nullptr) return std::nullopt;
  const char* const rule = admission::RuleOf(facts->entry);
  switch (facts->entry) {
    case net::Entry::kWelcome:
      return std::nullopt;
    case net::Entry::kListenerRate:
      return Refusal{Reason::kConnectionRateExceeded,
                     "the listener's connection rate limit is exceeded", rule};
    case net::Entry::kNodeRate:
      return Refusal{Reason::kConnectionRateExceeded,
                     "the node's connection rate limit is exceeded", rule};
    case net::Entry::kAddressRate:
      return Refusal{Reason::kConnectionRateExceeded,
                     "the per-address connection rate limit is exceeded", rule};
    case net::Entry::kBanned:
      return Refusal{Reason::kBanned, "the network of the client is banned", rule};
    case net::Entry::kMemory:
      return Refusal{Reason::kServerBusy, kMemoryExhausted, rule};
  }
  return std::nullopt;
}

std::optional<Refusal> Client::MustLeave(std::string_view user) const {
  if (sessions_.guard() == nullptr) return std::nullopt;
  // A run-time user's name is unique in the cluster. Other names are their tenant's.
  std::string qualified;
  if (!tenant().empty() && !user.empty()) {
    qualified = tenancy::QualifyName(tenant(), user);
    if (auth::FindUser(sessions_.gate().accounts(), {user, {}, tenant()}) == nullptr) user = {};
  }
  switch (sessions_.guard()->Connects(client_id(), user, sessions_.now_ms(), qualified)) {
    case admission::Leave::kNone:
      return std::nullopt;
    case admission::Leave::kBanned:
      return Refusal{Reason::kBanned, "the client identifier or the user is banned",
                     "limits.ban_file"};
    case admission::Leave::kFlapping:
      return Refusal{Reason::kConnectionRateExceeded,
                     "the client is flapping: it reconnects too often", "limits.flapping_connects"};
  }
  return std::nullopt;
}

void Client::RejectForMemory() {
  sessions_.RecordMemoryRejection(connection_.peer());
  Refuse(Reason::kServerBusy, kMemoryExhausted, admission::RuleOf(net::Entry::kMemory));
}

void Client::Claim() {
  if (sessions_.IsMemoryFull()) {
    if (terms_.clean_start || !sessions_.AdmitResumingClient(handle())) return RejectForMemory();
    connecting_->must_resume = true;
  }
  state_ = State::kClaiming;
  claimed_ = true;
  ClaimRequest request;
  request.connection = handle();
  request.client_id = client_id_;
  request.clean_start = terms_.clean_start;
  request.expiry_s = terms_.session_expiry_s;
  request.will = std::move(connecting_->will);
  request.window = terms_.send_window;
  request.user_name = Who().identity().names().user_name;
  if (terms_.send_window_grows) {
    const auto keep_alive_s = std::min<std::uint32_t>(terms_.keep_alive_s, INT16_MAX);
    request.window |= ClaimRequest::kWindowGrows | keep_alive_s << ClaimRequest::kKeepAliveShift;
  }
  request.protects_sessions = sessions_.protects_sessions();
  // Without a clean start it may resume a durable session.
  const bool may_be_durable = terms_.session_expiry_s > 0 || !terms_.clean_start;
  if (may_be_durable && !sessions_.gate().DecidesByName()) {
    request.identity = Who().shared_identity();
  }
  const config::Presence* presence = sessions_.presence();
  if (presence != nullptr && MatchesAnyPattern(presence->clients, local_client_id())) {
    // An assigned ID is not used again, so its retained value would only take room.
    const bool one_off = terms_.client_id_assigned && !listener().user_name_as_client_id;
    const bool retain = presence->retain && sessions_.settings().retain_available && !one_off;
    request.presence = PresenceClaim{connection_.peer().ToString(), retain, !tenant().empty()};
  }
  if (meter() != nullptr) LimitClaim(request);
  sessions_.store().Claim(std::move(request));
}

void Client::OnClaimed(const ClaimAnswer& answer) {
  if (state_ != State::kClaiming) return;
  if (is_own_bridge()) return OnBridgeClaimed(answer);
  if (meter() != nullptr) SettleClaim(answer);
  if (answer.needs_connection || answer.needs_session) return;
  if (answer.belongs_to_other_user) {
    return Refuse(Reason::kNotAuthorized, "the client identifier belongs to another user's session",
                  "auth.protect_sessions");
  }
  if (connecting_->must_resume && !answer.session_present) {
    RejectForMemory();
    // Undoes the claim: the session that it created ends, and its will is not published.
    ending_->session_expiry_s = 0;
    publish_will_ = false;
    return;
  }
  const std::unique_ptr<PendingConnect> connecting = std::move(connecting_);
  durable_ = answer.durable;
  mqtt::Connack connack;
  connack.session_present = answer.session_present;
  connack.properties = ConnackProperties(terms_, sessions_.settings(), max_qos(),
                                         sessions_.settings().max_packet_size, local_client_id());
  if (enhanced_ != nullptr) {
    const std::string& data = connecting->last_data;
    connack.properties.authentication_method = enhanced_->method;
    connack.properties.authentication_data = {
        {reinterpret_cast<const std::uint8_t*>(data.data()), data.size()}};
  }
  std::string response;
  if (terms_.request_response_information && sessions_.settings().request_response) {
    response.append("response/").append(local_client_id());
    connack.properties.response_information = response;
  }
  Send(connection_, terms_, connack);
  sessions_.counters().connect_accepted.Add();
  BeginServing(answer);
  sessions_.LogConnect(*this, terms_.clean_start, answer.session_present);
  if (sessions_.hooks() != nullptr) EmitConnectionEvent(true);
}

void Client::BeginServing(const ClaimAnswer& answer) {
  state_ = State::kConnected;
  accepted_ = true;
  sessions_.counters().connected.Add();
  if (!durable_) sessions_.counters().ephemeral.Add();
  inbound_.Begin(terms_, answer, max_qos(), Sessions::HashClientId(client_id_));
  outbound_.Begin(terms_, durable_);
  if (answer.streams != nullptr) ResumeStreams(*answer.streams);
  ArmTimer(sessions_.now_ms());
  AnswerCame();
}

void Client::Refuse(Reason reason, std::string_view why, const char* rule) {
  sessions_.counters().connect_refused.Add();
  // The log and the history must not blame a global client with the same identifier.
  if (mount() == nullptr && !client_id().empty()) {
    std::string_view home = FindTransportTenant();
    const auth::Accounts* const accounts = sessions_.gate().accounts();
    if (home.empty() && accounts != nullptr && connecting_ != nullptr) {
      if (const auth::User* user = accounts->users.Find(connecting_->user_name))
        home = user->tenant;
    }
    if (!home.empty()) client_id_ = SharedText(tenancy::QualifyName(home, client_id()));
  }
  mqtt::Connack connack;
  connack.reason = reason;
  // What is wrong with credentials is for the log: whoever tries them should not learn it.
  const bool secret = reason == Reason::kBadUserNameOrPassword;
  if (terms_.request_problem_information && !secret) connack.properties.reason_string = why;
  Send(connection_, terms_, connack);
  EndsBecause(reason, why, rule);
  state_ = State::kClosed;
  connection_.CloseAfterFlush(net::CloseCause::kProtocol);
}

}  // namespace tern::session
