// The cluster as this node knows it: on the store's loop, which is where its directory is.
#include <algorithm>
#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "broker/admin/calls/ask.h"
#include "broker/admin/calls/cluster_drain.h"
#include "broker/admin/calls/node_calls.h"
#include "cluster/life/duties.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;
using Duty = directory::Node::Duty;

constexpr auto kPause = std::chrono::milliseconds(50);

std::vector<v1::Member> ReadMembers(const life::Member& self) {
  std::vector<v1::Member> members;
  for (const auto& [id, node] : self.directory().nodes().all()) {
    v1::Member& member = members.emplace_back();
    member.set_name(node.name);
    member.set_address(node.address);
    member.set_state(std::string(directory::Name(node.life)));
    member.set_incarnation(static_cast<std::uint32_t>(node.incarnation.raw()));
    member.set_leads(id == self.leader());
    member.set_answers(id == self.self());
    member.set_keeps(self.Keeps(id));
    member.set_duty(std::string(directory::Name(node.duty)));
    member.set_zone(node.profile.zone);
    member.set_role(node.profile.arbiter ? "arbiter" : "server");
  }
  return members;
}

Outcome Alone() {
  return {Outcome::Kind::kConflict,
          "this node is standalone: it was started without cluster.seeds"};
}

Outcome List(NodeCalls& node, v1::ListMembersResponse& answer) {
  const replica::ClusterMembership* cluster = node.store().first().cluster();
  if (cluster == nullptr) return Alone();
  auto members =
      Ask(node.store().first().loop(), [cluster] { return ReadMembers(cluster->member()); });
  if (!members) return TooSlow();
  for (v1::Member& member : *members) answer.add_members()->Swap(&member);
  return {};
}

bool HasDuty(const life::Member& self, const std::string& name, Duty duty) {
  const directory::Node* const node = self.directory().nodes().FindName(name);
  return node == nullptr || node->duty == duty;
}

bool ServesClients(const directory::Node& node) {
  return node.life == directory::Node::Life::kUp && node.duty == Duty::kFull &&
         !node.profile.arbiter;
}

// False if the drain is refused anyway, so that nobody is told to force it in vain.
bool IsLastServingNode(const directory::Directory& directory, const std::string& name) {
  const directory::Node* const node = directory.nodes().FindName(name);
  if (node == nullptr || !ServesClients(*node)) return false;
  const auto serving = std::ranges::count_if(
      directory.nodes().all(), [](const auto& entry) { return ServesClients(entry.second); });
  return serving == 1 && life::WhyNot(directory, node->id, Duty::kDraining).empty();
}

std::string DescribeLastServingNode(const std::string& name) {
  return "node " + name +
         " is the last one that serves clients, so a drain would stop all clients and bridges; "
         "resume or start another node first, or pass --force (in the API: force)";
}

// Answers when the directory has it, so that whoever asks next, anybody, is told the same.
Outcome Change(NodeCalls& node, const std::string& name, Duty duty) {
  replica::ClusterMembership* cluster = node.store().first().cluster();
  if (cluster == nullptr) return Alone();
  const auto ask = [cluster, name, duty] { return cluster->Ask(name, duty); };
  const auto has_it = [cluster, name, duty] { return HasDuty(cluster->member(), name, duty); };
  for (const auto end = std::chrono::steady_clock::now() + kPatience;
       std::chrono::steady_clock::now() < end;) {
    const auto why_not = Ask(node.store().first().loop(), ask);
    if (!why_not) break;
    if (!why_not->empty()) return {Outcome::Kind::kConflict, *why_not};
    std::this_thread::sleep_for(kPause);
    // Before it is asked again: a dead node that is to leave may be gone by now.
    if (Ask(node.store().first().loop(), has_it).value_or(false)) return {};
  }
  return TooSlow();
}

Outcome RefuseLastServingNode(NodeCalls& node, const std::string& name) {
  const replica::ClusterMembership* const cluster = node.store().first().cluster();
  if (cluster == nullptr) return Alone();
  const auto is_last = Ask(node.store().first().loop(), [cluster, name] {
    return IsLastServingNode(cluster->member().directory(), name);
  });
  if (!is_last) return TooSlow();
  return *is_last ? Outcome(Outcome::Kind::kConflict, DescribeLastServingNode(name)) : Outcome();
}

}  // namespace

void AddClusterCalls(NodeCalls& node, Cluster& cluster) {
  const auto drain = [&node, turn = std::make_shared<std::mutex>()](const auto& request, auto&) {
    // One at a time, so that each check sees the drains before it.
    const std::scoped_lock lock(*turn);
    Outcome allowed = request.force() ? Outcome() : RefuseLastServingNode(node, request.name());
    return allowed.done() ? Change(node, request.name(), Duty::kDraining) : allowed;
  };
  const auto change_to = [&node](Duty duty) {
    return [&node, duty](const auto& request, auto&) { return Change(node, request.name(), duty); };
  };
  cluster.Add(rpc::DrainMember, drain, DrainThroughLeader);
  cluster.Add(rpc::ResumeMember, change_to(Duty::kFull));
  cluster.Add(rpc::RemoveMember, change_to(Duty::kLeaving));
  cluster.Add(rpc::ListMembers, [&node](const auto&, auto& answer) { return List(node, answer); });
}

}  // namespace tern::admin
