// Single clients and sessions, where they are; and how all nodes are.
#include "broker/admin/nodes/cluster_calls.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "broker/admin/calls/ask.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Kind = Outcome::Kind;

// A client is connected to one node at most; that one does it.
template <typename Request, typename Answer>
Outcome RunWhereItIs(Nodes& nodes, std::string_view method, const Request& request,
                     Answer& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<Request, Answer>> errands;
  for (const Nodes::Place& place : *places) errands.push_back({place.name, request});
  nodes.Run(method, errands);
  const Nodes::Errand<Request, Answer>* without = nullptr;
  for (auto& errand : errands) {
    if (errand.outcome.done()) {
      answer.Swap(&errand.answer);
      return {};
    }
    if (errand.outcome.kind() != Kind::kNotFound) without = &errand;
  }
  if (without == nullptr) return errands.front().outcome;
  return {without->outcome.kind(), "client " + request.client_id() + " was not found, but node " +
                                       without->node +
                                       " could not be queried: " + without->outcome.sentence()};
}

template <typename Request, typename Answer>
Outcome RunWhereItIsKept(Nodes& nodes, std::string_view method, const Request& request,
                         Answer& answer) {
  const auto leaders = nodes.LeadersOf({request.client_id()});
  if (!leaders) return TooSlow();
  if (leaders->front().empty()) return NobodyLeads();
  return nodes.RunOn(leaders->front(), method, request, answer);
}

template <typename Request, typename Answer>
void AddWhereItIsKept(Nodes& nodes, const char* method, CallTable& table) {
  table.Add<Request, Answer>(method, [&nodes, method](const auto& request, auto& answer) {
    return RunWhereItIsKept(nodes, method, request, answer);
  });
}

// The node of a durable client may host no replica of its session, so the shard leader is asked.
Outcome GetClient(Nodes& nodes, const v1::GetClientRequest& request, v1::Client& client) {
  Outcome found = RunWhereItIs(nodes, "GetClient", request, client);
  if (!found.done() || !client.durable()) return found;
  v1::GetSessionRequest get;
  get.set_client_id(request.client_id());
  v1::Session session;
  if (!RunWhereItIsKept(nodes, "GetSession", get, session).done()) return found;
  client.set_subscriptions(session.subscriptions());
  client.set_queued(session.queued() - std::min(session.queued(), client.inflight()));
  client.set_dropped(session.dropped());
  return found;
}

Outcome DeleteSession(Nodes& nodes, const v1::DeleteSessionRequest& request,
                      v1::DeleteSessionResponse& answer) {
  v1::GetSessionRequest get;
  get.set_client_id(request.client_id());
  v1::Session session;
  Outcome found = RunWhereItIsKept(nodes, "GetSession", get, session);
  if (!found.done()) return found;
  if (session.connected()) {
    // So that the client is told who ended its connection. If it cannot be, deleting ends it, too.
    v1::KickClientRequest kick;
    kick.set_client_id(request.client_id());
    v1::KickClientResponse kicked;
    static_cast<void>(RunWhereItIs(nodes, "KickClient", kick, kicked));
  }
  return RunWhereItIsKept(nodes, "DeleteSession", request, answer);
}

// What belongs to several clients, as numbers in the request: by the node that leads their section.
using Parts = std::map<std::string, std::vector<int>>;

Outcome Split(Nodes& nodes, const std::vector<std::string>& client_ids, Parts& parts) {
  const auto leaders = nodes.LeadersOf(client_ids);
  if (!leaders) return TooSlow();
  for (int i = 0; const std::string& leader : *leaders) {
    if (leader.empty()) return NobodyLeads();
    parts[leader].push_back(i++);
  }
  return {};
}

Outcome ImportWills(Nodes& nodes, const v1::ImportWillsRequest& request) {
  std::vector<std::string> clients;
  for (const v1::StoredWill& will : request.wills()) clients.push_back(will.client_id());
  for (const auto& connection : request.connections()) clients.push_back(connection.client_id());
  Parts parts;
  if (Outcome split = Split(nodes, clients, parts); !split.done()) return split;
  for (const auto& [node, numbers] : parts) {
    v1::ImportWillsRequest part;
    for (const int number : numbers) {
      if (number < request.wills_size()) {
        *part.add_wills() = request.wills(number);
      } else {
        *part.add_connections() = request.connections(number - request.wills_size());
      }
    }
    v1::ImportWillsResponse answer;
    if (Outcome outcome = nodes.RunOn(node, "ImportWills", part, answer); !outcome.done()) {
      return outcome;
    }
  }
  return {};
}

Outcome ImportSessions(Nodes& nodes, const v1::ImportSessionsRequest& request,
                       v1::ImportSessionsResponse& answer) {
  std::vector<std::string> clients;
  for (const v1::SessionImport& each : request.sessions()) {
    clients.push_back(each.session().client_id());
    answer.add_sessions();
  }
  Parts parts;
  if (Outcome split = Split(nodes, clients, parts); !split.done()) return split;
  for (const auto& [node, numbers] : parts) {
    v1::ImportSessionsRequest part;
    for (const int number : numbers) *part.add_sessions() = request.sessions(number);
    v1::ImportSessionsResponse some;
    Outcome outcome = nodes.RunOn(node, "ImportSessions", part, some);
    if (!outcome.done()) return outcome;
    for (int i = 0; const int number : numbers) {
      answer.mutable_sessions(number)->Swap(some.mutable_sessions(i++));
    }
  }
  return {};
}

// Each shard as the node has it that leads it.
Outcome ListShards(Nodes& nodes, v1::ListShardsResponse& answer) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::ListShardsRequest, v1::ListShardsResponse>> errands;
  for (const Nodes::Place& place : *places) errands.push_back({place.name, {}});
  nodes.Run("ListShards", errands);
  for (const auto& errand : errands) {
    if (!errand.outcome.done()) continue;
    for (int i = 0; i < errand.answer.shards_size(); ++i) {
      const v1::Shard& shard = errand.answer.shards(i);
      if (i == answer.shards_size()) {
        // This node may have no replica, or one that is far behind.
        v1::Shard& added = *answer.add_shards() = shard;
        added.clear_sessions();
        added.clear_queued();
        added.clear_retained();
      }
      if (shard.leader() == errand.node) *answer.mutable_shards(i) = shard;
    }
  }
  return answer.shards_size() == 0 ? errands.front().outcome : Outcome();
}

Outcome GetStatus(Nodes& nodes, v1::GetClusterStatusResponse& answer) {
  const auto places = nodes.All();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>> errands;
  for (const Nodes::Place& place : *places) {
    if (place.up) errands.push_back({place.name, {}});
  }
  nodes.Run("GetClusterStatus", errands);
  auto errand = errands.begin();
  for (const Nodes::Place& place : *places) {
    if (!place.up) {
      v1::NodeStatus& down = *answer.add_nodes();
      down.set_node(place.name);
      down.set_state(place.state);
      continue;
    }
    if (errand->outcome.done()) {
      answer.MergeFrom(errand->answer);
    } else {
      AddMissing(errand->node, errand->outcome, answer);
    }
    ++errand;
  }
  return {};
}

}  // namespace

void AddClusterWideCalls(Nodes& nodes, CallTable& table) {
  table.Add<v1::GetClientRequest, v1::Client>(
      "GetClient",
      [&nodes](const auto& request, auto& answer) { return GetClient(nodes, request, answer); });
  table.Add<v1::KickClientRequest, v1::KickClientResponse>(
      "KickClient", [&nodes](const auto& request, auto& answer) {
        return RunWhereItIs(nodes, "KickClient", request, answer);
      });
  AddWhereItIsKept<v1::GetSessionRequest, v1::Session>(nodes, "GetSession", table);
  AddWhereItIsKept<v1::ListQueuedMessagesRequest, v1::ListQueuedMessagesResponse>(
      nodes, "ListQueuedMessages", table);
  AddWhereItIsKept<v1::SkipSessionMessageRequest, v1::SkipSessionMessageResponse>(
      nodes, "SkipSessionMessage", table);
  table.Add<v1::DeleteSessionRequest, v1::DeleteSessionResponse>(
      "DeleteSession", [&nodes](const auto& request, auto& answer) {
        return DeleteSession(nodes, request, answer);
      });
  AddWhereItIsKept<v1::ExportSessionRequest, v1::ExportSessionResponse>(nodes, "ExportSession",
                                                                        table);
  table.Add<v1::ImportSessionsRequest, v1::ImportSessionsResponse>(
      "ImportSessions", [&nodes](const auto& request, auto& answer) {
        return ImportSessions(nodes, request, answer);
      });
  table.Add<v1::ImportWillsRequest, v1::ImportWillsResponse>(
      "ImportWills", [&nodes](const auto& request, auto&) { return ImportWills(nodes, request); });
  table.Add<v1::ListShardsRequest, v1::ListShardsResponse>(
      "ListShards", [&nodes](const auto&, auto& answer) { return ListShards(nodes, answer); });
  table.Add<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>(
      "GetClusterStatus", [&nodes](const auto&, auto& answer) { return GetStatus(nodes, answer); });
  AddClusterWideBridges(nodes, table);
  AddClusterWideFeeds(nodes, table);
  AddClusterWideHooks(nodes, table);
  AddClusterWideLists(nodes, table);
  AddClusterWideTraces(nodes, table);
}

}  // namespace tern::admin
