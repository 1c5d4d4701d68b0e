// Chooses the nodes that serve while some links are bad (G14). The *serving set* is a set of nodes
// that all have good links to each other, and whose working disks are a quorum of every Raft group.
// Pure.
#pragma once

#include <array>
#include <bitset>
#include <optional>
#include <span>

#include "cluster/directory/directory.h"

namespace tern::directory {

using NodeSet = std::bitset<kNodesMax>;  // by PlaceOf()

struct LinkGraph {
  NodeSet running;
  NodeSet hung_disks;
  std::array<NodeSet, kNodesMax> links{};           // symmetric, without loops
  std::array<NodeSet, kNodesMax> unsteady_links{};  // as each node sees them
};

// Nothing if there is no such set. Among those that no node can be added to, it prefers one without
// unsteady links, then the one that keeps the most nodes up, and then one with `leader`. So a
// leader that hands over to the chosen set gets nothing back.
[[nodiscard]] std::optional<NodeSet> ChooseServingSet(
    const LinkGraph& graph, const Directory& directory,
    std::span<const raft::ReplicaId> directory_voters, NodeId leader);

}  // namespace tern::directory
