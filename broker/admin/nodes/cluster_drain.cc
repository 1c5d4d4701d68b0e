// Sends every drain through the directory's leader, which takes them one at a time. Drains through
// different nodes would each see the other node still serving.
#include "broker/admin/nodes/cluster_drain.h"

#include <algorithm>
#include <map>
#include <thread>

#include "broker/admin/calls/ask.h"

namespace tern::admin {
namespace {

// The directory counts a node as up before it has its replicas, so the shards' leaders are asked.
std::string FindQuorumRisk(Nodes& nodes, const std::string& name) {
  namespace v1 = ternmq::admin::v1;
  const auto members = nodes.Up();
  if (!members) return "this node is too busy to check the replicas";
  std::set<std::string> up;
  std::vector<Nodes::Errand<v1::ListShardsRequest, v1::ListShardsResponse>> calls;
  for (const Nodes::Place& member : *members) {
    up.insert(member.name);
    calls.push_back({member.name, {}});
  }
  // No quorum depends on a node that is not up.
  if (!up.contains(name)) return {};
  nodes.Run("ListShards", calls, std::chrono::seconds(1));
  std::map<std::uint32_t, bool> has_leader;
  for (const auto& call : calls) {
    for (const v1::Shard& shard : call.answer.shards()) {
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
Outcome AwaitOtherReplicas(Nodes& nodes, const std::string& name) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    std::string risk = FindQuorumRisk(nodes, name);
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

void AddClusterWideDrain(Nodes& nodes, CallTable& table) {
  namespace v1 = ternmq::admin::v1;
  constexpr char kMethod[] = "DrainMember";
  table.Add<v1::DrainMemberRequest, v1::DrainMemberResponse>(
      kMethod,
      [&nodes, drain_here = table.FindMethod(kMethod)->run](
          v1::DrainMemberRequest request, v1::DrainMemberResponse& response) -> Outcome {
        const auto members = nodes.Up();
        if (!members) return TooSlow();
        const auto leader = std::ranges::find_if(*members, &Nodes::Place::leads);
        if (request.force() || leader == members->end()) return drain_here(request, response);
        Outcome outcome = AwaitOtherReplicas(nodes, request.name());
        if (outcome.done()) outcome = nodes.RunOn(leader->name, "DrainMember", request, response);
        if (outcome.kind() == Outcome::Kind::kConflict) return outcome;
        // Returns when this node's directory has it too. If the leader has failed, this node checks
        // by itself and waits for the next one.
        request.set_force(outcome.done());
        return drain_here(request, response);
      });
}

bool IsAnotherNodeReady(Nodes& nodes, const std::string& self) {
  namespace v1 = ternmq::admin::v1;
  v1::ListMembersResponse list;
  if (!nodes.RunOn(self, "ListMembers", v1::ListMembersRequest(), list).done()) return false;
  std::vector<Nodes::Errand<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>> calls;
  for (const v1::Member& member : list.members()) {
    if (member.name() == self || member.state() != "up" || member.role() == "arbiter") continue;
    calls.push_back({member.name(), {}});
  }
  nodes.Run("GetClusterStatus", calls, std::chrono::seconds(1));
  return std::ranges::any_of(calls, [](const auto& call) {
    // A slow node is the last one that should get all clients at once.
    return call.outcome.kind() == Outcome::Kind::kTimeout ||
           (!call.answer.nodes().empty() && call.answer.nodes(0).not_ready().empty());
  });
}

}  // namespace tern::admin
