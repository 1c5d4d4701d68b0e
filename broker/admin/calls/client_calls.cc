// Connected clients: on the reactors, with what the store knows of durable sessions.
#include <utility>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/list_search.h"
#include "broker/admin/calls/loop_time.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/calls/node_pages.h"
#include "broker/admin/calls/page.h"
#include "broker/admin/calls/row_writers.h"
#include "broker/session/client.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;
using session::ClientFacts;

// Places that one slice looks at; most of them may be empty.
constexpr std::uint32_t kSlicePlaces = 1000;

struct ClientSlice {
  std::vector<ClientFacts> clients;
  std::uint32_t next = 0;  // place to go on from
  bool done = false;       // there is none
};

// On the reactor.
ClientSlice ReadClients(const session::Sessions& sessions, std::uint32_t from,
                        std::uint32_t wanted) {
  const auto clients = sessions.clients();
  const std::size_t end = std::min<std::size_t>(clients.size(), from + std::size_t{kSlicePlaces});
  ClientSlice slice;
  for (slice.next = from; slice.next < end && slice.clients.size() < wanted; ++slice.next) {
    if (clients[slice.next] == nullptr) continue;
    if (auto facts = session::GetFacts(*clients[slice.next]))
      slice.clients.push_back(std::move(*facts));
  }
  slice.done = slice.next >= clients.size();
  return slice;
}

// On the store's loop: what waits for a durable session waits there.
ClientFacts FillIn(const replica::ShardLoop& loop, ClientFacts client) {
  if (!client.durable) return client;
  const replica::SessionRecord* record = loop.view().FindSession(client.client_id);
  if (record == nullptr) return client;
  client.subscriptions = static_cast<std::uint32_t>(record->subscriptions.size());
  client.dropped = record->queue.dropped();
  const std::size_t owed = record->queue.messages().size();
  client.queued = static_cast<std::uint32_t>(owed - std::min<std::size_t>(owed, client.inflight));
  return client;
}

bool Complete(NodeCalls& node, std::vector<ClientFacts>& clients) {
  auto completed = AskPerClient(node.store(), std::move(clients), &FillIn, &ClientFacts::client_id);
  if (!completed) return false;
  clients = std::move(*completed);
  return true;
}

std::uint32_t Seconds(std::uint64_t ms) {
  return static_cast<std::uint32_t>(ms / 1000);
}

Outcome ListOwnClients(NodeCalls& node, const v1::ListClientsRequest& request,
                       v1::ListClientsResponse& answer) {
  std::uint32_t reactor = 0;
  std::uint32_t from = 0;
  if (!DecodeCursor(request.cursor(), reactor, from)) return RejectCursor();

  Page page(request.limit());
  std::vector<ClientFacts> clients;
  while (reactor < node.reactors().size()) {
    const std::uint32_t wanted = page.wanted();
    if (wanted == 0) break;
    session::Sessions& sessions = *node.reactors()[reactor];
    auto slice = Ask(sessions.reactor(),
                     [&sessions, from, wanted] { return ReadClients(sessions, from, wanted); });
    if (!slice) return TooSlow();
    page.Took(slice->clients.size());
    std::ranges::move(slice->clients, std::back_inserter(clients));
    from = slice->done ? 0 : slice->next;
    if (slice->done) ++reactor;
  }
  if (!Complete(node, clients)) return TooSlow();
  for (const ClientFacts& facts : clients) WriteClientRow(node, facts, *answer.add_clients());
  if (reactor < node.reactors().size()) answer.set_next(EncodeCursor(reactor, from));
  return {};
}

// Runs `use` with the client on its reactor; what it returns, or nothing where nobody is connected.
template <typename Use>
Outcome WithClient(NodeCalls& node, const std::string& client_id, Use use) {
  replica::ShardLoop& home = node.store().OfClient(client_id);
  const auto handle = Ask(
      home.loop(), [&store = home.store(), client_id] { return store.ConnectionOf(client_id); });
  if (!handle) return TooSlow();
  const Outcome nobody(Kind::kNotFound, "no client " + client_id + " is connected");
  const auto reactor = node.ReactorOf(*handle);
  if (!reactor) return nobody;
  session::Sessions& sessions = *node.reactors()[*reactor];
  const auto there =
      Ask(sessions.reactor(), [&sessions, handle = *handle, use = std::move(use)]() mutable {
        session::Client* client = sessions.Find(handle);
        return client != nullptr && use(*client);
      });
  if (!there) return TooSlow();
  return *there ? Outcome() : nobody;
}

Outcome GetOwnClient(NodeCalls& node, const v1::GetClientRequest& request, v1::Client& answer) {
  const auto found = std::make_shared<std::vector<ClientFacts>>();
  Outcome outcome = WithClient(node, request.client_id(), [found](const session::Client& client) {
    if (auto facts = session::GetFacts(client)) found->push_back(std::move(*facts));
    return !found->empty();
  });
  if (!outcome.done()) return outcome;
  if (!Complete(node, *found)) return TooSlow();
  WriteClientRow(node, found->front(), answer);
  return {};
}

Outcome ListClients(const Cluster& cluster, const v1::ListClientsRequest& request,
                    v1::ListClientsResponse& response) {
  v1::SearchClientsRequest search = MakeListSearch(request);
  // The cursor of the plain list counts the connections of all tenants.
  if (search.ByteSizeLong() != 0 || !request.tenant().empty()) {
    search.set_state("connected");
    return RunListSearch(cluster, search, request, response, [&](v1::ClientSummary& row) {
      if (row.has_connection()) response.add_clients()->Swap(row.mutable_connection());
    });
  }
  std::vector<std::string> up;
  if (Outcome listing = cluster.ListUp(up); !listing.done()) return listing;
  const auto read = [&](const std::string& part, auto& page_request, auto& page, auto& node) {
    node = part;
    return CallForPage(cluster, node, rpc::ListClients, page_request, page);
  };
  return ListParts(cluster, up, read, &v1::ListClientsResponse::clients_size, request, response);
}

// A client is connected to at most one node.
constexpr auto kOnNodeOfClient = [](const Cluster& cluster, auto method, const auto& request,
                                    auto& response) {
  auto replies = cluster.CallAll(method, request);
  for (auto& reply : replies) {
    if (!reply.done()) continue;
    response.Swap(&reply.response);
    return Outcome();
  }
  return replies.ExplainNotFound("client " + request.client_id());
};

// The node of a durable client may host no replica of its session, so the shard's leader is asked.
Outcome GetClient(const Cluster& cluster, const v1::GetClientRequest& request, v1::Client& client) {
  Outcome found = kOnNodeOfClient(cluster, rpc::GetClient, request, client);
  if (!found.done() || !client.durable()) return found;
  v1::GetSessionRequest get;
  get.set_client_id(request.client_id());
  v1::Session session;
  if (!cluster.Call(rpc::GetSession, get, session).done()) return found;
  client.set_subscriptions(session.subscriptions());
  client.set_queued(session.queued() - std::min(session.queued(), client.inflight()));
  client.set_dropped(session.dropped());
  return found;
}

}  // namespace

void WriteClientRow(const NodeCalls& node, const ClientFacts& facts, v1::Client& client) {
  client.set_client_id(facts.client_id);
  client.set_user_name(facts.user_name);
  client.set_address(facts.peer);
  client.set_listener(facts.listener);
  client.set_protocol(std::string(mqtt::Name(facts.version)));
  client.set_tls(std::string(facts.tls));
  client.mutable_connected_at()->set_seconds(ToTimestamp(facts.opened_ms).seconds());
  client.set_idle_s(Seconds(facts.idle_ms));
  client.set_keep_alive_s(facts.keep_alive_s);
  client.set_session_expiry_s(facts.session_expiry_s);
  client.set_durable(facts.durable);
  client.set_subscriptions(facts.subscriptions);
  client.set_queued(facts.queued);
  client.set_dropped(facts.dropped);
  client.set_dropped_slow(facts.dropped_slow);
  client.set_inflight(facts.inflight);
  client.set_messages_received(facts.received.messages);
  client.set_payload_bytes_received(facts.received.payload_bytes);
  client.set_messages_sent(facts.sent.messages);
  client.set_payload_bytes_sent(facts.sent.payload_bytes);
  client.set_node(node.name());
}

Outcome KickClient(NodeCalls& node, const std::string& client_id) {
  return WithClient(node, client_id, [](session::Client& client) {
    client.ending().Close(mqtt::Reason::kAdministrativeAction, "disconnected by an administrator",
                          net::CloseCause::kRequested);
    return true;
  });
}

void AddClientCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ListClients, node.Bind(ListOwnClients), ListClients);
  cluster.Add(rpc::GetClient, node.Bind(GetOwnClient), GetClient);
  const auto kick = [&node](const auto& request, auto&) {
    return KickClient(node, request.client_id());
  };
  cluster.Add(rpc::KickClient, kick, kOnNodeOfClient);
}

}  // namespace tern::admin
