// What the two directions of a connected bridge share.
#pragma once

#include <chrono>
#include <cstddef>
#include <string_view>

#include "broker/bridge/endpoint.h"
#include "broker/bridge/handshake.h"
#include "broker/bridge/loop_guard.h"
#include "broker/bridge/status.h"
#include "broker/bridge/topic_map.h"
#include "broker/config/settings.h"
#include "broker/session/packet_limit.h"
#include "storage/base/line_limit.h"
#include "storage/base/log.h"

namespace tern::bridge {

struct RelayContext {
  const config::Mqtt& local_limits;
  const TopicMap& topics;
  Endpoint& local;
  Endpoint& remote;
  Monitor& monitor;
  const RemoteTerms terms;
  LoopGuard loop_guard;
  const session::PacketLimit& local_packet_limit;
  log::LineLimit drop_lines{1};

  // Counts a drop in `flow`, which is one of the monitor's, and logs at most one per second.
  void RecordDrop(FlowCounters& flow, Drop drop, std::string_view topic,
                  std::string_view detail = {}) {
    flow.dropped[static_cast<std::size_t>(drop)].Add();
    const auto now = std::chrono::milliseconds(remote.connection().reactor().now_ms());
    const auto admitted = drop_lines.Admit(now);
    if (!admitted) return;
    log::Warn("bridge dropped a message", {{"bridge", monitor.name()},
                                           {"direction", &flow == &monitor.out ? "out" : "in"},
                                           {"reason", ToString(drop)},
                                           {"topic", topic},
                                           {"detail", detail},
                                           {"suppressed", admitted->suppressed}});
  }
};

}  // namespace tern::bridge
