#include "broker/store/routes/route_advertiser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/session/route/route_template.h"
#include "broker/session/store.h"
#include "broker/store/protocol/slice.h"

namespace tern::replica {
namespace {

// Most of the index has other owners, and skipping a filter costs far less than sending it.
constexpr int kScanStepsPerSlice = 16;
// How long peers wait for one that has not acknowledged their last slice.
constexpr std::uint64_t kSharedScanWaitMs = 100;

// Nothing for the routes of other nodes, for catch-alls, and for filters that a template covers.
std::optional<RouteOwner> GetLocalOwner(routing::Destination destination) {
  if (destination.kind() == routing::Destination::Kind::kReactor) return RouteOwner::Node();
  if (session::IsCovered(destination)) return std::nullopt;
  const std::uint32_t shard = session::SectionOf(session::RemoveTag(destination));
  if (session::RemoveTag(destination) != session::DestinationOf(shard, session::SectionName::kSelf))
    return std::nullopt;
  return RouteOwner::Shard(shard);
}

void CountSubscribers(const routing::EnumeratedFilter& filter, RouteOwner owner, Route& route) {
  for (const routing::Destination destination : filter.destinations) {
    if (GetLocalOwner(destination) == owner && session::GetIdLevel(destination) == route.id_level)
      route.total = 1;
  }
  for (const routing::SharedDestination& members : filter.group) {
    if (GetLocalOwner(members.destination) != owner) continue;
    route.connected += members.connected;
    route.total += members.total;
    route.scopes += members.scopes;
  }
}

bool HasRoutes(const routing::Index& index, RouteOwner owner, std::uint32_t shards) {
  using routing::Destination;
  if (!owner.is_shard()) {
    return index.CountEntries(Destination::Reactor(0),
                              Destination::Reactor(Destination::kMaxNumber)) != 0;
  }
  const Destination shard = session::DestinationOf(owner.shard(), session::SectionName::kSelf);
  for (std::uint8_t id_level = 0; id_level <= session::kTemplateLevelsMax; ++id_level) {
    const Destination tagged = session::TagAsTemplate(shard, id_level, shards);
    if (index.CountEntries(tagged, tagged) != 0) return true;
  }
  return false;
}

}  // namespace

void RouteAdvertiser::AddPeer(NodeNumber node, PeerStream& stream) {
  Peer& peer = peers_.try_emplace(node, stream).first->second;
  BeginFullSet(peer, RouteOwner::Node(), 0);
  for (const auto& [shard, leadership] : leaderships_) {
    const RouteOwner owner = RouteOwner::Shard(shard);
    if (IsLocal(owner)) BeginFullSet(peer, owner, leadership.term);
  }
}

void RouteAdvertiser::MarkPeerUp(NodeNumber node) {
  const auto peer = peers_.find(node);
  if (peer != peers_.end()) peer->second.is_up = true;
}

bool RouteAdvertiser::IsSynced(NodeNumber node) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return false;
  const PeerStream& stream = peer->second.stream;
  return stream.node_routes_acknowledged() && stream.answered() >= peer->second.last_skipped;
}

void RouteAdvertiser::BecomeLeader(std::uint32_t shard, std::uint64_t term,
                                   std::uint64_t step_downs) {
  leaderships_[shard] = {term, step_downs};
  if (!IsLocal(RouteOwner::Shard(shard))) return;
  for (auto& [node, peer] : peers_) BeginFullSet(peer, RouteOwner::Shard(shard), term);
}

bool RouteAdvertiser::HasSentAll(std::uint32_t shard) const {
  const RouteOwner owner = RouteOwner::Shard(shard);
  return IsLocal(owner) && std::ranges::none_of(peers_, [owner](const auto& entry) {
           return entry.second.IsAwaited() && entry.second.unfinished.contains(owner);
         });
}

bool RouteAdvertiser::IsLocal(RouteOwner owner) const {
  if (!owner.is_shard()) return true;
  const auto led = leaderships_.find(owner.shard());
  return led != leaderships_.end() && led->second.step_downs == table_.CountStepDowns(led->first);
}

void RouteAdvertiser::BeginFullSet(Peer& peer, RouteOwner owner, std::uint64_t term) const {
  EncodeRoutesBegin(peer.stream.out(), owner, term);
  peer.last_route = peer.stream.last();
  if (peer.unfinished.empty()) peer.scan.Rewind();
  // A route that is added from now on is advertised as a change.
  peer.unfinished[owner] =
      HasRoutes(index_, owner, table_.map().shards) ? peer.scan.GetLapEnd() : peer.scan.position();
}

bool RouteAdvertiser::Peer::NeedsScan() const {
  return std::ranges::any_of(unfinished,
                             [this](const auto& entry) { return !scan.HasReached(entry.second); });
}

bool RouteAdvertiser::MaySendSlice(const Peer& peer) const {
  const auto is_awaited = [&](const auto& entry) {
    const Peer& other = entry.second;
    return other.scan.position() == peer.scan.position() && !other.IsSliceDue() &&
           now_ms_ < other.last_slice_ms + kSharedScanWaitMs && other.NeedsScan();
  };
  return peer.IsSliceDue() && (!peer.NeedsScan() || std::ranges::none_of(peers_, is_awaited));
}

bool RouteAdvertiser::busy() const {
  return std::ranges::any_of(peers_,
                             [this](const auto& peer) { return MaySendSlice(peer.second); });
}

void RouteAdvertiser::SendSlices(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  std::map<IndexScan::Position, std::vector<Peer*>> due;
  std::vector<std::pair<Peer*, std::size_t>> backlogs;
  for (auto& [node, peer] : peers_) {
    if (!MaySendSlice(peer)) continue;
    due[peer.scan.position()].push_back(&peer);
    backlogs.emplace_back(&peer, peer.stream.backlog());
  }
  for (auto& [position, peers] : due) SendSlice(std::move(peers));
  for (const auto& [peer, backlog] : backlogs) {
    EndFullSets(*peer);
    if (peer->stream.backlog() == backlog) continue;
    peer->last_slice = peer->stream.last();
    peer->last_slice_ms = now_ms;
  }
}

void RouteAdvertiser::SendSlice(std::vector<Peer*> peers) {
  std::set<RouteOwner> owners;
  for (const Peer* peer : peers) {
    for (const auto& [owner, end] : peer->unfinished) owners.insert(owner);
  }
  Slice slice(slice_items_);
  for (int step = 0; step < kScanStepsPerSlice && !slice.spent(); ++step) {
    std::erase_if(peers, [](const Peer* peer) { return !peer->NeedsScan(); });
    if (peers.empty()) return;
    IndexScan scan = peers.front()->scan;
    scan.Advance(index_, slice_items_, [&](const routing::EnumeratedFilter& filter) {
      slice.Spend(WriteUnfinishedRoutes(peers, owners, filter));
    });
    for (Peer* peer : peers) peer->scan = scan;
  }
}

void RouteAdvertiser::EndFullSets(Peer& peer) const {
  std::erase_if(peer.unfinished, [&](const auto& entry) {
    const RouteOwner owner = entry.first;
    // With an end, a peer would take a part for the whole.
    if (!IsLocal(owner)) return true;
    // A peer relies on a shard's routes from their end on, so from then on SUBACKs must wait for
    // that peer.
    if (!peer.scan.HasReached(entry.second) || (owner.is_shard() && !peer.IsAwaited()))
      return false;
    if (owner.is_shard()) {
      EncodeRoutesEnd(peer.stream.out(), owner);
    } else {
      peer.stream.EndNodeRoutes();
    }
    peer.last_route = peer.stream.last();
    return true;
  });
}

void RouteAdvertiser::WriteRoute(Peer& peer, RouteOwner owner, const Route& route) {
  EncodeRoute(peer.stream.out(), owner, route);
  peer.last_route = peer.stream.last();
  peer.stream.Operation();
  routes_sent_.Add();
}

std::size_t RouteAdvertiser::WriteUnfinishedRoutes(std::span<Peer* const> peers,
                                                   const std::set<RouteOwner>& owners,
                                                   const routing::EnumeratedFilter& filter) {
  std::size_t written = 0;
  std::optional<RouteOwner> previous;  // Destinations are sorted, so all reactors are in a row.
  const auto write = [&](routing::Destination destination) {
    const std::optional<RouteOwner> owner = GetLocalOwner(destination);
    if (!owner || (std::exchange(previous, owner) == owner && !owner->is_shard())) return;
    if (!owners.contains(*owner) || !IsLocal(*owner)) return;
    Route route{filter.share, filter.filter, 0, 0, {}, session::GetIdLevel(destination)};
    CountSubscribers(filter, *owner, route);
    for (Peer* peer : peers) {
      if (peer->unfinished.contains(*owner)) WriteRoute(*peer, *owner, route);
    }
    ++written;
  };
  for (const routing::Destination destination : filter.destinations) write(destination);
  for (const routing::SharedDestination& members : filter.group) write(members.destination);
  return written;
}

Route RouteAdvertiser::LookUpRoute(RouteOwner owner, const RouteKey& key) const {
  Route route{key.share, key.filter, 0, 0, {}, key.id_level};
  index_.Look(key.share, key.filter, [&route, owner](const routing::EnumeratedFilter& found) {
    CountSubscribers(found, owner, route);
  });
  return route;
}

void RouteAdvertiser::AdvertiseChange(RouteOwner owner, const RouteKey& key) {
  if (peers_.empty()) return;
  const Route route = LookUpRoute(owner, key);
  if (!IsLocal(owner)) return;
  for (auto& [node, peer] : peers_) WriteRoute(peer, owner, route);
}

void RouteAdvertiser::RepeatRoute(std::uint32_t shard, const RouteKey& key) {
  const RouteOwner owner = RouteOwner::Shard(shard);
  std::optional<Route> route;
  for (auto& [node, peer] : peers_) {
    if (!peer.unfinished.contains(owner)) continue;
    if (!route) route = LookUpRoute(owner, key);
    if (IsLocal(owner)) WriteRoute(peer, owner, *route);
  }
}

void RouteAdvertiser::AwaitRoutes(std::function<void()> done) {
  Barrier barrier{now_ms_, {}, std::move(done)};
  for (auto& [node, peer] : peers_) {
    if (peer.stream.answered() >= peer.last_route) continue;
    if (peer.IsAwaited()) {
      barrier.receipts.push_back({node, peer.stream.epoch(), peer.last_route});
    } else {
      peer.last_skipped = peer.last_route;
    }
  }
  if (barriers_.empty() && barrier.receipts.empty()) return barrier.done();
  barriers_.push_back(std::move(barrier));
}

bool RouteAdvertiser::SettleReceipts(Barrier& barrier) const {
  for (; !barrier.receipts.empty(); barrier.receipts.pop_back()) {
    const PeerStream::Receipt& receipt = barrier.receipts.back();
    const auto peer = peers_.find(receipt.node);
    if (peer != peers_.end() && peer->second.stream.IsPending(receipt)) return false;
  }
  return true;
}

void RouteAdvertiser::ReleaseBarriers(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  while (!barriers_.empty() && SettleReceipts(barriers_.front())) {
    const Barrier barrier = std::move(barriers_.front());
    barriers_.pop_front();
    barrier_seconds_.Observe(static_cast<double>(now_ms - barrier.since_ms) * 1e-3);
    barrier.done();
  }
}

}  // namespace tern::replica
