#include "broker/session/observe/client_facts.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

std::optional<ClientView> GetView(const Client& client) {
  if (client.phase != Phase::kConnected || client.connection.output_ended()) return std::nullopt;
  const Outbound& outbound = client.outbound;
  const std::size_t queued = outbound.queue() == nullptr ? 0 : outbound.queue()->size();
  return ClientView{client.id,
                    client.GetNames().user_name,
                    &client.connection.peer(),
                    client.is_durable,
                    static_cast<std::uint32_t>(queued) + outbound.outstanding(),
                    outbound.CountDrops(DropReason::kQueueFull),
                    outbound.CountDrops(DropReason::kSlowSubscriber)};
}

std::optional<ClientFacts> GetFacts(const Client& client) {
  const std::optional<ClientView> view = GetView(client);
  if (!view) return std::nullopt;
  const net::Connection& connection = client.connection;
  ClientFacts facts;
  facts.client_id = view->client_id;
  facts.user_name = view->user_name;
  facts.peer = connection.peer().ToString();
  if (connection.listener() != nullptr) facts.listener = connection.listener()->options().type;
  if (connection.facts() != nullptr) facts.tls = connection.facts()->tls_version;
  facts.version = client.terms.version;
  const std::uint64_t now_ms = client.sessions.now_ms();
  facts.opened_ms = client.opened_ms();
  facts.idle_ms = now_ms - std::min(now_ms, connection.last_read_ms());
  facts.session_expiry_s = client.terms.session_expiry_s;
  facts.keep_alive_s = client.terms.keep_alive_s;
  facts.durable = client.is_durable;
  if (client.subscriptions != nullptr) {
    facts.subscriptions = static_cast<std::uint32_t>(client.subscriptions->size());
  }
  facts.listener_index = client.listener_index;
  facts.inflight = client.outbound.outstanding();
  facts.queued = view->queued - facts.inflight;
  facts.dropped = view->dropped;
  facts.dropped_slow = view->dropped_slow;
  facts.received = client.inbound.traffic();
  facts.sent = client.outbound.traffic();
  return facts;
}

}  // namespace tern::session
