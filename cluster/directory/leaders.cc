#include "cluster/directory/leaders.h"

#include <algorithm>
#include <map>
#include <tuple>

namespace tern::directory {
namespace {

// Rendezvous hashing: a node's rank in a shard does not depend on the other replicas, so a move
// changes few leaders, and the shards of a failed node fall to different nodes.
std::uint64_t HashLeaderRank(std::size_t shard, NodeId node) {
  std::uint64_t hash = (node.raw() << 16U | shard) * 0x9E3779B97F4A7C15ULL;
  hash = (hash ^ hash >> 32U) * 0xD6E8FEB86659FD93ULL;
  return hash ^ hash >> 32U;
}

// Evens out the first choices. Passing one leadership along a chain of nodes changes the load only
// at its ends; when no chain ends two below its start, the result is optimal.
class LeaderBalancer {
 public:
  LeaderBalancer(std::vector<std::vector<NodeId>>& orders, const std::vector<NodeId>& arbiters)
      : orders_(orders) {
    for (std::size_t shard = 0; shard < orders.size(); ++shard) {
      for (const NodeId node : orders[shard]) {
        if (std::ranges::count(arbiters, node) != 0) continue;
        Server& server = servers_[node];
        if (node == orders[shard].front()) ++server.load;
        if (shard != 0) server.shards.push_back(shard);
      }
    }
  }

  void Run() {
    for (bool shifted = true; shifted;) {
      shifted = false;
      for (const auto& [node, server] : servers_) shifted |= ShiftOneFrom(node);
    }
  }

 private:
  struct Server {
    std::size_t load = 0;
    std::vector<std::size_t> shards;  // that it hosts, and whose leader may change
  };

  // Searches breadth first, for the shortest chain.
  bool ShiftOneFrom(NodeId start) {
    const std::size_t load = servers_.at(start).load;
    const auto has_room = [load](const auto& entry) { return entry.second.load + 2 <= load; };
    if (std::ranges::none_of(servers_, has_room)) return false;
    std::map<NodeId, std::size_t> reached_by{{start, 0}};
    std::vector<NodeId> queue{start};
    for (std::size_t next = 0; next < queue.size(); ++next) {
      const NodeId from = queue[next];
      for (const std::size_t shard : servers_.at(from).shards) {
        if (orders_[shard].front() != from) continue;
        for (const NodeId node : orders_[shard]) {
          const auto server = servers_.find(node);
          if (server == servers_.end() || !reached_by.emplace(node, shard).second) continue;
          if (has_room(*server)) {
            ShiftAlong(reached_by, start, node);
            return true;
          }
          queue.push_back(node);
        }
      }
    }
    return false;
  }

  void ShiftAlong(const std::map<NodeId, std::size_t>& reached_by, NodeId start, NodeId end) {
    --servers_.at(start).load;
    ++servers_.at(end).load;
    for (NodeId node = end; node != start;) {
      std::vector<NodeId>& order = orders_[reached_by.at(node)];
      const NodeId previous = order.front();
      std::iter_swap(order.begin(), std::ranges::find(order, node));
      node = previous;
    }
  }

  std::vector<std::vector<NodeId>>& orders_;
  std::map<NodeId, Server> servers_;
};

}  // namespace

std::vector<std::vector<NodeId>> SpreadLeaders(const Placement& placement,
                                               const std::vector<NodeId>& arbiters) {
  std::vector<std::vector<NodeId>> orders(placement.shards().size());
  for (std::size_t shard = 0; shard < orders.size(); ++shard) {
    for (const Seat& seat : placement.shards()[shard].seats) {
      if (seat.IsLastingVoter()) orders[shard].push_back(seat.node);
    }
    std::ranges::sort(orders[shard], {}, [&](NodeId node) {
      return std::tuple(std::ranges::count(arbiters, node),
                        shard == 0 ? 0 : HashLeaderRank(shard, node), node);
    });
  }
  LeaderBalancer(orders, arbiters).Run();
  return orders;
}

std::vector<std::vector<NodeId>> ListPreferredLeaders(const Directory& directory) {
  std::vector<NodeId> arbiters;
  for (const auto& [id, node] : directory.nodes().all()) {
    if (node.profile.arbiter) arbiters.push_back(id);
  }
  return SpreadLeaders(directory.placement(), arbiters);
}

}  // namespace tern::directory
