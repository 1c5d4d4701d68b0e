// Enhanced authentication (MQTT 5.0, section 4.12): the AUTH packets before CONNACK, and those of
// each re-authentication. Between exchanges it keeps only the method.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "broker/auth/gate.h"
#include "broker/mqtt/frame.h"

namespace tern::session {

class Client;

class AuthExchange {
 public:
  using Data = std::optional<std::span<const std::uint8_t>>;

  AuthExchange(Client& client, std::string_view method) : client_(client), method_(method) {}

  // Also for a client that has named no method.
  static void OnAuth(Client& client, const mqtt::Frame& frame);
  // False if the method is not configured.
  [[nodiscard]] bool Begin(Data data);
  [[nodiscard]] const std::string& method() const noexcept { return method_; }

 private:
  void Continue(Data data);
  void Reauthenticate(const auth::Exchange::Step& step);
  void SendAuth(mqtt::Reason reason, std::string_view data);

  Client& client_;
  const std::string method_;
  std::unique_ptr<auth::Exchange> current_;
};

}  // namespace tern::session
