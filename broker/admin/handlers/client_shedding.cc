// One node's part in a rebalance: counts its clients, and disconnects some of them.
#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/handlers/status_calls.h"
#include "broker/session/client.h"
#include "ternmq/admin/v1/rebalance.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

constexpr std::size_t kShedSlotsPerTurn = 1000;

struct ShedCandidate {
  // By cost, then by rank on its reactor, so that all reactors lose clients alike.
  std::pair<std::size_t, std::uint32_t> order;
  session::Sessions* sessions;
  net::ConnectionHandle handle;
};

// Of one reactor.
struct ShedScan {
  std::size_t slot = 0;
  std::uint32_t clients = 0;
  std::array<std::uint32_t, 4> movable_by_cost{};
  std::vector<ShedCandidate> candidates;
};

// Returns true at the end of the reactor's clients.
bool ScanForShedding(session::Sessions& sessions, const v1::ShedClientsRequest& request,
                     ShedScan& scan) {
  const auto clients = sessions.clients();
  const std::size_t end = std::min(clients.size(), scan.slot + kShedSlotsPerTurn);
  for (; scan.slot < end; ++scan.slot) {
    const session::Client* const client = clients[scan.slot].get();
    if (client == nullptr || client->is_ending() || client->is_own_bridge) continue;
    const auto view = session::GetView(*client);
    if (!view) continue;
    ++scan.clients;
    if (client->opened_ms() + request.age_ms_min() > sessions.now_ms()) continue;
    // A move publishes the will, and an ephemeral session misses messages meanwhile.
    const std::size_t cost = (client->has_will ? 2U : 0U) + (view->durable ? 0U : 1U);
    const std::uint32_t rank = scan.movable_by_cost[cost]++;
    if (rank < request.count()) {
      scan.candidates.push_back({{cost, rank}, &sessions, client->handle()});
    }
  }
  return end == clients.size();
}

std::uint32_t DisconnectForRebalance(session::Sessions& sessions,
                                     const std::vector<net::ConnectionHandle>& handles) {
  // Without a lease, the reactor would miss a DISCONNECT that waits to be read (G6).
  if (sessions.reactor().frozen()) return 0;
  std::uint32_t count = 0;
  for (const net::ConnectionHandle handle : handles) {
    session::Client* const client = sessions.Find(handle);
    if (client == nullptr || client->is_ending()) continue;
    client->ending().SendAway(mqtt::Reason::kUseAnotherServer,
                              "the cluster is rebalancing its clients; connect again");
    ++count;
  }
  return count;
}

Outcome ShedClients(const NodeCalls& node, const v1::ShedClientsRequest& request,
                    v1::ShedClientsResponse& response) {
  const auto deadline = ScanClock::now() + kPatience;
  std::vector<ShedCandidate> candidates;
  for (const auto& each : node.reactors()) {
    const auto scan = std::make_shared<ShedScan>();
    const auto slice = [&sessions = *each, request, scan] {
      return ScanForShedding(sessions, request, *scan);
    };
    if (!RunSlices(each->reactor(), deadline, slice)) return TooSlow();
    response.set_clients(response.clients() + scan->clients);
    for (const std::uint32_t count : scan->movable_by_cost) {
      response.set_movable(response.movable() + count);
    }
    candidates.insert(candidates.end(), scan->candidates.begin(), scan->candidates.end());
  }
  std::ranges::sort(candidates, {}, &ShedCandidate::order);
  std::map<session::Sessions*, std::vector<net::ConnectionHandle>> chosen;
  for (std::size_t i = 0; i < candidates.size() && i < request.count(); ++i) {
    chosen[candidates[i].sessions].push_back(candidates[i].handle);
  }
  for (const auto& part : chosen) {
    const auto count = Ask(part.first->reactor(),
                           [part] { return DisconnectForRebalance(*part.first, part.second); });
    if (!count) return TooSlow();
    response.set_disconnected(response.disconnected() + *count);
  }
  return {};
}

}  // namespace

void AddClientShedding(const StatusSources& sources, bool is_arbiter, Cluster& cluster) {
  cluster.Add(rpc::ShedClients, [sources, is_arbiter](const auto& request, auto& response) {
    // A node that is short of memory or disk space may be ready, but gives a reason.
    response.set_serving(!is_arbiter && sources.ready().reason.empty());
    return response.serving() ? ShedClients(sources.calls, request, response) : Outcome();
  });
}

}  // namespace tern::admin
