// Spaces out the TLS handshakes of the cluster port, so that established connections go first.
//
// gRPC computes handshakes on the peer thread, which also reads heartbeats and answers keepalive
// pings. The pacer starts one handshake and then sets a timer. The later the thread gets to that
// timer, the busier or more starved it is, and the longer the next pause. No handshake waits for
// another one to end, so a slow or silent peer delays nobody.
//
// The queue is bounded by its callers: one entry per outgoing lane, and one for the listener.
// Peer thread, except for GetTotals().
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "cluster/peer/rpc.h"
#include "storage/base/counter.h"

namespace tern::peer {

class HandshakePacer : private Event {
 public:
  using Clock = std::chrono::steady_clock;
  using Start = std::function<void()>;

  static constexpr std::chrono::milliseconds kPauseMin{1};
  static constexpr std::chrono::milliseconds kPauseMax{500};

  explicit HandshakePacer(std::unique_ptr<Timer> timer,
                          std::function<Clock::time_point()> now = Clock::now);

  // Both call `start` when the handshake may begin, which may be at once. Dials and accepts
  // alternate. Dials go in the order in which a node needs their lanes.
  void QueueDial(LaneClass kind, Start start);
  void QueueAccept(Start start);
  // Discards what waits and what is queued later.
  void Stop();

  [[nodiscard]] HandshakeTotals GetTotals() const;

 private:
  void Run(bool ok) override;
  void StartNext(Clock::duration lateness);
  [[nodiscard]] Start TakeNext();

  const std::unique_ptr<Timer> timer_;
  const std::function<Clock::time_point()> now_;
  std::multimap<Clock::time_point, Start> dials_;  // by time of arrival, later for a low priority
  std::deque<Start> accepts_;
  bool accepted_last_ = false;
  bool is_pausing_ = false;
  bool is_stopped_ = false;
  std::chrono::milliseconds pause_ = kPauseMin;
  Clock::time_point pause_end_;
  Clock::time_point next_warning_;
  Counter dialled_;
  Counter accepted_;
  Gauge waiting_;
};

}  // namespace tern::peer
