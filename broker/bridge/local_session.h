// A bridge's hold on its durable session: a Client of this reactor, at the other end of a pipe
// pair.
//
// Each Claim() uses a new connection. The previous one stays open until the store has handed the
// session over, so no other node can take it in between.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/bridge/endpoint.h"
#include "broker/bridge/environment.h"
#include "broker/bridge/topic_map.h"
#include "broker/session/handshake/bridge_login.h"
#include "broker/session/sessions.h"

namespace tern::bridge {

class LocalSession {
 public:
  LocalSession(session::Sessions& sessions, const Environment& environment,
               session::BridgeObserver& observer, Endpoint::Delegate& delegate);
  ~LocalSession() { Close(); }
  LocalSession(const LocalSession&) = delete;
  LocalSession& operator=(const LocalSession&) = delete;

  // False if no connection could be made. The observer hears the answer, and passes it on.
  [[nodiscard]] bool Claim(const session::BridgeLogin& login);
  void OnClaimed(const session::ClaimAnswer& answer);
  void Close();

  // The rest needs a granted claim.
  [[nodiscard]] Endpoint& endpoint() { return endpoint_; }
  // With No Local and Retain As Published. One call at a time: the observer hears the answer.
  void Subscribe(std::span<const Filter> filters);
  // The same, and queues their retained messages. Only those have a subscription identifier.
  void Replay(std::span<const Filter> filters);
  void Unsubscribe(std::vector<std::string> filters);
  // The observer gets the page.
  void ScanRetained(std::string_view filter, std::string_view cursor);
  void PublishRetained(const mqtt::MessageView& message);

 private:
  [[nodiscard]] bool Connect();
  void ClosePrevious();

  session::Sessions& sessions_;
  const Environment& environment_;
  session::BridgeObserver& observer_;
  Endpoint endpoint_;
  net::ConnectionHandle client_;
  net::ConnectionHandle previous_;  // our end of the connection that is being taken over
  enum class State : std::uint8_t { kClosed, kClaiming, kRefused, kGranted };
  State state_ = State::kClosed;
};

}  // namespace tern::bridge
