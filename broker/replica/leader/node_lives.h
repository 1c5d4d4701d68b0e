// Which life each node of the cluster lives, and whose connection one is.
//
// A connection's handle is unique in the cluster, because the reactors of all nodes are numbered in
// one row: kReactorsPerNode for each node. In the log of a shard a connection stands with the
// incarnation of its node: what another life of that node called by the same handle is somebody
// else. Home: the worker.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "broker/net/connection_handle.h"
#include "broker/replica/shard/entry.h"
#include "storage/base/named_type.h"

namespace tern::replica {

// From 0, in the order in which nodes came into the cluster.
using NodeNumber = NamedType<std::uint32_t, struct NodeNumberTag>;

inline constexpr std::uint32_t kReactorsPerNode = 32;
inline constexpr std::size_t kNodesMax = net::ConnectionHandle::kReactorsMax / kReactorsPerNode;

[[nodiscard]] constexpr std::uint32_t FirstReactorOf(NodeNumber node) {
  return node.raw() * kReactorsPerNode;
}
[[nodiscard]] constexpr NodeNumber NodeOf(net::ConnectionHandle connection) {
  return NodeNumber(connection.reactor() / kReactorsPerNode);
}

// What a node's store asks another section of the store in its own name comes back to this; no
// client has it.
[[nodiscard]] constexpr net::ConnectionHandle StoreOf(NodeNumber node) {
  return {FirstReactorOf(node), net::ConnectionHandle::kSlotsMax - 1, UINT32_MAX};
}

// The origin of a node's statistics, which are only for the clients that are connected to it.
[[nodiscard]] constexpr net::ConnectionHandle StatisticsOf(NodeNumber node) {
  return {FirstReactorOf(node), net::ConnectionHandle::kSlotsMax - 2, UINT32_MAX};
}

class NodeLives {
 public:
  // A cluster of one: all connections are this node's, and of this life.
  explicit NodeLives(Incarnation alone) { lives_.fill(alone); }

  // From now on there are as many nodes as Begin() says.
  void BecomeCluster() {
    clustered_ = true;
    lives_.fill(Incarnation(0));
  }
  [[nodiscard]] bool clustered() const { return clustered_; }

  void Begin(NodeNumber node, Incarnation incarnation) { lives_[node.raw()] = incarnation; }
  void End(NodeNumber node) { lives_[node.raw()] = Incarnation(0); }

  // 0: its node does not live.
  [[nodiscard]] Incarnation Of(net::ConnectionHandle connection) const {
    return lives_[NodeOf(connection).raw()];
  }
  [[nodiscard]] bool IsAlive(Incarnation incarnation) const {
    return incarnation.raw() != 0 && std::ranges::count(lives_, incarnation) > 0;
  }

 private:
  std::array<Incarnation, kNodesMax> lives_{};
  bool clustered_ = false;
};

}  // namespace tern::replica
