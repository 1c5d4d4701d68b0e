// Enhanced authentication (section 4.12): the AUTH packets of CONNECT and of re-authentication.

#include <string>
#include <utility>

#include "broker/session/client.h"
#include "broker/session/send.h"
#include "broker/session/sessions.h"

namespace tern::session {

namespace {

using mqtt::Reason;

std::span<const std::uint8_t> Octets(std::string_view text) {
  return {reinterpret_cast<const std::uint8_t*>(text.data()), text.size()};
}

}  // namespace

void Client::BeginExchange(const mqtt::Connect& connect) {
  const std::string_view method = *connect.properties.authentication_method;
  auto exchange = sessions_.gate().Begin(method, MakeCredentials());
  if (exchange == nullptr) {
    return Refuse(Reason::kBadAuthenticationMethod,
                  "unsupported authentication method [MQTT-4.12.0-1]", "auth.scram_file");
  }
  enhanced_ = std::make_unique<Enhanced>();
  enhanced_->method = method;
  enhanced_->exchange = std::move(exchange);
  // The time for CONNECT goes on: it is over when the exchange is.
  state_ = State::kExchanging;
  const auto data = connect.properties.authentication_data;
  ContinueExchange(data ? *data : std::span<const std::uint8_t>());
}

void Client::ContinueExchange(std::span<const std::uint8_t> data) {
  const auth::Exchange::Step step =
      enhanced_->exchange->Next({reinterpret_cast<const char*>(data.data()), data.size()});
  if (!step.done) return SendAuth(Reason::kContinueAuthentication, step.data);
  sessions_.gate().CountExchange(step.verdict.reason);
  enhanced_->exchange.reset();
  if (state_ == State::kConnected) return ReAuthenticated(step);
  connecting_->last_data = step.data;
  state_ = State::kAuthenticating;
  WaitForAnswer();
  Authenticated(step.verdict);
}

void Client::ReAuthenticated(const auth::Exchange::Step& step) {
  if (step.verdict.reason != Reason::kSuccess) {
    return Close(Reason::kNotAuthorized, step.verdict.why, net::CloseCause::kProtocol,
                 step.verdict.rule);
  }
  // Subscriptions and queue belong to the user who opened the session.
  if (step.verdict.identity->user_name != Who().identity().user_name) {
    return Close(Reason::kNotAuthorized, "re-authentication as another user",
                 net::CloseCause::kProtocol, "auth");
  }
  subject_ = sessions_.gate().Enter(BindToListener(step.verdict.identity));
  AccessChanged();
  SendAuth(Reason::kSuccess, step.data);
}

void Client::SendAuth(Reason reason, std::string_view data) {
  mqtt::Auth auth;
  auth.reason = reason;
  auth.properties.authentication_method = enhanced_->method;  // [MQTT-4.12.0-5]
  if (!data.empty()) auth.properties.authentication_data = Octets(data);
  Send(connection_, terms_, auth);
}

void Client::OnAuth(const mqtt::Frame& frame) {
  const auto auth = mqtt::DecodeAuth(frame, terms_.version);
  if (!auth) return BreakOff(auth.error());
  if (enhanced_ == nullptr) {
    return BreakOff(
        {Reason::kProtocolError, "AUTH without an authentication method [MQTT-4.12.0-7]"});
  }
  const bool begins = auth->reason == Reason::kReAuthenticate;
  const bool continues = auth->reason == Reason::kContinueAuthentication;
  if (auth->properties.authentication_method != enhanced_->method) {
    return BreakOff({Reason::kProtocolError,
                     "the authentication method differs from the one in CONNECT [MQTT-4.12.1-1]"});
  }
  const bool going_on = enhanced_->exchange != nullptr;
  const bool possible = going_on ? continues : begins && state_ == State::kConnected;
  if (!possible) {
    return BreakOff({Reason::kProtocolError, "unexpected AUTH packet"});
  }
  if (begins) enhanced_->exchange = sessions_.gate().Begin(enhanced_->method, MakeCredentials());
  if (enhanced_->exchange == nullptr) {
    return Close(Reason::kNotAuthorized, "the authentication method is no longer configured",
                 net::CloseCause::kProtocol);
  }
  const auto data = auth->properties.authentication_data;
  ContinueExchange(data ? *data : std::span<const std::uint8_t>());
}

}  // namespace tern::session
