// Carries out a global client's Qos0Turns: holds the QoS 0 in its queue, and releases it.
#pragma once

#include <cstdint>

#include "broker/net/timer_wheel.h"
#include "broker/session/deliver/qos0_turns.h"

namespace tern::session {

class Client;

// All of it requires the client's DeliveryWindow.
class Qos0Pacer final : private net::TimerOwner {
 public:
  [[nodiscard]] static bool IsNeeded(const Client& client);
  explicit Qos0Pacer(Client& client) : client_(client) {}

  // Begins or ends a turn of QoS 1 and 2, if that is due.
  void Update();
  void OnAcknowledged();
  void EndTurn();
  [[nodiscard]] bool holds_qos0() const noexcept { return turns_.holds_qos0(); }

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  Client& client_;
  Qos0Turns turns_;
  net::Timer timer_{*this};
};

}  // namespace tern::session
