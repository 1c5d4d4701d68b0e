#include "broker/admin/search/coordinator.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "broker/admin/calls/ask.h"
#include "broker/admin/search/node_scan.h"
#include "broker/admin/search/top_rows.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

class SearchCoordinator {
 public:
  SearchCoordinator(const SearchQuery& query, const RunScanCalls& run,
                    v1::SearchClientsResponse& response)
      : query_(query), run_(run), response_(response) {}

  Outcome Search(const std::vector<Cluster::Member>& nodes,
                 const v1::SearchClientsRequest& request) {
    v1::ScanRequest scan;
    *scan.mutable_query() = request;
    CollectConnections(nodes, scan);
    if (reactors_by_node_.empty()) return last_failure_;
    if (query_.durable) CollectSessions(scan);
    CollectDetails();
    for (const TopRows::Row& row : top_.rows()) AddSummary(row);
    if ((has_more_ || top_.has_more()) && !top_.rows().empty()) {
      response_.set_next(MakeSearchCursor(query_.order, top_.rows().rbegin()->key()));
    }
    return {};
  }

 private:
  // Leaves the calls that succeeded.
  void RunStep(std::vector<ScanCall>& calls) {
    run_(calls);
    for (const ScanCall& call : calls) {
      if (call.outcome.done()) continue;
      AddMissing(call.node, call.outcome, response_);
      last_failure_ = call.outcome;
      reactors_by_node_.erase(call.node);
    }
    std::erase_if(calls, [](const ScanCall& call) { return !call.outcome.done(); });
  }

  void MergeRows(const ScanCall& call) {
    for (const v1::ScanRow& row : call.response.rows()) {
      top_.Offer(row.client_id(), {row.connection(), row.durable(), row.queued(), row.dropped(),
                                   row.dropped_slow()});
      if (row.durable()) leader_by_client_[row.client_id()] = call.node;
    }
    has_more_ = has_more_ || call.response.more();
  }

  // Adds to `scan` what the shard leaders need to know about connections.
  void CollectConnections(const std::vector<Cluster::Member>& nodes, v1::ScanRequest& scan) {
    scan.set_step(v1::ScanRequest::CONNECTIONS);
    std::vector<ScanCall> calls;
    for (const Cluster::Member& node : nodes) {
      if (node.is_up) calls.push_back({node.name, scan});
    }
    RunStep(calls);
    for (const ScanCall& call : calls) {
      MergeRows(call);
      response_.set_matched(response_.matched() + call.response.matched());
      reactors_by_node_[call.node] = call.response.reactors();
      scan.mutable_durable()->MergeFrom(call.response.durable());
      if (call.node == query_.node) *scan.mutable_node_reactors() = call.response.reactors();
    }
  }

  void CollectSessions(v1::ScanRequest& scan) {
    scan.set_step(v1::ScanRequest::SESSIONS);
    std::vector<ScanCall> calls;
    calls.reserve(reactors_by_node_.size());
    for (const auto& [node, reactors] : reactors_by_node_) calls.push_back({node, scan});
    RunStep(calls);
    std::uint32_t shards = 0;
    // By shard, because two nodes may report the same one while its leadership moves.
    std::map<std::uint32_t, std::uint32_t> matched;
    for (const ScanCall& call : calls) {
      MergeRows(call);
      shards = call.response.shards();
      matched.insert(call.response.matched_by_shard().begin(),
                     call.response.matched_by_shard().end());
    }
    for (const auto& [shard, count] : matched) response_.set_matched(response_.matched() + count);
    std::string unscanned;
    for (std::uint32_t shard = 0; shard < shards; ++shard) {
      if (matched.contains(shard)) continue;
      unscanned.append(unscanned.empty() ? "" : ", ").append(std::to_string(shard));
    }
    if (unscanned.empty()) return;
    response_.add_missing()->set_reason("no responding node leads shards " + unscanned +
                                        "; their durable sessions are missing");
  }

  // Null: offline, or connected to a node that has not responded.
  [[nodiscard]] const std::string* FindNodeOf(std::uint64_t connection) const {
    for (const auto& [node, reactors] : reactors_by_node_) {
      if (HasReactorOf(reactors, connection)) return &node;
    }
    return nullptr;
  }

  void CollectDetails() {
    std::map<std::string, v1::ScanRequest> requests;
    for (const TopRows::Row& row : top_.rows()) {
      if (const std::string* const node = FindNodeOf(row.counters.connection)) {
        requests[*node].add_connections(row.counters.connection);
      }
      if (row.counters.durable) {
        requests[leader_by_client_.at(row.client_id)].add_client_ids(row.client_id);
      }
    }
    std::vector<ScanCall> calls;
    calls.reserve(requests.size());
    for (auto& [node, request] : requests) {
      request.set_step(v1::ScanRequest::DETAILS);
      calls.push_back({node, std::move(request)});
    }
    RunStep(calls);
    for (const ScanCall& call : calls) {
      for (const v1::Client& client : call.response.clients())
        clients_[client.client_id()] = client;
      for (const v1::Session& each : call.response.sessions()) sessions_[each.client_id()] = each;
    }
  }

  // Skips a row that has vanished since the scan. Counters keep the values that ranked the row.
  void AddSummary(const TopRows::Row& row) {
    const RowCounters& counters = row.counters;
    const auto client = clients_.find(row.client_id);
    const auto session = sessions_.find(row.client_id);
    const bool has_client = client != clients_.end();
    if (counters.durable ? session == sessions_.end() : !has_client) return;
    const bool is_on_missing_node =
        counters.connection != 0 && FindNodeOf(counters.connection) == nullptr;
    const bool connected = has_client || is_on_missing_node;
    if (!(connected ? query_.connected : query_.offline)) return;
    // Two nodes report a client that moves between them during the search.
    if (!listed_.insert(row.client_id).second) return;

    v1::ClientSummary& summary = *response_.add_clients();
    summary.set_client_id(row.client_id);
    summary.set_connected(connected);
    summary.set_durable(counters.durable);
    summary.set_queued(counters.queued);
    summary.set_dropped(counters.dropped + counters.dropped_slow);
    if (counters.durable) {
      v1::Session& stored = *summary.mutable_session();
      stored = session->second;
      stored.set_queued(counters.queued);
      stored.set_dropped(counters.dropped);
      summary.set_user_name(stored.user_name());
      summary.set_subscriptions(stored.subscriptions());
    }
    if (!has_client) return;
    v1::Client& connection = *summary.mutable_connection();
    connection = client->second;
    if (counters.durable) connection.set_subscriptions(summary.subscriptions());
    connection.set_inflight(std::min(connection.inflight(), counters.queued));
    connection.set_queued(counters.queued - connection.inflight());
    connection.set_dropped(counters.dropped);
    connection.set_dropped_slow(counters.dropped_slow);
    summary.set_user_name(connection.user_name());
    summary.set_subscriptions(connection.subscriptions());
    summary.set_node(connection.node());
    summary.set_address(connection.address());
  }

  const SearchQuery& query_;
  const RunScanCalls& run_;
  v1::SearchClientsResponse& response_;
  TopRows top_{query_};
  bool has_more_ = false;  // on some node
  Outcome last_failure_;
  std::map<std::string, v1::ReactorRange> reactors_by_node_;  // of nodes that have not failed
  std::map<std::string, std::string> leader_by_client_;
  std::map<std::string, v1::Client> clients_;
  std::map<std::string, v1::Session> sessions_;
  std::set<std::string_view> listed_;
};

Outcome RunSearch(const Cluster& cluster, const v1::SearchClientsRequest& request,
                  v1::SearchClientsResponse& response) {
  std::vector<Cluster::Member> members;
  if (Outcome listing = cluster.nodes().ListMembers(members); !listing.done()) return listing;
  const auto run = [&cluster](std::vector<ScanCall>& calls) {
    cluster.CallEach(rpc::ScanClients, calls, kPatience);
  };
  return SearchClients(members, run, request, response);
}

}  // namespace

Outcome SearchClients(const std::vector<Cluster::Member>& nodes, const RunScanCalls& run,
                      const v1::SearchClientsRequest& request,
                      v1::SearchClientsResponse& response) {
  SearchQuery query;
  if (Outcome parsed = ParseSearchQuery(request, query); !parsed.done()) return parsed;
  if (!query.node.empty() && std::ranges::count(nodes, query.node, &Cluster::Member::name) == 0) {
    return RejectUnknownNode(query.node);
  }
  return SearchCoordinator(query, run, response).Search(nodes, request);
}

void AddSearchCalls(NodeCalls& node, Cluster& cluster) {
  cluster.Add(rpc::ScanClients, node.Bind(RunScanStep));
  cluster.Add(rpc::SearchClients, nullptr, RunSearch);
}

}  // namespace tern::admin
