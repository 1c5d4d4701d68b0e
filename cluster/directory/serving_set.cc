#include "cluster/directory/serving_set.h"

#include <algorithm>
#include <cstddef>
#include <tuple>
#include <unordered_set>

namespace tern::directory {
namespace {

// Enumerates the maximal cliques (Bron and Kerbosch, with a pivot).
class ServingSetSearch {
 public:
  ServingSetSearch(const LinkGraph& graph, const Directory& directory,
                   std::span<const raft::ReplicaId> directory_voters, NodeId leader)
      : graph_(graph) {
    for (const auto& [id, node] : directory.nodes().all()) {
      if (node.Gone()) continue;
      up_[PlaceOf(id)] = node.life == Node::Life::kUp;
      servers_[PlaceOf(id)] = node.duty == Node::Duty::kFull && !node.profile.arbiter;
      leader_[PlaceOf(id)] = id == leader;
    }
    NodeSet voters;
    for (const raft::ReplicaId voter : directory_voters) voters.set(PlaceOf(NodeId(voter.raw())));
    groups_.insert(voters);
    for (const ShardPlace& shard : directory.placement().shards()) AddShard(shard);
  }

  [[nodiscard]] std::optional<NodeSet> Run() {
    Extend({}, graph_.running, {});
    return best_;
  }

 private:
  using Groups = std::unordered_set<NodeSet>;  // the voters of each

  void AddShard(const ShardPlace& shard) {
    NodeSet voters;
    NodeSet staying;
    for (const Seat& seat : shard.seats) {
      voters[PlaceOf(seat.node)] = seat.voter;
      staying[PlaceOf(seat.node)] = !seat.leaving;
    }
    groups_.insert(voters);
    if (staying != voters) next_groups_.insert(staying);
  }

  [[nodiscard]] bool HoldsQuorums(NodeSet nodes, const Groups& groups) const {
    return std::ranges::all_of(groups, [&](NodeSet voters) {
      return 2 * (nodes & voters & ~graph_.hung_disks).count() > voters.count();
    });
  }

  [[nodiscard]] bool IsSteady(NodeSet nodes) const {
    for (std::size_t node = 0; node < kNodesMax; ++node) {
      if (nodes[node] && (nodes & graph_.unsteady_links[node]).any()) return false;
    }
    return true;
  }

  [[nodiscard]] auto Rate(NodeSet nodes) const {
    nodes &= ~graph_.hung_disks;
    return std::tuple(HoldsQuorums(nodes, next_groups_), (nodes & servers_).any(), IsSteady(nodes),
                      (nodes & servers_ & up_).count(), (nodes & up_).count(),
                      (nodes & leader_).any(), nodes.count(), (~nodes).to_ulong());
  }

  void Extend(NodeSet clique, NodeSet candidates, NodeSet tried) {
    if (steps_left_ == 0 || !HoldsQuorums(clique | candidates, groups_)) return;
    --steps_left_;
    if (candidates.none() && tried.none() && (!best_ || Rate(clique) > Rate(*best_)))
      best_ = clique;
    NodeSet branches = candidates;
    for (std::size_t pivot = 0; pivot < kNodesMax; ++pivot) {
      const NodeSet unlinked = candidates & ~graph_.links[pivot];
      if ((candidates | tried)[pivot] && unlinked.count() < branches.count()) branches = unlinked;
    }
    for (std::size_t node = 0; node < kNodesMax; ++node) {
      if (!branches[node]) continue;
      const NodeSet linked = graph_.links[node];
      Extend(NodeSet(clique).set(node), candidates & linked, tried & linked);
      candidates.reset(node);
      tried.set(node);
    }
  }

  const LinkGraph& graph_;
  NodeSet up_;
  NodeSet servers_;
  NodeSet leader_;
  Groups groups_;
  // After the membership changes in progress, of which the directory learns late.
  Groups next_groups_;
  std::optional<NodeSet> best_;
  // Bounds a turn of the control thread. It takes over a dozen bad links between different nodes,
  // and the best set so far then serves.
  int steps_left_ = 20'000;
};

}  // namespace

std::optional<NodeSet> ChooseServingSet(const LinkGraph& graph, const Directory& directory,
                                        std::span<const raft::ReplicaId> directory_voters,
                                        NodeId leader) {
  return ServingSetSearch(graph, directory, directory_voters, leader).Run();
}

}  // namespace tern::directory
