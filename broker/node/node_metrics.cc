// Which counters of which thread make up which metric (CONTRACT, "Metrics").

#include <array>
#include <memory>
#include <span>
#include <string>

#include "broker/node/cluster_metrics.h"
#include "broker/node/node.h"
#include "broker/node/storage_metrics.h"

namespace tern::node {

namespace {

using admin::Metrics;

void AddSessionCounters(Metrics& metrics, const session::Counters& counters) {
  for (std::size_t qos = 0; qos < 3; ++qos) {
    const admin::Labels label{{"qos", std::to_string(qos)}};
    metrics.AddCounter("ternmq_messages_received_total", "PUBLISH packets from clients.", label,
                       counters.received[qos]);
    metrics.AddCounter("ternmq_messages_sent_total", "PUBLISH packets to clients.", label,
                       counters.sent[qos]);
  }
  for (std::size_t i = 0; i < session::kDropReasons; ++i) {
    const auto reason = static_cast<session::DropReason>(i);
    metrics.AddCounter("ternmq_messages_dropped_total",
                       "Messages, or one subscriber's copy of them, that came to nothing.",
                       {{"reason", std::string(session::ToString(reason))}}, counters.dropped[i]);
  }
  constexpr std::string_view kAckSeconds = "ternmq_publish_ack_seconds";
  constexpr std::string_view kAckHelp =
      "From PUBLISH to PUBACK or PUBREC, in times of turns: `direct`, or `durable` with the answer "
      "of "
      "the session store.";
  metrics.AddHistogram(kAckSeconds, kAckHelp, {{"path", "direct"}}, counters.publish_ack_direct);
  metrics.AddHistogram(kAckSeconds, kAckHelp, {{"path", "durable"}}, counters.publish_ack_durable);
  metrics.AddGauge("ternmq_connections", "Clients that are connected.", {}, counters.connected);
  metrics.AddGauge("ternmq_sessions", "Sessions, by kind.", {{"kind", "ephemeral"}},
                   counters.ephemeral);
  metrics.AddGauge("ternmq_subscriptions", "Subscriptions of all sessions.", {},
                   counters.subscriptions);
  metrics.AddGauge("ternmq_queued_messages", "Deliveries that sessions are owed.", {},
                   counters.queued);
  metrics.AddGauge("ternmq_queued_bytes", "Bytes of messages that wait on reactors for a window.",
                   {}, counters.queued_bytes);
  metrics.AddGauge("ternmq_inflight_messages", "Deliveries that await an acknowledgement.", {},
                   counters.inflight);
  metrics.AddCounter("ternmq_connects_total", "Answers to CONNECT.", {{"result", "accepted"}},
                     counters.connect_accepted);
  metrics.AddCounter("ternmq_connects_total", "Answers to CONNECT.", {{"result", "refused"}},
                     counters.connect_refused);
  metrics.AddCounter("ternmq_timeouts_total", "Connections that ran out of time.",
                     {{"kind", "connect"}}, counters.connect_timeouts);
  metrics.AddCounter("ternmq_timeouts_total", "Connections that ran out of time.",
                     {{"kind", "keep_alive"}}, counters.keep_alive_timeouts);
  metrics.AddCounter("ternmq_timeouts_total", "Connections that ran out of time.",
                     {{"kind", "progress"}}, counters.progress_timeouts);
  metrics.AddCounter("ternmq_sessions_taken_over_total",
                     "Connections that another one with the same client identifier replaced.", {},
                     counters.taken_over);
  metrics.AddCounter("ternmq_protocol_errors_total", "Connections ended for what they sent.", {},
                     counters.malformed);
  for (std::size_t code = 0; code < counters.disconnected.size(); ++code) {
    const auto name = mqtt::Name(static_cast<mqtt::Reason>(code));
    if (name == "unknown reason") continue;
    metrics.AddCounter("ternmq_disconnections_total", "Connections that ended, by reason.",
                       {{"reason", std::string(name)}}, counters.disconnected[code]);
  }
}

void AddAnswers(Metrics& metrics, std::string_view provider,
                const std::array<Counter, auth::kResults>& answers) {
  for (std::size_t i = 0; i < auth::kResults; ++i) {
    const auto result = static_cast<auth::Result>(i);
    metrics.AddCounter(
        "ternmq_auth_total", "Answers to the question who a client is.",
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
  metrics.AddHistogram("ternmq_auth_seconds", "Time until a provider has answered.", {},
                       counters.seconds);
  constexpr std::string_view kCache = "ternmq_acl_cache_total";
  constexpr std::string_view kCacheHelp = "Access decisions, by whether the cache knew them.";
  metrics.AddCounter(kCache, kCacheHelp, {{"result", "hit"}}, counters.cache_hits);
  metrics.AddCounter(kCache, kCacheHelp, {{"result", "miss"}}, counters.cache_misses);
  constexpr std::string_view kDenied = "ternmq_acl_denied_total";
  constexpr std::string_view kDeniedHelp = "What clients may not do, by what they wanted.";
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "publish"}}, counters.denied_publishes);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "subscribe"}},
                     counters.denied_subscriptions);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "receive"}}, counters.denied_deliveries);
  metrics.AddCounter(kDenied, kDeniedHelp, {{"action", "retained"}}, counters.denied_retained);
  metrics.AddCounter("ternmq_auth_revoked_total",
                     "Connections ended because a reload took their credentials away.", {},
                     counters.revoked);
}

void AddAuthority(Metrics& metrics, const auth::Authority& authority) {
  constexpr std::string_view kReloads = "ternmq_auth_reloads_total";
  constexpr std::string_view kHelp = "Reloads of passwords and access rules.";
  metrics.AddCounter(kReloads, kHelp, {{"result", "done"}}, authority.counters().reloads);
  metrics.AddCounter(kReloads, kHelp, {{"result", "failed"}}, authority.counters().failed_reloads);
  metrics.AddGauge("ternmq_auth_queue", "Passwords that wait to be checked.", {},
                   [&authority] { return static_cast<double>(authority.hash_queue()); });
  if (authority.http() == nullptr) return;
  const auth::HttpProvider& http = *authority.http();
  constexpr std::string_view kHttp = "ternmq_auth_http_total";
  constexpr std::string_view kHttpHelp = "Questions to the HTTP service, by what became of them.";
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "sent"}}, http.counters().requests);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "failed"}}, http.counters().failures);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "cached"}}, http.counters().cache_hits);
  metrics.AddCounter(kHttp, kHttpHelp, {{"result", "left_alone"}}, http.counters().refused);
  metrics.AddGauge("ternmq_auth_http_active", "Requests to the HTTP service in progress.", {},
                   http.counters().active);
  metrics.AddGauge("ternmq_auth_http_broken", "1 while the HTTP service is left alone.", {},
                   http.counters().open);
  metrics.AddGauge("ternmq_auth_http_queue", "Clients that wait for the HTTP service.", {},
                   [&http] { return static_cast<double>(http.queue()); });
}

void AddReactorCounters(Metrics& metrics, const net::Reactor& reactor) {
  const net::ReactorCounters& counters = reactor.counters();
  metrics.AddCounter("ternmq_bytes_received_total", "Bytes read from clients.", {},
                     counters.bytes_in);
  metrics.AddCounter("ternmq_bytes_sent_total", "Bytes written to clients.", {},
                     counters.bytes_out);
  metrics.AddCounter("ternmq_socket_reads_total", "System calls that read from clients.", {},
                     counters.reads);
  metrics.AddCounter("ternmq_socket_writes_total", "System calls that wrote to clients.", {},
                     counters.writes);
  metrics.AddGauge("ternmq_partial_input_bytes", "Bytes of packets that are not complete yet.", {},
                   counters.partial_input_bytes);
  metrics.AddGauge("ternmq_output_bytes", "Bytes that clients have not read yet.", {},
                   counters.output_bytes);
  metrics.AddGauge("ternmq_congested_connections",
                   "Connections whose output is above the high-water mark.", {},
                   counters.congested);
  for (std::size_t i = 0; i < net::kCloseCauses; ++i) {
    const auto cause = static_cast<net::CloseCause>(i);
    metrics.AddCounter("ternmq_connections_closed_total", "Network connections closed, by cause.",
                       {{"cause", std::string(net::ToString(cause))}}, counters.closed[i]);
  }
  for (std::size_t i = 0; i < net::kPauseCauses; ++i) {
    const auto cause = static_cast<net::PauseCause>(i);
    metrics.AddCounter("ternmq_reading_paused_total", "Times that reading paused, by cause.",
                       {{"cause", std::string(net::ToString(cause))}}, counters.paused[i]);
  }
  metrics.AddHistogram("ternmq_turn_seconds", "Length of a reactor's turn.", {},
                       reactor.loop_counters().turn_seconds);
}

void AddStoreCounters(Metrics& metrics, const replica::StoreCounters& counters) {
  metrics.AddGauge("ternmq_sessions", "Sessions, by kind.", {{"kind", "durable"}},
                   counters.sessions);
  metrics.AddGauge("ternmq_subscriptions", "Subscriptions of all sessions.", {},
                   counters.subscriptions);
  metrics.AddGauge("ternmq_queued_messages", "Deliveries that sessions are owed.", {},
                   counters.queued);
  metrics.AddGauge("ternmq_queue_memory_bytes",
                   "Queued messages that are in memory; others are in the tables alone.", {},
                   counters.queue_memory);
  metrics.AddCounter("ternmq_queue_pages_total", "Pages of queued messages read from the tables.",
                     {}, counters.pages);
  metrics.AddGauge("ternmq_retained_messages", "Retained messages.", {}, counters.retained);
  metrics.AddGauge("ternmq_retained_bytes", "Bytes of retained messages.", {},
                   counters.retained_bytes);
  metrics.AddCounter("ternmq_wills_published_total", "Will messages published.", {},
                     counters.wills_published);
  metrics.AddGauge("ternmq_connects_queued",
                   "CONNECTs that wait for their turn at the store that this node leads.", {},
                   counters.claims_queued);
  metrics.AddGauge(
      "ternmq_connects_behind_wills",
      "CONNECTs that wait until the retained will of the connection before is published.", {},
      counters.claims_behind_wills);
  metrics.AddCounter("ternmq_sessions_expired_total", "Durable sessions that expired.", {},
                     counters.sessions_expired);
}

void AddListener(Metrics& metrics, const net::Acceptor& acceptor, std::size_t listener) {
  const admin::Labels label{{"listener", acceptor.bind(listener)}};
  const net::ListenerCounters& counters = acceptor.listener_counters(listener);
  metrics.AddCounter("ternmq_connections_total", "Network connections accepted.", label,
                     counters.accepted);
  constexpr std::string_view kRefused = "ternmq_connections_refused_total";
  constexpr std::string_view kHelp = "Network connections closed at once, by reason.";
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
        "ternmq_handshakes_total",
        "What precedes MQTT (PROXY header, TLS, WebSocket), by how it ended.",
        {{"listener", acceptor.bind(listener)}, {"result", std::string(net::ToString(end))}},
        [&state, end] { return static_cast<double>(state.handshakes(end)); });
  }
}

void AddDisk(Metrics& metrics, const admission::DiskWatch& disk,
             const admission::DiskGauge& gauge) {
  metrics.AddGauge("ternmq_disk_free_bytes", "Free room on the device of node.data_dir.", {},
                   disk.free_bytes());
  metrics.AddGauge("ternmq_disk_full",
                   "1 while messages of QoS 1 and 2 are refused for want of room.", {},
                   [&gauge] { return gauge.full() ? 1.0 : 0.0; });
  metrics.AddCounter("ternmq_disk_full_total", "Times that the device became full.", {},
                     disk.times_full());
}

void AddAdmission(Metrics& metrics, const admission::Entrance& entrance,
                  const admission::Guard& guard, const admission::MemoryWatch& memory) {
  for (std::size_t i = 1; i < net::kEntries; ++i) {
    const auto entry = static_cast<net::Entry>(i);
    metrics.AddCounter("ternmq_connections_turned_away_total",
                       "Connections that were not let in before CONNECT, by reason.",
                       {{"reason", std::string(admission::ToString(entry))}},
                       entrance.refused(entry));
  }
  constexpr std::string_view kClients = "ternmq_clients_turned_away_total";
  constexpr std::string_view kHelp = "CONNECT packets that were refused for who sent them.";
  metrics.AddCounter(kClients, kHelp, {{"reason", "banned"}}, guard.banned());
  metrics.AddCounter(kClients, kHelp, {{"reason", "flapping"}}, guard.flapping());
  metrics.AddGauge("ternmq_memory_used_bytes", "Memory of this process that counts for its budget.",
                   {}, memory.used_bytes());
  metrics.AddGauge("ternmq_memory_budget_bytes", "What node.memory allows.", {},
                   [&memory] { return static_cast<double>(memory.budget_bytes()); });
  constexpr std::string_view kTimes = "ternmq_memory_pressure_total";
  constexpr std::string_view kTimesHelp = "Times that memory came near its budget, by level.";
  metrics.AddCounter(kTimes, kTimesHelp, {{"level", "high"}}, memory.times_high());
  metrics.AddCounter(kTimes, kTimesHelp, {{"level", "full"}}, memory.times_full());
}

}  // namespace

void Node::RegisterMetrics() {
  admin::AddProcessMetrics(metrics_);
  metrics_.AddGauge(
      "ternmq_reserved_fds",
      "File descriptors that clients cannot use: reserved for storage, peers and the admin port.",
      {}, [this] { return static_cast<double>(file_budget_.reserve); });
  for (const auto& sessions : sessions_) {
    AddSessionCounters(metrics_, sessions->counters());
    AddGateCounters(metrics_, sessions->gate_counters(), authority_.chain());
  }
  AddAuthority(metrics_, authority_);
  AddSessionCounters(metrics_, store_.counters());
  AddSessionCounters(metrics_, calls_->client().counters());
  for (const auto& reactor : reactors_) AddReactorCounters(metrics_, *reactor);
  metrics_.AddHistogram("ternmq_store_turn_seconds",
                        "Length of a turn of the store's thread, which also renews the lease.", {},
                        store_.loop().loop_counters().turn_seconds);
  for (const auto& section : store_.leaders().sections()) {
    AddStoreCounters(metrics_, section->store_counters());
  }
  for (std::size_t i = 0; i < acceptor_->listeners(); ++i) AddListener(metrics_, *acceptor_, i);
  AddStorageMetrics(metrics_, storage_);
  AddGroupMetrics(metrics_, *groups_);
  if (cluster_ != nullptr) AddClusterMetrics(metrics_, *cluster_, *store_.cluster());
  AddDisk(metrics_, *disk_watch_, disk_);
  AddAdmission(metrics_, entrance_, guard_, *memory_watch_);
  listeners_.RegisterMetrics(metrics_);
  for (const auto& handshaker : handshakers_) {
    metrics_.AddGauge("ternmq_handshakes_in_progress",
                      "Connections that are not ready for MQTT yet.", {},
                      [&h = *handshaker] { return static_cast<double>(h.load()); });
  }
}

}  // namespace tern::node
