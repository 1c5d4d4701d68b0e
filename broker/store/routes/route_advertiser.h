// Advertises the routes of this node's ephemeral clients, and of the shards that it leads, to
// all peers; and holds SUBACKs back until the peers have acknowledged them (G3).
//
// A peer first gets the full set of each owner, a slice at a time, and every change at once. The
// index is the only memory of routes: a route is looked up when it is written. So it does not
// matter in which order threads report changes, or that changes come between the slices.
//
// An owner without routes needs no scan of the index. Peers whose scans stand at the same place
// share one, so a new leader scans once however many they are. They wait a moment for each other;
// one that is slower than that continues alone.
//
// A shard of another thread may step down at any time, and its filters then leave the index. So
// its leadership is checked after the index has been read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "broker/routing/index.h"
#include "broker/store/routes/index_scan.h"
#include "broker/store/routes/peer_stream.h"
#include "broker/store/routes/route_table.h"
#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::replica {

class RouteAdvertiser {
 public:
  RouteAdvertiser(const routing::Index& index, const RouteTable& table, std::size_t slice_items)
      : index_(index), table_(table), slice_items_(slice_items) {}

  // `stream` is valid until RemovePeer().
  void AddPeer(NodeNumber node, PeerStream& stream);
  void MarkPeerUp(NodeNumber node);
  void RemovePeer(NodeNumber node) { peers_.erase(node); }
  // The peer has all routes of this node's clients, and all that a SUBACK did not wait for.
  [[nodiscard]] bool IsSynced(NodeNumber node) const;
  // The shard is led here, and all its routes have been sent to the peers that SUBACKs wait for.
  [[nodiscard]] bool HasSentAll(std::uint32_t shard) const;

  // The shard's subscriptions are in the index, while RouteTable::CountStepDowns() is `step_downs`.
  void BecomeLeader(std::uint32_t shard, std::uint64_t term, std::uint64_t step_downs);

  // Does nothing for a shard that is not led here.
  void AdvertiseChange(RouteOwner owner, const RouteKey& key);
  // For each durable SUBSCRIBE. The leader before may have logged the filter and died before it
  // advertised it, so a peer that does not have the full set yet gets it now.
  void RepeatRoute(std::uint32_t shard, const RouteKey& key);
  // Calls `done`, perhaps at once, when every peer that may accept a publish has acknowledged
  // all routes written so far.
  void AwaitRoutes(std::function<void()> done);

  // Once per turn, before the streams are flushed.
  void SendSlices(std::uint64_t now_ms);
  // Once per turn: calls those that have waited long enough.
  void ReleaseBarriers(std::uint64_t now_ms);
  [[nodiscard]] bool busy() const;

  // Any thread.
  [[nodiscard]] const Histogram& barrier_seconds() const { return barrier_seconds_; }
  [[nodiscard]] const Counter& routes_sent() const { return routes_sent_; }

 private:
  struct Peer {
    explicit Peer(PeerStream& to) : stream(to) {}

    // A joining node accepts no publish before it is synced.
    [[nodiscard]] bool IsAwaited() const { return is_up || stream.node_routes_acknowledged(); }
    // One slice is in flight at a time, so that the peer's turns are as short as these.
    [[nodiscard]] bool IsSliceDue() const {
      return !unfinished.empty() && stream.answered() >= last_slice;
    }

    [[nodiscard]] bool NeedsScan() const;

    PeerStream& stream;
    bool is_up = false;
    IndexScan scan;
    std::map<RouteOwner, IndexScan::Position> unfinished;  // full sets, and where each ends
    std::uint64_t last_slice = 0;                          // a record number
    std::uint64_t last_slice_ms = 0;
    std::uint64_t last_route = 0;    // the last record with a route, or the begin or end of a set
    std::uint64_t last_skipped = 0;  // the last record that a barrier did not wait for
  };
  struct Barrier {
    std::uint64_t since_ms = 0;
    std::vector<PeerStream::Receipt> receipts;
    std::function<void()> done;
  };

  struct Leadership {
    std::uint64_t term = 0;
    std::uint64_t step_downs = 0;
  };

  [[nodiscard]] bool IsLocal(RouteOwner owner) const;
  void BeginFullSet(Peer& peer, RouteOwner owner, std::uint64_t term) const;
  [[nodiscard]] bool MaySendSlice(const Peer& peer) const;
  // Their scans stand at the same place.
  void SendSlice(std::vector<Peer*> peers);
  void EndFullSets(Peer& peer) const;
  // Writes the filter for each of the peers' unfinished `owners` that has it. Returns how many do.
  std::size_t WriteUnfinishedRoutes(std::span<Peer* const> peers,
                                    const std::set<RouteOwner>& owners,
                                    const routing::EnumeratedFilter& filter);
  void WriteRoute(Peer& peer, RouteOwner owner, const Route& route);
  [[nodiscard]] Route LookUpRoute(RouteOwner owner, const RouteKey& key) const;
  // Drops the receipts that are settled; true if none is left.
  bool SettleReceipts(Barrier& barrier) const;

  const routing::Index& index_;
  const RouteTable& table_;
  const std::size_t slice_items_;
  std::map<NodeNumber, Peer> peers_;
  std::map<std::uint32_t, Leadership> leaderships_;  // the last one of each shard
  std::deque<Barrier> barriers_;
  std::uint64_t now_ms_ = 0;
  Histogram barrier_seconds_;
  Counter routes_sent_;
};

}  // namespace tern::replica
