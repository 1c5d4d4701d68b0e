// Which counters of which thread make up which metric (CONTRACT, "Metrics").

#include "broker/metrics/node_metrics.h"

#include <array>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/handlers/overview_service.h"
#include "broker/metrics/bridge_metrics.h"
#include "broker/metrics/cluster_metrics.h"
#include "broker/metrics/hook_metrics.h"
#include "broker/metrics/storage_metrics.h"
#include "broker/metrics/stream_metrics.h"

namespace tern::metrics {

namespace {

using admin::Metrics;

void AddSessionCounters(Metrics& metrics, const session::Counters& counters) {
  for (std::size_t qos = 0; qos < 3; ++qos) {
    const admin::Labels label{{"qos", std::to_string(qos)}};
    metrics.AddCounter("ternmq_messages_received_total", "PUBLISH packets received from clients.",
                       label, counters.received[qos]);
    metrics.AddCounter("ternmq_messages_sent_total", "PUBLISH packets sent to clients.", label,
                       counters.sent[qos]);
  }
  for (std::size_t i = 0; i < session::kDropReasons; ++i) {
    const auto reason = static_cast<session::DropReason>(i);
    metrics.AddCounter(
        "ternmq_messages_dropped_total",
        "Messages, or individual deliveries to a subscriber, that were dropped, by reason.",
        {{"reason", std::string(session::ToString(reason))}}, counters.dropped[i]);
  }
  for (const auto& [reason, counter] :
       {std::pair("session_ended", &counters.discarded_with_session),
        std::pair("not_authorized", &counters.discarded_denied)}) {
    metrics.AddCounter(
        "ternmq_messages_discarded_total",
        "Those of the dropped messages that were queued for a durable session that ended, or that "
        "an access rule denied although MQTT 3 had to acknowledge them.",
        {{"reason", reason}}, *counter);
  }
  for (std::size_t i = 0; i < session::kUnorderedCauses.size(); ++i) {
    metrics.AddCounter(
        "ternmq_retained_unordered_total",
        "Retained writes and subscriptions for which a new subscriber is not protected from a "
        "delayed older value, by reason.",
        {{"reason", std::string(session::kUnorderedCauses[i])}}, counters.unordered[i]);
  }
  constexpr std::string_view kAckSeconds = "ternmq_publish_ack_seconds";
  constexpr std::string_view kAckHelp =
      "Latency from PUBLISH to PUBACK or PUBREC, at event-loop resolution. Path `durable` waits "
      "for the session store; `direct` does not.";
  metrics.AddHistogram(kAckSeconds, kAckHelp, {{"path", "direct"}}, counters.publish_ack_direct);
  metrics.AddHistogram(kAckSeconds, kAckHelp, {{"path", "durable"}}, counters.publish_ack_durable);
  metrics.AddGauge("ternmq_connections", "Connected clients.", {}, counters.connected);
  metrics.AddGauge("ternmq_sessions", "Sessions, by kind.", {{"kind", "ephemeral"}},
                   counters.ephemeral);
  metrics.AddGauge("ternmq_subscriptions", "Subscriptions across all sessions.", {},
                   counters.subscriptions);
  metrics.AddGauge("ternmq_queued_messages", "Messages in session queues.", {}, counters.queued);
  metrics.AddGauge(
      "ternmq_queued_bytes",
      "Bytes of messages queued on reactors, waiting for room in a client's in-flight window.", {},
      counters.queued_bytes);
  metrics.AddGauge("ternmq_inflight_messages", "Messages sent to clients and not yet acknowledged.",
                   {}, counters.inflight);
  metrics.AddCounter("ternmq_connects_total", "CONNECT attempts, by result.",
                     {{"result", "accepted"}}, counters.connect_accepted);
  metrics.AddCounter("ternmq_connects_total", "CONNECT attempts, by result.",
                     {{"result", "refused"}}, counters.connect_refused);
  metrics.AddCounter("ternmq_timeouts_total", "Connections closed by a timeout, by kind.",
                     {{"kind", "connect"}}, counters.connect_timeouts);
  metrics.AddCounter("ternmq_timeouts_total", "Connections closed by a timeout, by kind.",
                     {{"kind", "keep_alive"}}, counters.keep_alive_timeouts);
  metrics.AddCounter("ternmq_timeouts_total", "Connections closed by a timeout, by kind.",
                     {{"kind", "progress"}}, counters.progress_timeouts);
  metrics.AddCounter(
      "ternmq_sessions_taken_over_total",
      "Session takeovers: connections replaced by a new one with the same client identifier.", {},
      counters.taken_over);
  metrics.AddCounter(
      "ternmq_deliveries_outside_mount_total",
      "Messages withheld from a client because their topic lies outside its tenant or mount point.",
      {}, counters.outside_mount);
  metrics.AddCounter("ternmq_protocol_errors_total", "Connections closed for a protocol violation.",
                     {}, counters.malformed);
  for (std::size_t code = 0; code < counters.disconnected.size(); ++code) {
    const auto name = mqtt::Name(static_cast<mqtt::Reason>(code));
    if (name == "unknown reason") continue;
    metrics.AddCounter("ternmq_disconnections_total", "Client disconnections, by MQTT reason.",
                       {{"reason", std::string(name)}}, counters.disconnected[code]);
  }
}

void AddAnswers(Metrics& metrics, std::string_view provider,
                const std::array<Counter, auth::kResults>& answers) {
  for (std::size_t i = 0; i < auth::kResults; ++i) {
    const auto result = static_cast<auth::Result>(i);
    metrics.AddCounter(
        "ternmq_auth_total", "Authentication attempts, by provider and result.",
        {{"provider", std::string(provider)}, {"result", std::string(auth::ToString(result))}},
        answers[i]);
  }
}

void AddGateCounters(Metrics& metrics, const auth::GateCounters& counters,
                     std::span<const std::unique_ptr<auth::Provider>> chain) {
  for (std::size_t i = 0; i < chain.size(); ++i) {
    AddAnswers(metrics, chain[i]->name(), counters.answers[i]);
  }
  AddAnswers(metrics, "none", counters.nobody);
  AddAnswers(metrics, "scram", counters.exchanges);
  metrics.AddHistogram("ternmq_auth_seconds", "Authentication latency.", {}, counters.seconds);
  constexpr std::string_view kCache = "ternmq_acl_cache_total";
  constexpr std::string_view kCacheHelp = "ACL cache lookups, by result.";
  metrics.AddCounter(kCache, kCacheHelp, {{"result", "hit"}}, counters.cache_hits);
  metrics.AddCounter(kCache, kCacheHelp, {{"result", "miss"}}, counters.cache_misses);
  constexpr std::string_view kDenied = "ternmq_acl_denied_total";
  constexpr std::string_view kDeniedHelp = "Operations denied by the ACL, by action.";
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "publish"}}, counters.denied_publishes);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "subscribe"}},
                     counters.denied_subscriptions);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "receive"}}, counters.denied_deliveries);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "retained"}}, counters.denied_retained);
  metrics.AddCounter(
      "ternmq_auth_revoked_total",
      "Connections closed because a reload, a change of a user or a ban revoked their access.", {},
      counters.revoked);
}

void AddAuthority(Metrics& metrics, const NodeSources& node) {
  const auth::Authority& authority = node.authority;
  constexpr std::string_view kReloads = "ternmq_auth_reloads_total";
  constexpr std::string_view kHelp =
      "Reloads of credential and ACL files, by result. Failures include bans and the "
      "configuration.";
  metrics.AddCounter(kReloads, kHelp, {{"result", "done"}}, authority.counters().reloads);
  metrics.AddCounter(kReloads, kHelp, {{"result", "failed"}},
                     [count = node.count_failed_reloads] { return static_cast<double>(count()); });
  metrics.AddGauge("ternmq_auth_queue", "Credential checks waiting for a worker thread.", {},
                   [&authority] { return static_cast<double>(authority.hash_queue()); });
  if (authority.http() == nullptr) return;
  const auth::HttpProvider& http = *authority.http();
  constexpr std::string_view kHttp = "ternmq_auth_http_total";
  constexpr std::string_view kHttpHelp = "Lookups in the HTTP authentication service, by result.";
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "sent"}}, http.counters().requests);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "failed"}}, http.counters().failures);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "cached"}}, http.counters().cache_hits);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "left_alone"}}, http.counters().refused);
  metrics.AddGauge("ternmq_auth_http_active",
                   "Requests in flight to the HTTP authentication service.", {},
                   http.counters().active);
  metrics.AddGauge("ternmq_auth_http_breaker_open",
                   "1 while the circuit breaker of the HTTP authentication service is open.", {},
                   http.counters().open);
  metrics.AddGauge("ternmq_auth_http_queue", "Requests queued for the HTTP authentication service.",
                   {}, [&http] { return static_cast<double>(http.queue()); });
}

void AddReactorCounters(Metrics& metrics, const net::Reactor& reactor) {
  const net::ReactorCounters& counters = reactor.counters();
  metrics.AddCounter("ternmq_bytes_received_total", "Bytes read from clients.", {},
                     counters.bytes_in);
  metrics.AddCounter("ternmq_bytes_sent_total", "Bytes written to clients.", {},
                     counters.bytes_out);
  metrics.AddCounter("ternmq_socket_reads_total", "Read system calls on client sockets.", {},
                     counters.reads);
  metrics.AddCounter("ternmq_socket_writes_total", "Write system calls on client sockets.", {},
                     counters.writes);
  metrics.AddGauge("ternmq_partial_input_bytes", "Bytes buffered for partially received packets.",
                   {}, counters.partial_input_bytes);
  metrics.AddGauge("ternmq_output_bytes", "Bytes in client output buffers.", {},
                   counters.output_bytes);
  metrics.AddGauge("ternmq_congested_connections",
                   "Connections whose output buffer is above the high-water mark.", {},
                   counters.congested);
  for (std::size_t i = 0; i < net::kCloseCauses; ++i) {
    const auto cause = static_cast<net::CloseCause>(i);
    metrics.AddCounter("ternmq_connections_closed_total", "Network connections closed, by cause.",
                       {{"cause", std::string(net::ToString(cause))}}, counters.closed[i]);
  }
  for (std::size_t i = 0; i < net::kPauseCauses; ++i) {
    const auto cause = static_cast<net::PauseCause>(i);
    metrics.AddCounter("ternmq_reading_paused_total",
                       "Times reading from a client was paused (backpressure), by cause.",
                       {{"cause", std::string(net::ToString(cause))}}, counters.paused[i]);
  }
  metrics.AddHistogram("ternmq_turn_seconds",
                       "Duration of one event-loop iteration (turn) of a reactor.", {},
                       reactor.loop_counters().turn_seconds);
}

void AddStoreCounters(Metrics& metrics, const replica::StoreCounters& counters) {
  metrics.AddGauge("ternmq_sessions", "Sessions, by kind.", {{"kind", "durable"}},
                   counters.sessions);
  metrics.AddGauge("ternmq_subscriptions", "Subscriptions across all sessions.", {},
                   counters.subscriptions);
  metrics.AddGauge("ternmq_queued_messages", "Messages in session queues.", {}, counters.queued);
  metrics.AddGauge("ternmq_queue_memory_bytes",
                   "Bytes of queued messages held in memory; the rest is paged out to RocksDB.", {},
                   counters.queue_memory);
  metrics.AddCounter("ternmq_queue_pages_total", "Pages of queued messages read back from RocksDB.",
                     {}, counters.pages);
  metrics.AddGauge("ternmq_stored_bodies",
                   "Large or widely shared payloads that this node stores, counted once per shard.",
                   {}, counters.bodies);
  metrics.AddGauge("ternmq_body_pending_bytes",
                   "Bytes of large payloads that wait to be written to the Raft log in chunks.", {},
                   counters.body_pending_bytes);
  metrics.AddGauge(
      "ternmq_retained_deferred",
      "Retained QoS 0 messages that are only in memory because the Raft log is backlogged.", {},
      counters.retained_deferred);
  metrics.AddGauge("ternmq_retained_messages", "Retained messages.", {}, counters.retained);
  metrics.AddGauge("ternmq_retained_bytes", "Bytes of retained messages.", {},
                   counters.retained_bytes);
  metrics.AddCounter("ternmq_wills_published_total", "Will messages published.", {},
                     counters.wills_published);
  metrics.AddGauge("ternmq_connects_queued",
                   "CONNECTs queued at the session store that this node leads.", {},
                   counters.claims_queued);
  metrics.AddGauge("ternmq_connects_behind_wills",
                   "CONNECTs waiting for the previous connection's will to be published.", {},
                   counters.claims_behind_wills);
  metrics.AddGauge("ternmq_connects_behind_presence",
                   "CONNECTs waiting for a backlog of presence events to be published.", {},
                   counters.claims_behind_events);
  metrics.AddCounter("ternmq_presence_events_total", "Presence events published.", {},
                     counters.presence_events);
  metrics.AddGauge("ternmq_presence_retained", "Retained messages that are presence events.", {},
                   counters.presence_retained);
  metrics.AddCounter(
      "ternmq_presence_not_retained_total",
      "Presence events published but not retained, for lack of room in the retained store.", {},
      counters.presence_not_retained);
  metrics.AddCounter("ternmq_sessions_expired_total", "Durable sessions that expired.", {},
                     counters.sessions_expired);
}

void AddShardLoop(Metrics& metrics, replica::ShardLoop& loop) {
  AddSessionCounters(metrics, loop.counters());
  metrics.AddHistogram("ternmq_store_turn_seconds",
                       "Duration of one event-loop iteration (turn) of a shard thread.", {},
                       loop.loop().loop_counters().turn_seconds);
  metrics.AddCounter("ternmq_group_commit_publishes_total",
                     "Durable publishes that this node, as a leader, delayed for a group commit.",
                     {}, loop.group_commit().delayed());
  metrics.AddGauge("ternmq_group_commit_held",
                   "Durable publishes of this node's clients that wait for the next group commit.",
                   {}, loop.group_commit().held_publishes());
  metrics.AddGauge("ternmq_group_commit_held_acknowledgements",
                   "Acknowledgements of subscribers that wait for the next group commit.", {},
                   loop.group_commit().held_acknowledgements());
  for (const replica::ShardView& shard : loop.view().all())
    AddStoreCounters(metrics, shard.counters());
  metrics.AddGauge("ternmq_store_inbox_tasks",
                   "Batches of requests and other tasks that wait for a shard thread.", {},
                   [&loop] { return static_cast<double>(loop.loop().inbox_depth()); });
  metrics.AddCounter(
      "ternmq_store_parallel_turns_total", "Turns of the shard threads other than the first.", {},
      [&own = loop.loop()] {
        return own.id() == 0 ? 0.0 : static_cast<double>(own.loop_counters().turns.Value());
      });
}

void AddListener(Metrics& metrics, const net::Acceptor& acceptor, std::size_t listener) {
  const admin::Labels label{{"listener", acceptor.bind(listener)}};
  const net::ListenerCounters& counters = acceptor.listener_counters(listener);
  metrics.AddCounter("ternmq_connections_total", "Network connections accepted.", label,
                     counters.accepted);
  constexpr std::string_view kRefused = "ternmq_connections_refused_total";
  constexpr std::string_view kHelp = "Network connections rejected on accept, by reason.";
  metrics.AddCounter(kRefused, kHelp,
                     {{"listener", acceptor.bind(listener)}, {"reason", "max_connections"}},
                     counters.refused_limit);
  metrics.AddCounter(kRefused, kHelp,
                     {{"listener", acceptor.bind(listener)}, {"reason", "no_descriptor"}},
                     counters.refused_descriptors);
  const net::ListenerState& state = acceptor.listener_state(listener);
  for (std::size_t i = 0; i < net::kHandshakeEnds; ++i) {
    const auto end = static_cast<net::HandshakeEnd>(i);
    metrics.AddCounter(
        "ternmq_handshakes_total", "PROXY protocol, TLS and WebSocket handshakes, by result.",
        {{"listener", acceptor.bind(listener)}, {"result", std::string(net::ToString(end))}},
        [&state, end] { return static_cast<double>(state.handshakes(end)); });
  }
}

void AddQuotas(Metrics& metrics, const tenancy::Ledger& ledger) {
  for (std::size_t quota = 0; quota < tenancy::kQuotaKeys.size(); ++quota) {
    metrics.AddCounter("ternmq_quota_rejections_total",
                       "Rejections by the quotas of all tenants; for a rate, pauses of publishers.",
                       {{"quota", std::string(tenancy::kQuotaKeys[quota])}},
                       ledger.counters().rejections[quota]);
  }
  for (std::size_t resource = 0; resource < tenancy::kResourceNames.size(); ++resource) {
    metrics.AddCounter("ternmq_shares_exceeded_total",
                       "Rejections and disconnects because a tenant had used up its share.",
                       {{"resource", std::string(tenancy::kResourceNames[resource])}},
                       ledger.counters().shares_exceeded[resource]);
  }
  metrics.AddGauge("ternmq_quota_waiting",
                   "CONNECT and SUBSCRIBE packets that wait for a decision on a tenant's quota.",
                   {}, ledger.waiting());
  metrics.AddGauge("ternmq_tenants_full", "Tenants that have reached max_stored_bytes.", {},
                   ledger.counters().full);
}

void AddDisk(Metrics& metrics, const admission::DiskWatch& disk,
             const admission::DiskGauge& gauge) {
  metrics.AddGauge("ternmq_disk_free_bytes", "Free space on the file system of node.data_dir.", {},
                   disk.free_bytes());
  metrics.AddGauge("ternmq_disk_full",
                   "1 while QoS 1 and 2 publishes are rejected because this node's disk is full.",
                   {}, [&gauge] { return gauge.full() ? 1.0 : 0.0; });
  metrics.AddGauge(
      "ternmq_peer_disk_full",
      "1 while QoS 1 and 2 publishes are rejected only because another node's disk is full.", {},
      [&gauge] { return gauge.any_full() && !gauge.full() ? 1.0 : 0.0; });
  metrics.AddCounter("ternmq_disk_full_total", "Times the disk became full.", {},
                     disk.times_full());
}

void AddAdmission(Metrics& metrics, const admission::Entrance& entrance,
                  const admission::Guard& guard, const admission::MemoryWatch& memory) {
  for (std::size_t i = 1; i < net::kEntries; ++i) {
    const auto entry = static_cast<net::Entry>(i);
    metrics.AddCounter("ternmq_connections_rejected_total",
                       "Connections rejected by admission control, by reason.",
                       {{"reason", std::string(admission::ToString(entry))}},
                       entrance.refused(entry));
  }
  constexpr std::string_view kClients = "ternmq_clients_rejected_total";
  constexpr std::string_view kHelp =
      "CONNECTs rejected because the client is banned or flapping, by reason.";
  metrics.AddCounter(kClients, kHelp, {{"reason", "banned"}}, guard.banned());
  metrics.AddCounter(kClients, kHelp, {{"reason", "flapping"}}, guard.flapping());
  metrics.AddGauge("ternmq_memory_used_bytes", "Process memory counted against the budget.", {},
                   memory.used_bytes());
  metrics.AddGauge("ternmq_memory_budget_bytes", "Memory budget (node.memory).", {},
                   [&memory] { return static_cast<double>(memory.budget_bytes()); });
  constexpr std::string_view kTimes = "ternmq_memory_pressure_total";
  constexpr std::string_view kTimesHelp =
      "Times memory use crossed a pressure threshold, by level.";
  metrics.AddCounter(kTimes, kTimesHelp, {{"level", "high"}}, memory.times_high());
  metrics.AddCounter(kTimes, kTimesHelp, {{"level", "full"}}, memory.times_full());
  metrics.AddCounter("ternmq_memory_reclaims_total",
                     "Times memory use made the store checkpoint early and page queues out.", {},
                     memory.reclaims());
}

// A node that leads no shard knows nothing of these; a 0 would look like data loss.
void HideUnknownStoreGauges(Metrics& metrics, const replica::ShardLoops& store,
                            const admin::QuorumWatch& quorum) {
  const auto leads = [&store] { return admin::LeadsAnyShard(store); };
  metrics.HideGaugeUnless("ternmq_sessions", {{"kind", "durable"}}, leads);
  for (const char* name :
       {"ternmq_retained_messages", "ternmq_retained_bytes", "ternmq_presence_retained"}) {
    metrics.HideGaugeUnless(name, {}, leads);
  }
  // These include the node's ephemeral sessions.
  for (const char* name : {"ternmq_subscriptions", "ternmq_queued_messages"}) {
    metrics.HideGaugeUnless(name, {}, [&quorum] { return !quorum.GetStatus().lost; });
  }
}

void AddStartingMetric(Metrics& metrics, bool starting) {
  metrics.AddGauge("ternmq_starting",
                   "1 until the node first serves clients; most other metrics are absent then.", {},
                   [starting] { return starting ? 1.0 : 0.0; });
}

}  // namespace

void AddStartupMetrics(Metrics& metrics, std::function<const admin::QuorumWatch*()> get_quorum) {
  admin::AddProcessMetrics(metrics);
  AddStartingMetric(metrics, true);
  metrics.AddCollector([get_quorum = std::move(get_quorum)](Metrics& collected) {
    const admin::QuorumWatch* const quorum = get_quorum();
    if (quorum == nullptr) return;
    quorum->AddMetrics(collected);
    // The alert for a node without a lease must also cover one that has never had one.
    collected.AddGauge("ternmq_lease_remaining_seconds",
                       "Time left on this node's serving lease. At 0 it serves no clients.", {},
                       [] { return 0.0; });
  });
}

void AddTlsMetrics(Metrics& metrics, const std::string& bind, const tls::TlsLayer* layer) {
  for (std::size_t j = 0; j < tls::kHandshakeResults; ++j) {
    const auto result = static_cast<tls::HandshakeResult>(j);
    metrics.AddCounter("ternmq_tls_handshakes_total", "TLS handshakes, by result.",
                       {{"listener", bind}, {"result", std::string(tls::ToString(result))}},
                       [=] { return static_cast<double>(layer->handshakes(result)); });
  }
  metrics.AddCounter("ternmq_tls_resumed_handshakes_total",
                     "Successful TLS handshakes that resumed a session from a ticket.",
                     {{"listener", bind}},
                     [=] { return static_cast<double>(layer->resumptions()); });
  metrics.AddGauge(
      "ternmq_tls_certificate_not_after_seconds",
      "Earliest expiry of the listener's active certificates, in seconds since the Unix epoch.",
      {{"listener", bind}}, [=] { return static_cast<double>(layer->not_after()); });
  constexpr std::string_view kReloads = "ternmq_tls_reloads_total";
  constexpr std::string_view kHelp = "Reloads of the listener's TLS files, by result.";
  metrics.AddCounter(kReloads, kHelp, {{"listener", bind}, {"result", "done"}},
                     [=] { return static_cast<double>(layer->reloads()); });
  metrics.AddCounter(kReloads, kHelp, {{"listener", bind}, {"result", "refused"}},
                     [=] { return static_cast<double>(layer->failed_reloads()); });
  metrics.AddGauge(
      "ternmq_tls_files_refused",
      "1 while the listener's TLS files are invalid and the previous ones remain in use.",
      {{"listener", bind}}, [=] { return layer->stale() ? 1.0 : 0.0; });
}

void AddNodeMetrics(Metrics& metrics, const NodeSources& node) {
  admin::AddProcessMetrics(metrics);
  AddStartingMetric(metrics, false);
  metrics.AddGauge(
      "ternmq_reserved_fds",
      "File descriptors that clients cannot use: reserved for storage, peers and the admin port.",
      {}, [node] { return static_cast<double>(node.reserved_fds); });
  for (const auto& sessions : node.sessions) {
    AddSessionCounters(metrics, sessions->counters());
    AddGateCounters(metrics, sessions->gate().counters(), node.authority.chain());
  }
  AddAuthority(metrics, node);
  AddSessionCounters(metrics, node.calls.client().counters());
  for (const auto& reactor : node.reactors) AddReactorCounters(metrics, *reactor);
  metrics.AddGauge("ternmq_batch_scheduling",
                   "1 while the load has switched this node's threads to SCHED_BATCH, otherwise 0.",
                   {}, node.scheduling.active());
  metrics.AddGauge("ternmq_store_workers", "Threads that run this node's shards.", {},
                   [node] { return static_cast<double>(node.store.all().size()); });
  for (const auto& each : node.store.all()) AddShardLoop(metrics, *each);
  for (std::size_t i = 0; i < node.acceptor.listeners(); ++i)
    AddListener(metrics, node.acceptor, i);
  AddStorageMetrics(metrics, node.data, node.io);
  AddGroupMetrics(metrics, node.store);
  if (node.cluster != nullptr) AddClusterMetrics(metrics, *node.cluster, node.store, *node.quorum);
  AddBridgeMetrics(metrics, node.bridges, node.store);
  AddStreamMetrics(metrics, node.store, node.sinks);
  if (node.cluster != nullptr) {
    HideUnknownStoreGauges(metrics, node.store, *node.quorum);
    node.overview.AddClusterMetrics(metrics);
  }
  AddHookMetrics(metrics, node.hooks);
  metrics.AddGauge("ternmq_admin_feeds", "Live feeds of the admin API that are open.", {},
                   node.calls.feeds().open());
  metrics.AddCounter("ternmq_admin_feed_skipped_total",
                     "Messages that a live feed left out because of its rate limit. Subscribers "
                     "are not affected.",
                     {}, node.calls.feeds().skipped());
  AddDisk(metrics, node.disk_watch, node.disk);
  AddQuotas(metrics, node.store.shared().ledger);
  AddAdmission(metrics, node.entrance, node.guard, node.memory_watch);
  for (const auto& handshaker : node.handshakers) {
    metrics.AddGauge("ternmq_handshakes_in_progress",
                     "Connections in a PROXY protocol, TLS or WebSocket handshake.", {},
                     [&h = *handshaker] { return static_cast<double>(h.load()); });
  }
}

}  // namespace tern::metrics
