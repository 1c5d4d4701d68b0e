// The end of a connection that lingers: the deadline after which it is closed whether or not its
// last bytes were taken. Made by CloseAfterFlush(), so that open connections carry no timer for it.
#pragma once

#include <cstdint>

#include "broker/net/timer_wheel.h"

namespace tern::net {

class Connection;

class Finish final : private TimerOwner {
 public:
  Finish(Connection& connection, std::uint32_t linger_ms);

  void Restart(std::uint32_t linger_ms);

 private:
  void OnTimer(Timer& timer, std::uint64_t now_ms) override;

  Connection& connection_;
  Timer deadline_;
};

}  // namespace tern::net
