// The common cluster handlers, for Cluster::Add().
#pragma once

#include <algorithm>
#include <functional>
#include <vector>

#include "broker/admin/nodes/cluster.h"

namespace tern::admin {

// `merge(replies, response)` combines what the nodes that are up have responded. Those that failed
// are listed in `missing`, unless all did.
auto OnAllNodes(auto merge, Cluster::Seconds timeout = Cluster::kCallTimeout) {
  return [=](Cluster& cluster, auto method, const auto& request, auto& response) {
    const auto replies = cluster.CallAll(method, request, timeout);
    Outcome outcome = replies.RequireAny();
    if (!outcome.done()) return outcome;
    merge(replies, response);
    replies.AddMissing(response);
    return outcome;
  };
}

// Appends the nodes' rows to each other.
inline auto OnAllNodes() {
  return OnAllNodes([](const auto& replies, auto& response) {
    for (const auto& reply : replies) response.MergeFrom(reply.response);
  });
}

// `get_client_id` takes the request.
auto OnShardLeader(auto get_client_id) {
  return [=](Cluster& cluster, auto method, const auto& request, auto& response) {
    return cluster.CallShardLeader(get_client_id(request), method, request, response);
  };
}

inline auto OnShardLeader() {
  return OnShardLeader([](const auto& request) { return request.client_id(); });
}

// The node in the request's field `node`, or else the queried one.
inline auto OnNamedNode() {
  return [](Cluster& cluster, auto method, const auto& request, auto& response) {
    if (request.node().empty()) return cluster.CallNode(cluster.self(), method, request, response);
    std::vector<Cluster::Member> members;
    if (Outcome listing = cluster.nodes().ListMembers(members); !listing.done()) return listing;
    if (std::ranges::count(members, request.node(), &Cluster::Member::name) == 0) {
      return RejectUnknownNode(request.node());
    }
    return cluster.CallNode(request.node(), method, request, response);
  };
}

}  // namespace tern::admin
