// The state that the handlers of one ShardLeader share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/session/observe/client_history.h"
#include "broker/session/observe/limit_log.h"
#include "broker/session/observe/trace.h"
#include "broker/session/route/publisher.h"
#include "broker/store/leader/earlier_picks.h"
#include "broker/store/leader/leader_output.h"
#include "broker/store/leader/led_session.h"
#include "broker/store/leader/node_context.h"
#include "broker/store/leader/owner_table.h"
#include "broker/store/leader/store_counters.h"
#include "broker/store/leader/stuck_sessions.h"
#include "broker/store/leader/subscriber_lists.h"
#include "broker/store/leader/waiters.h"
#include "broker/store/retained/recent_writes.h"
#include "broker/store/retained/retained_clock.h"
#include "broker/store/retained/retained_view.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

// What the owner of a leader updates before each Flush().
struct LeaderConditions {
  // The index has the subscriptions of all nodes. The outbox waits for that (G3).
  bool knows_routes = false;
  // Bytes of queued messages to keep in memory.
  std::uint64_t queue_memory = UINT64_MAX;
};

struct LeaderContext {
  LeaderContext(NodeContext& node_context, std::uint32_t number);

  NodeContext& node;
  const config::Mqtt& settings;
  session::Counters& counters;
  const std::uint32_t shard;
  const Shard* state = nullptr;
  TenantCounts* tenant_counts = nullptr;  // of `state`
  LeaderConditions conditions;
  std::int64_t now_ms = 0;       // of the loop
  std::uint64_t message_ms = 0;  // see MessageClock; advances only while it leads
  bool leads = false;
  bool is_draining = false;   // before a split
  bool is_upgrading = false;  // see ShardUpgrade

  LeaderOutput output;
  OutputEvents events{output};
  StoreCounters store_counters;
  session::LimitLog limit_log;
  session::ClientHistory history;  // outlasts a leadership
  session::Tracer tracer;

  OwnerTable owners;              // waiting claims included
  std::size_t claims_in_log = 0;  // proposed in this leadership, and not applied
  // The connections of nodes that were declared down, until all of them have been ended.
  std::map<NodeNumber, std::vector<net::ConnectionHandle>> lost_nodes;

  SubscriberLists lists;
  session::Publisher publisher;
  Waiters waiters;
  std::uint32_t leadership = 1;  // counts them
  EarlierPicks earlier_picks;
  RetainedView retained;
  RetainedClock retained_clock{shard};
  RecentWrites recent_writes;
  StuckSessions stuck_sessions;
  LeaderBodies bodies;
  BodyId last_body_id = 0;

  // Waiters::Arrive(). The last one answers the client or the outbox that waits.
  void CountArrival(std::uint32_t waiter);
  // For the history. An empty `topic` is not known.
  void RecordDrop(std::string_view client_id, session::DropReason reason, std::string_view topic,
                  std::uint64_t count = 1);
  // For a connection whose own node will not be able to report its end.
  void RecordDisconnect(std::string_view client_id, session::DisconnectReason cause);
  void ReportRoute(const RouteKey& route, bool is_repeat);
  // See SubscriberLists::MakeScope. Empty, too, if the session's rights are not known here.
  [[nodiscard]] std::string MakeScope(const LedSession& session, std::string_view filter) const;

  // No other shard holds retained messages.
  [[nodiscard]] bool holds_all_retained() const {
    return shard == 0 && node.map.CountRetainedShards() == 1;
  }
  [[nodiscard]] std::uint64_t queue_memory_limit() const {
    return std::min(conditions.queue_memory,
                    node.reclaim_bytes != 0 ? node.reclaim_bytes : UINT64_MAX);
  }
  // For a request to another shard or node that the waiter waits for. It has no connection.
  [[nodiscard]] session::Ticket TicketOf(std::uint32_t waiter) const {
    if (waiter == Waiters::kNobody) return {};
    return {{}, std::uint64_t{leadership} << 32U | waiter};
  }
};

}  // namespace tern::replica
