// Sends every drain through the directory's leader, which takes them one at a time. Drains through
// different nodes would each see the other node still serving.
#include "broker/admin/nodes/cluster_drain.h"

#include <algorithm>
#include <thread>

#include "broker/admin/calls/ask.h"

namespace tern::admin {
namespace {

// The directory counts a node as up before it has its replicas. Empty if only `name` lacks any.
std::string FindNodeCatchingUp(Nodes& nodes, const std::vector<Nodes::Place>& members,
                               const std::string& name) {
  namespace v1 = ternmq::admin::v1;
  std::vector<Nodes::Errand<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>> calls;
  for (const Nodes::Place& member : members) {
    if (member.name != name) calls.push_back({member.name, {}});
  }
  // No quorum depends on a node that is not up.
  if (calls.size() == members.size()) return {};
  nodes.Run("GetClusterStatus", calls, std::chrono::seconds(1));
  const auto behind = std::ranges::find_if(calls, [](const auto& call) {
    return !call.answer.nodes().empty() &&
           call.answer.nodes(0).not_ready().starts_with("catching up");
  });
  return behind == calls.end() ? std::string() : behind->node;
}

// A node that has only restarted catches up within a moment.
Outcome AwaitOtherReplicas(Nodes& nodes, const std::vector<Nodes::Place>& members,
                           const std::string& name) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    const std::string behind = FindNodeCatchingUp(nodes, members, name);
    if (behind.empty()) return {};
    if (std::chrono::steady_clock::now() < deadline) continue;
    return {Outcome::Kind::kConflict,
            "node " + behind +
                " is catching up, so stopping another node could cost the quorum; "
                "wait until it is ready, or pass --force (in the API: force)"};
  }
}

}  // namespace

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
        Outcome outcome = AwaitOtherReplicas(nodes, *members, request.name());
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
