// All deadlines of a client, on one timer.
//
// The timer is never later than the first deadline, but may be earlier: a packet does not move it.
// When it fires, each deadline is computed from the state of its part.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/net/handler.h"
#include "broker/net/timer_wheel.h"

namespace tern::session {

class Client;

// It exists only as Client::deadlines.
class Deadlines {
 public:
  Deadlines();

  // For the step of the handshake that begins now.
  void LimitHandshake(std::uint64_t timeout_ms);
  // Sets the timer to the first deadline of a connected client.
  void Rearm(std::uint64_t now_ms);
  // A part has a new deadline.
  void WakeBy(std::uint64_t due_ms);
  // The same after a publish, which may have had to wait or was refused.
  void WatchPublishes();

  // Keep alive counts bytes, because a client cannot send PINGREQ in the middle of a packet.
  void OnInput(std::size_t bytes, const net::InputResult& result);
  void ForgetPartialPacket() noexcept { has_partial_packet_ = false; }

 private:
  struct Waker;

  [[nodiscard]] inline Client& owner() const noexcept;
  void OnTimer(std::uint64_t now_ms);
  void TimeOutHandshake(std::uint64_t now_ms);
  // Returns true if the connection is closing.
  [[nodiscard]] bool CloseIfOverdue(std::uint64_t now_ms);
  // When the last packet came, as far as keep alive is concerned [MQTT-3.1.2-22].
  [[nodiscard]] std::uint64_t GetLastPacketMs() const;

  net::Timer timer_;                    // first, so that the Waker finds this object
  std::uint32_t partial_since_ms_ = 0;  // the low bits of the time
  bool has_partial_packet_ = false;
};

}  // namespace tern::session
