// The nodes that are alive, and which of them a connection belongs to.
//
// A connection handle is unique in the cluster, because each node has its own range of reactor
// numbers. A shard's log names a connection together with its node's incarnation, since the next
// incarnation reuses the handles. Each shard thread has its own copy.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "broker/net/connection_handle.h"
#include "broker/store/state/entry.h"
#include "storage/base/named_type.h"

namespace tern::replica {

// From 0, in the order in which nodes joined the cluster.
using NodeNumber = NamedType<std::uint32_t, struct NodeNumberTag>;

inline constexpr std::uint32_t kReactorsPerNode = 32;
inline constexpr std::size_t kNodesMax = net::ConnectionHandle::kReactorsMax / kReactorsPerNode;

[[nodiscard]] constexpr std::uint32_t FirstReactorOf(NodeNumber node) {
  return node.raw() * kReactorsPerNode;
}

// In a cluster. See LiveNodes::GetNode().
[[nodiscard]] constexpr NodeNumber NodeOf(net::ConnectionHandle connection) {
  return NodeNumber(connection.reactor() / kReactorsPerNode);
}

// The sender of the requests that a node's store makes in its own name. No client has this handle.
[[nodiscard]] constexpr net::ConnectionHandle StoreOf(NodeNumber node) {
  return {FirstReactorOf(node), net::ConnectionHandle::kSlotsMax - 1, UINT32_MAX};
}

// The origin of a node's statistics, which are only for the clients that are connected to it.
[[nodiscard]] constexpr net::ConnectionHandle StatisticsOf(NodeNumber node) {
  return {FirstReactorOf(node), net::ConnectionHandle::kSlotsMax - 2, UINT32_MAX};
}
// The sender of the calls of a node's sinks.
[[nodiscard]] constexpr net::ConnectionHandle SinksOf(NodeNumber node) {
  return {FirstReactorOf(node), net::ConnectionHandle::kSlotsMax - 3, UINT32_MAX};
}

class LiveNodes {
 public:
  struct Node {
    std::string name;
    Incarnation incarnation;               // in the shards' logs; unique in the cluster
    std::uint64_t stream_incarnation = 0;  // in the cluster directory and on streams
    bool is_up = false;                    // it may accept publishes
  };

  LiveNodes(NodeNumber self, bool is_standalone) : self_(self), is_standalone_(is_standalone) {}

  void Add(NodeNumber number, Node node) {
    incarnations_[number.raw()] = node.incarnation;
    mask_ |= 1U << number.raw();
    nodes_[number] = std::move(node);
  }
  void SetUp(NodeNumber number) { nodes_.at(number).is_up = true; }
  void Remove(NodeNumber number) {
    incarnations_[number.raw()] = Incarnation(0);
    mask_ &= ~(1U << number.raw());
    nodes_.erase(number);
  }

  [[nodiscard]] const std::map<NodeNumber, Node>& all() const { return nodes_; }
  // A bit for each of them.
  [[nodiscard]] std::uint32_t mask() const { return mask_; }
  [[nodiscard]] NodeNumber self() const { return self_; }
  // No other node can ever join this process.
  [[nodiscard]] bool is_standalone() const { return is_standalone_; }

  // A standalone node may use all reactor numbers.
  [[nodiscard]] NodeNumber GetNode(net::ConnectionHandle connection) const {
    return is_standalone_ ? self_ : NodeOf(connection);
  }
  // 0 if the node is not alive.
  [[nodiscard]] Incarnation GetIncarnation(NodeNumber node) const {
    return incarnations_[node.raw()];
  }
  [[nodiscard]] Incarnation Of(net::ConnectionHandle connection) const {
    return GetIncarnation(GetNode(connection));
  }
  [[nodiscard]] bool IsAlive(Incarnation incarnation) const {
    return incarnation.raw() != 0 && std::ranges::count(incarnations_, incarnation) > 0;
  }

 private:
  const NodeNumber self_;
  const bool is_standalone_;
  std::map<NodeNumber, Node> nodes_;
  std::uint32_t mask_ = 0;
  std::array<Incarnation, kNodesMax> incarnations_{};
};

}  // namespace tern::replica
