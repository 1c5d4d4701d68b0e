// Publishes the values under $SYS/broker/ at their interval, as a client of the node's first
// reactor would: retained, QoS 0, to whoever subscribed. (Clients may publish only their own
// state topic there.) A node of several tells its own clients only, and nothing is retained.
//
// Life: made by the node with its reactors, Start()ed once before or after they are, destroyed when
// the reactor's thread has ended. Home: that reactor.
#pragma once

#include <string_view>

#include "broker/admin/sys_topics.h"
#include "broker/net/timer_wheel.h"
#include "broker/routing/match_buffer.h"
#include "broker/session/sessions.h"

namespace tern::metrics {

class SysPublisher final : private net::TimerOwner {
 public:
  // `home` must outlive this.
  SysPublisher(session::Sessions& home, admin::SysTopics topics);

  // Any thread. Everything is published at once for the first time.
  void Start();

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  void Publish(std::string_view topic, std::string_view text);

  session::Sessions& home_;
  admin::SysTopics topics_;
  routing::MatchBuffer found_;
  net::Timer timer_;
};

}  // namespace tern::metrics
