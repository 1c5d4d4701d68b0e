#include "broker/session/handshake/auth_exchange.h"

#include "broker/mqtt/decoder.h"
#include "broker/session/client_rights.h"
#include "broker/session/handshake/connect_checks.h"
#include "broker/session/send.h"

namespace tern::session {

using mqtt::Reason;

void AuthExchange::OnAuth(Client& client, const mqtt::Frame& frame) {
  const auto auth = mqtt::DecodeAuth(frame, client.terms.version);
  if (!auth) return client.ending().BreakOff(auth.error());
  AuthExchange* const self = client.parts.Find<AuthExchange>();
  const char* error = nullptr;
  if (self == nullptr) {
    error = "AUTH without an authentication method [MQTT-4.12.0-7]";
  } else if (auth->properties.authentication_method != self->method_) {
    error = "the authentication method differs from the one in CONNECT [MQTT-4.12.1-1]";
  } else if (auth->reason != (self->current_ != nullptr ? Reason::kContinueAuthentication
                                                        : Reason::kReAuthenticate)) {
    error = "unexpected AUTH packet";
  } else if (self->current_ != nullptr) {
    self->Continue(auth->properties.authentication_data);
  } else if (!self->Begin(auth->properties.authentication_data)) {
    client.ending().Close(Reason::kNotAuthorized,
                          "the authentication method is no longer configured",
                          net::CloseCause::kProtocol);
  }
  if (error != nullptr) client.ending().BreakOff({Reason::kProtocolError, error});
}

bool AuthExchange::Begin(Data data) {
  current_ = client_.sessions.gate().Begin(method_, MakeCredentials(client_, nullptr));
  if (current_ == nullptr) return false;
  Continue(data);
  return true;
}

void AuthExchange::Continue(Data data) {
  const auth::Exchange::Step step = current_->Next(data ? AsText(*data) : "");
  if (!step.done) return SendAuth(Reason::kContinueAuthentication, step.data);
  client_.sessions.gate().CountExchange(step.verdict.reason);
  current_.reset();
  if (client_.phase == Phase::kConnected) return Reauthenticate(step);
  client_.phase = Phase::kAuthenticating;
  client_.PauseForReply();
  client_.handshake()->OnAuthenticated(step.verdict, step.data);
}

void AuthExchange::Reauthenticate(const auth::Exchange::Step& step) {
  const auth::Verdict& verdict = step.verdict;
  if (verdict.reason != Reason::kSuccess) {
    return client_.ending().Close(Reason::kNotAuthorized, verdict.why, net::CloseCause::kProtocol,
                                  verdict.rule);
  }
  // The subscriptions and the queue belong to the user who opened the session.
  if (verdict.identity->user_name != GetSubject(client_).identity().user_name) {
    return client_.ending().Close(Reason::kNotAuthorized, "re-authentication as another user",
                                  net::CloseCause::kProtocol, "auth");
  }
  client_.subject = client_.sessions.gate().Enter(BindToListener(client_, verdict.identity));
  RefreshRights(client_);
  SendAuth(Reason::kSuccess, step.data);
}

void AuthExchange::SendAuth(Reason reason, std::string_view data) {
  mqtt::Auth auth;
  auth.reason = reason;
  auth.properties.authentication_method = method_;  // [MQTT-4.12.0-5]
  if (!data.empty()) auth.properties.authentication_data = AsBytes(data);
  Send(client_.connection, client_.terms, auth);
}

}  // namespace tern::session
