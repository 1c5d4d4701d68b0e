// A connection up to its CONNACK. The steps are, in this order:
//
//   negotiate the terms, check the listener's limits      kNew
//   authenticate                                          kExchanging, kAuthenticating
//   enter the tenant, authorize the will, reserve quotas  kAuthenticating
//   claim the client identifier in the store              kClaiming
//
// Any of the later steps may wait, and the connection may end or the rules change meanwhile. So a
// reply finds its handshake again by the connection's handle, and bans and credentials are checked
// once more after authentication. The handshake destroys itself when the claim is granted.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/auth/identity.h"
#include "broker/mqtt/frame.h"
#include "broker/session/handshake/bridge_login.h"
#include "broker/session/handshake/pending_will.h"

namespace tern::session {

class Handshake {
 public:
  explicit Handshake(Client& client);

  // `rest`: the input that has been read behind the frame.
  void OnConnect(const mqtt::Frame& frame, std::span<const std::uint8_t> rest);
  // Instead of CONNECT, for a bridge that this node runs.
  void LogInBridge(const BridgeLogin& login);
  // `data` is the last of an authentication exchange, for CONNACK.
  void OnAuthenticated(auth::Verdict verdict, std::string data = {});
  void OnClaimed(const ClaimAnswer& answer);
  void Refuse(mqtt::Reason reason, std::string_view why, const char* rule = "");

  // As the client claims it, for the log of a refusal.
  [[nodiscard]] const std::string& user_name() const noexcept { return user_name_; }

 private:
  // Returns whether there was a refusal.
  bool RefuseIf(const std::optional<Refusal>& refusal);
  void Authenticate(const mqtt::Connect& connect);
  void EnterTenant(auth::Verdict verdict, bool may_create);
  void CreateTenant(std::string_view name, const auth::Verdict& verdict);
  [[nodiscard]] std::optional<Refusal> MountTopics(std::string_view tenant);
  void Admit(const std::shared_ptr<const auth::Identity>& identity);
  void ReserveQuotas();
  void Claim();
  void OnBridgeClaimed(const ClaimAnswer& answer);
  void SendConnack(bool session_present);
  void EmitHookEvent();

  Client& client_;
  PendingWill will_{client_};
  std::string user_name_;
  std::string exchange_data_;
  const bool waited_for_lease_;
  bool must_resume_ = false;  // Memory is full, so a new session is rejected.
};

}  // namespace tern::session
