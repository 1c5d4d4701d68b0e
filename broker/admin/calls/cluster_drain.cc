#include "broker/admin/calls/cluster_drain.h"

#include <algorithm>
#include <map>
#include <thread>

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// The directory counts a node as up before it has its replicas, so the shards' leaders are asked.
std::string FindQuorumRisk(const Cluster& cluster, const std::string& name) {
  std::vector<std::string> nodes;
  if (!cluster.ListUp(nodes).done()) return "this node is too busy to check the replicas";
  const std::set<std::string> up(nodes.begin(), nodes.end());
  // No quorum depends on a node that is not up.
  if (!up.contains(name)) return {};
  std::map<std::uint32_t, bool> has_leader;
  for (const auto& call : cluster.CallNodes(nodes, rpc::ListShards, {}, std::chrono::seconds(1))) {
    for (const v1::Shard& shard : call.response.shards()) {
      const bool leads = shard.leader() == call.node;
      has_leader[shard.shard()] |= leads;
      if (!leads) continue;
      if (std::string risk = ExplainQuorumRisk(shard, up, name); !risk.empty()) return risk;
    }
  }
  for (const auto& [shard, is_led] : has_leader) {
    if (!is_led) return "no leader of shard " + std::to_string(shard) + " responds";
  }
  return has_leader.empty() ? "no node has listed its replicas in time" : "";
}

// A node that has only restarted catches up within a moment, and a failover takes a few seconds.
Outcome AwaitOtherReplicas(const Cluster& cluster, const std::string& name) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    std::string risk = FindQuorumRisk(cluster, name);
    if (risk.empty()) return {};
    if (std::chrono::steady_clock::now() < deadline) continue;
    risk.append(", so stopping node ").append(name);
    return {Outcome::Kind::kConflict, risk +
                                          " could cost the quorum; see ternctl cluster shards and "
                                          "try again later, or pass --force (in the API: force)"};
  }
}

}  // namespace

std::string ExplainQuorumRisk(const ternmq::admin::v1::Shard& shard,
                              const std::set<std::string>& up, const std::string& name) {
  std::size_t voters = 0;
  std::size_t usable = 0;
  bool loses_replica = false;
  std::string behind;
  for (const ternmq::admin::v1::ShardCopy& copy : shard.copies()) {
    if (!copy.votes()) continue;
    ++voters;
    if (!up.contains(copy.node())) continue;
    const bool lags = copy.lagging() || copy.copying();
    if (copy.node() == name) {
      loses_replica |= !lags;
    } else if (lags) {
      behind = copy.node();
    } else {
      ++usable;
    }
  }
  if (!loses_replica || behind.empty() || usable * 2 > voters) return {};
  return "node " + behind + " is catching up with shard " + std::to_string(shard.shard());
}

Outcome DrainThroughLeader(const Cluster& cluster, v1::DrainMemberRequest request,
                           v1::DrainMemberResponse& response) {
  const auto drain_on = [&](const std::string& node) {
    return cluster.CallNode(node, rpc::DrainMember, request, response);
  };
  std::vector<Cluster::Member> members;
  if (Outcome listing = cluster.nodes().ListMembers(members); !listing.done()) return listing;
  const auto leader = std::ranges::find_if(members, &Cluster::Member::leads_directory);
  if (request.force() || leader == members.end() || !leader->is_up) return drain_on(cluster.self());
  Outcome outcome = AwaitOtherReplicas(cluster, request.name());
  if (outcome.done()) outcome = drain_on(leader->name);
  if (outcome.kind() == Outcome::Kind::kConflict) return outcome;
  // Returns when this node's directory has it too. If the leader has failed, this node checks by
  // itself and waits for the next one.
  request.set_force(outcome.done());
  return drain_on(cluster.self());
}

bool IsAnotherNodeReady(const Cluster& cluster) {
  v1::ListMembersResponse list;
  if (!cluster.Call(rpc::ListMembers, {}, list).done()) return false;
  std::vector<std::string> servers;
  for (const v1::Member& member : list.members()) {
    if (member.name() != cluster.self() && member.state() == "up" && member.role() != "arbiter") {
      servers.push_back(member.name());
    }
  }
  const auto replies =
      cluster.CallNodes(servers, rpc::GetClusterStatus, {}, std::chrono::seconds(1));
  return std::ranges::any_of(replies, [](const auto& reply) {
    // A slow node is the last one that should get all clients at once.
    return reply.outcome.kind() == Outcome::Kind::kTimeout ||
           (!reply.response.nodes().empty() && reply.response.nodes(0).not_ready().empty());
  });
}

}  // namespace tern::admin
