// What the sessions of a reactor use of their node. All that it refers to outlives them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "broker/admission/disk_gauge.h"
#include "broker/admission/guard.h"
#include "broker/admission/pressure.h"
#include "broker/auth/gate.h"
#include "broker/config/settings.h"
#include "broker/net/door.h"
#include "broker/net/reactor.h"
#include "broker/routing/epoch.h"
#include "broker/routing/index.h"
#include "broker/session/publish/rate_limit.h"
#include "broker/session/route/outbox.h"
#include "broker/session/subscribe/route_feed.h"

namespace tern::hook {
class Hooks;
}  // namespace tern::hook

namespace tern::session {

struct SessionsEnvironment {
  net::Reactor& reactor;
  const config::Mqtt& settings;
  routing::EpochDomain& epochs;
  routing::Index& index;
  auth::Gate::Environment access;
  std::uint64_t seed;
  // For listeners that have no policy of their own.
  auth::ListenerPolicy policy = {};
  // A denied publish of a client before 5.0 ends its connection.
  bool close_denied = false;
  std::uint64_t handoff_bytes_max = Outbox::kBytesMax;  // to one other reactor, see Outbox
  admission::Guard* guard = nullptr;                    // null: no bans and no flapping limit
  const admission::PressureGauge* pressure = nullptr;   // null: memory has no budget
  PublishRates rates = {};                              // of each client
  const admission::DiskGauge* disk = nullptr;           // null: the disk never fills
  const config::Presence* presence = nullptr;           // null: off
  RouteFeed* routes = nullptr;                          // null: there is no other node
  hook::Hooks* hooks = nullptr;                         // null: none
  bool drop_denied_wills = false;                       // instead of refusing the connection
  net::Door* door = nullptr;  // counts and logs clients that are rejected for memory
  std::uint64_t publish_bytes_max = UINT64_MAX;  // of publishes that wait for the store
  std::size_t resumed_clients_max = 16;          // admitted while memory is full
  bool protect_sessions = false;                 // auth.protect_sessions
  std::function<bool()> is_drained = nullptr;    // null on a single node
  std::size_t history_clients = 2048;
  std::uint64_t stream_page_bytes = std::uint64_t{64} << 20U;  // see PageBudget
  std::size_t reactors = 1;                                    // of the node
  bool requires_tenant = false;                                // tenancy.required
  bool expects_tenants = false;  // the configuration mentions them, though none may exist yet
  // Null without tenancy.auto_create. Does not block. Calls `done` once, on any thread, when the
  // tenant is in force on all nodes or could not be created.
  std::function<void(std::string tenant, std::function<void(mqtt::Reason)> done)> create_tenant =
      nullptr;
};

}  // namespace tern::session
