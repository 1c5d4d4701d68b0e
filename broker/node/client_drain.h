// Lets the clients of one reactor go in steps, so that they come to the other nodes one after the
// other and not as a flood.
//
// Life: made with the reactor's sessions, which outlive it. Begin() and End() may be called by any
// thread, the rest is the reactor's.
#pragma once

#include <cstdint>

#include "broker/net/timer_wheel.h"
#include "broker/session/sessions.h"
#include "storage/base/counter.h"

namespace tern::node {

class ClientDrain final : private net::TimerOwner {
 public:
  // All who were there at the beginning are gone after so long.
  static constexpr std::uint64_t kTimeMs = 30'000;

  explicit ClientDrain(session::Sessions& sessions) : sessions_(sessions), timer_(*this) {}

  void Begin();
  // Like Begin(), but within `time_ms`, and End() no longer has an effect.
  void BeginShutdown(std::uint64_t time_ms);
  // Whoever is connected stays.
  void End();
  // Any thread: clients that were there after the last step.
  [[nodiscard]] const Gauge& left() const { return left_; }

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  session::Sessions& sessions_;
  net::Timer timer_;
  bool on_ = false;
  bool is_shutdown_ = false;
  std::uint64_t end_ms_ = 0;
  Gauge left_;
};

}  // namespace tern::node
