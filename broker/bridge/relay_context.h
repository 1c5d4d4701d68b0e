// What the two directions of a connected bridge share.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "broker/bridge/endpoint.h"
#include "broker/bridge/failure.h"
#include "broker/bridge/handshake.h"
#include "broker/bridge/loop_guard.h"
#include "broker/bridge/poison_detector.h"
#include "broker/bridge/remote_values.h"
#include "broker/bridge/status.h"
#include "broker/bridge/topic_map.h"
#include "broker/mqtt/utf8.h"
#include "broker/session/sessions.h"
#include "storage/base/line_limit.h"
#include "storage/base/log.h"

namespace tern::bridge {

// What one connection leaves to the next on the same node. No guarantee depends on it.
struct RelayHistory {
  RemoteValues remote_values;
  PoisonDetector poison;
  // So many messages of QoS > 0, and replayed values of QoS 0, are sent one at a time. Nothing then
  // overtakes a message at fault or is repeated with it.
  std::uint32_t single_messages = 0;
  std::uint32_t single_replays = 0;
  // Further keep alive intervals for a single message, which may be too large for a slow line.
  std::uint32_t extra_intervals = 0;
};

struct RelayContext {
  session::Sessions& sessions;
  const TopicMap& topics;
  Endpoint& local;
  Endpoint& remote;
  Monitor& monitor;
  const RemoteTerms terms;
  LoopGuard loop_guard;
  RelayHistory& history;
  std::string_view tenant = {};
  log::LineLimit drop_lines{10};

  // Counts a drop in `flow`, which is one of the monitor's, and logs at most ten per second.
  void RecordDrop(FlowCounters& flow, Drop drop, std::string_view topic,
                  std::string_view detail = {}) {
    flow.dropped[static_cast<std::size_t>(drop)].Add();
    const auto now = std::chrono::milliseconds(remote.connection().reactor().now_ms());
    const auto admitted = drop_lines.Admit(now);
    if (!admitted) return;
    const std::string shown = mqtt::ValidUtf8String(topic) ? std::string(topic) : QuoteText(topic);
    log::Warn("bridge dropped a message", {{"bridge", monitor.name()},
                                           {"direction", &flow == &monitor.out ? "out" : "in"},
                                           {"reason", ToString(drop)},
                                           {"topic", shown},
                                           {"detail", detail},
                                           {"suppressed", admitted->suppressed}});
  }
};

}  // namespace tern::bridge
