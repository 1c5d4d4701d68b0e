// The bridge calls for a whole cluster. Each node reports the bridges in its configuration and the
// queues that it leads.
#include <map>
#include <string>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/bridge_queues.h"
#include "broker/admin/nodes/bridge_merge.h"
#include "broker/admin/nodes/cluster_calls.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

Outcome ListClusterBridges(Nodes& nodes, v1::ListBridgesResponse& response) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  std::vector<Nodes::Errand<v1::ListBridgesRequest, v1::ListBridgesResponse>> calls;
  for (const Nodes::Place& place : *places) calls.push_back({place.name, {}});
  nodes.Run("ListBridges", calls);
  std::map<std::string, v1::Bridge> bridges;
  for (const auto& call : calls) {
    if (!call.outcome.done()) AddMissing(call.node, call.outcome, response);
    for (const v1::Bridge& report : call.answer.bridges()) {
      MergeBridge(report, bridges[report.name()]);
    }
  }
  for (auto& [name, bridge] : bridges) {
    DescribeClusterBlockage(calls.size(), bridge);
    response.add_bridges()->Swap(&bridge);
  }
  return {};
}

Outcome GetClusterBridge(Nodes& nodes, const std::string& name, v1::GetBridgeResponse& response) {
  const auto places = nodes.Up();
  if (!places) return TooSlow();
  v1::GetBridgeRequest request;
  request.set_name(name);
  std::vector<Nodes::Errand<v1::GetBridgeRequest, v1::GetBridgeResponse>> calls;
  for (const Nodes::Place& place : *places) calls.push_back({place.name, request});
  nodes.Run("GetBridge", calls);
  for (const auto& call : calls) {
    if (call.outcome.done()) {
      MergeBridge(call.answer.bridge(), *response.mutable_bridge());
    } else if (call.outcome.kind() != Outcome::Kind::kNotFound) {
      AddMissing(call.node, call.outcome, response);
    }
  }
  if (response.has_bridge()) {
    DescribeClusterBlockage(calls.size(), *response.mutable_bridge());
    return {};
  }
  if (response.missing().empty()) return ReportUnknownBridge(name);
  const v1::MissingNode& missing = response.missing(0);
  return {Outcome::Kind::kUnavailable, "bridge " + name + " was not found, but node " +
                                           missing.node() +
                                           " could not be queried: " + missing.reason()};
}

template <typename Request, typename Response>
Outcome RunAtBridgeQueue(Nodes& nodes, std::string_view method, const Request& request,
                         Response& response) {
  const auto leaders = nodes.LeadersOf({GetBridgeSessionId(request.name())});
  if (!leaders) return TooSlow();
  if (leaders->front().empty()) return NobodyLeads();
  return nodes.RunOn(leaders->front(), method, request, response);
}

Outcome DeleteClusterBridge(Nodes& nodes, const v1::DeleteBridgeRequest& request,
                            v1::DeleteBridgeResponse& response) {
  v1::GetBridgeResponse found;
  if (Outcome got = GetClusterBridge(nodes, request.name(), found); !got.done()) return got;
  std::string configured_on;
  for (const std::string& node : found.bridge().configured_on()) {
    configured_on.append(configured_on.empty() ? "" : ", ").append(node);
  }
  if (!configured_on.empty()) return ReportConfiguredBridge(request.name(), configured_on);
  return RunAtBridgeQueue(nodes, "DeleteBridge", request, response);
}

}  // namespace

void AddClusterWideBridges(Nodes& nodes, CallTable& table) {
  table.Add<v1::ListBridgesRequest, v1::ListBridgesResponse>(
      "ListBridges",
      [&nodes](const auto&, auto& response) { return ListClusterBridges(nodes, response); });
  table.Add<v1::GetBridgeRequest, v1::GetBridgeResponse>(
      "GetBridge", [&nodes](const auto& request, auto& response) {
        return GetClusterBridge(nodes, request.name(), response);
      });
  table.Add<v1::SkipBridgeMessageRequest, v1::SkipBridgeMessageResponse>(
      "SkipBridgeMessage", [&nodes](const auto& request, auto& response) {
        return RunAtBridgeQueue(nodes, "SkipBridgeMessage", request, response);
      });
  table.Add<v1::DeleteBridgeRequest, v1::DeleteBridgeResponse>(
      "DeleteBridge", [&nodes](const auto& request, auto& response) {
        return DeleteClusterBridge(nodes, request, response);
      });
}

}  // namespace tern::admin
