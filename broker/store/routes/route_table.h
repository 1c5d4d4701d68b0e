// The routes that other nodes have advertised, as this node keeps them in its index.
//
// For every acknowledged durable subscription the index must have a route to its shard, or the
// shard's *catch-all*, a filter for all topics (G1, G3). A node starts with the catch-all. Once it
// has had all routes of a shard, it keeps them through leader changes, by these rules:
//
//   1. A new leader's routes are added to the old ones, which are swept only after the last one.
//   2. Until then, additions from deposed leaders count too: they may still send a SUBACK.
//   3. A node that steps down turns its own subscriptions into routes, as such additions.
//   4. A leader repeats a route before a SUBACK, even if it is not new (RouteAdvertiser).
//
// A filter's route may be replaced by its template, or the reverse. A match does not read the two
// at once, but is repeated if the index's stamp has changed. So the stamp advances in between.
//
// A new shard is *routed* once the index has its routes or its catch-all. Until then the routes of
// its parent, which has no leader meanwhile, stand for it (split/README.md).
//
// Thread-safe. The first shard thread applies what peers advertise, and each shard's own thread
// reports its leadership.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/routing/index.h"
#include "broker/store/protocol/live_nodes.h"
#include "broker/store/protocol/shard_map.h"
#include "broker/store/routes/old_routes.h"
#include "broker/store/routes/peer_records.h"

namespace tern::replica {

class RouteTable {
 public:
  RouteTable(routing::Index& index, const ShardMap& map, std::size_t slice_items);

  // A new incarnation of this node: no SUBACK has waited for it.
  void BeginIncarnation(std::uint64_t incarnation);
  // From now on every SUBACK waits for this node.
  void MarkSelfUp();

  // So many shards serve. Their parents may now withdraw the routes of the new ones.
  void SetShards(std::uint32_t count);

  [[nodiscard]] const ShardMap& map() const { return map_; }
  void RemovePeer(NodeNumber node);
  [[nodiscard]] bool has_catch_all() const { return catch_all_count_ != 0; }
  // Whether a match with this stamp preceded the removal of the shard's catch-all.
  [[nodiscard]] bool HadCatchAll(std::uint32_t shard, routing::Stamp stamp) const;

  // The shard's subscriptions are in the index. False, and nothing changes, if the table has
  // another incarnation than the shard's thread.
  [[nodiscard]] bool BecomeLeader(std::uint32_t shard, std::uint64_t term,
                                  std::uint64_t incarnation);
  // Before they leave it.
  void StepDown(std::uint32_t shard);
  // While this stays the same, what was read of a leader's subscriptions is complete.
  [[nodiscard]] std::uint64_t CountStepDowns(std::uint32_t shard) const {
    return shards_[shard].step_downs;
  }
  // This subscription of a shard that is or was led here is about to leave the index (rule 3).
  void KeepOwnRoute(std::uint32_t shard, const RouteKey& key);

  // What a peer advertises. Shards that this node does not have are ignored. ReceiveBegin() returns
  // true if the peer is the newest known leader of a shard.
  bool ReceiveBegin(NodeNumber node, RouteOwner owner, std::uint64_t term);
  void ReceiveRoute(NodeNumber node, RouteOwner owner, const Route& route);
  void ReceiveEnd(NodeNumber node, std::uint32_t shard);

  // Once per turn: removes a slice of stale routes.
  void Sweep();
  [[nodiscard]] bool busy() const { return is_sweeping_; }

 private:
  struct ShardState {
    std::uint64_t term = 0;    // of the newest known leader
    bool is_complete = false;  // the index has all routes of that leader
    bool is_led_here = false;  // that leader is this node
    bool is_kept = false;      // it was complete, and no SUBACK since has skipped this node
    bool has_catch_all = false;
    routing::Stamp known_since;  // Matches from this stamp on see its routes.
    std::atomic<std::uint64_t> step_downs = 0;
    std::set<std::pair<std::string, std::uint8_t>> kept_templates;  // since the last step down
  };
  struct Peer {
    std::map<std::uint32_t, std::uint64_t> terms;  // of the shards that it has led
  };

  [[nodiscard]] bool IsNewestLeader(NodeNumber node, std::uint32_t shard) const;
  [[nodiscard]] routing::Destination GetRemoteLeader(std::uint32_t shard,
                                                     std::uint8_t id_level) const;
  // For the shard's filters, and for its templates of each level.
  void ForEachDestination(std::uint32_t shard, void (OldRoutes::*action)(routing::Destination));
  void MarkComplete(std::uint32_t shard);
  void MarkIncomplete(std::uint32_t shard);
  void UpdateCatchAll(std::uint32_t shard);
  void MarkRouted(std::uint32_t count);
  void ApplyRoute(routing::Destination destination, const Route& route);
  // Adds a route that the next sweep removes unless the newest leader advertises it too.
  void AddUnmarkedRoute(std::uint32_t shard, const Route& route);

  routing::Index& index_;
  const ShardMap map_;
  mutable std::mutex mutex_;
  std::atomic<bool> is_sweeping_ = false;
  std::uint64_t incarnation_ = 0;
  OldRoutes old_routes_;
  std::vector<ShardState> shards_;
  std::uint32_t routed_ = 0;
  std::map<NodeNumber, Peer> peers_;
  std::atomic<std::size_t> catch_all_count_ = 0;
  bool is_up_ = false;
};

}  // namespace tern::replica
