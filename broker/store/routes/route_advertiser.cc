#include "broker/store/routes/route_advertiser.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/session/store.h"
#include "broker/store/protocol/slice.h"

namespace tern::replica {
namespace {

// Most of the index has other owners, and skipping a filter costs far less than sending it.
constexpr int kScanStepsPerSlice = 16;

// Nothing for the routes of other nodes, and for catch-alls.
std::optional<RouteOwner> GetLocalOwner(routing::Destination destination) {
  if (destination.kind() == routing::Destination::Kind::kReactor) return RouteOwner::Node();
  const std::uint32_t shard = session::SectionOf(destination);
  if (destination != session::DestinationOf(shard, session::SectionName::kSelf))
    return std::nullopt;
  return RouteOwner::Shard(shard);
}

void CountSubscribers(const routing::EnumeratedFilter& filter, RouteOwner owner, Route& route) {
  for (const routing::Destination destination : filter.destinations) {
    if (GetLocalOwner(destination) == owner) route.total = 1;
  }
  for (const routing::SharedDestination& members : filter.group) {
    if (GetLocalOwner(members.destination) != owner) continue;
    route.connected += members.connected;
    route.total += members.total;
    route.scopes += members.scopes;
  }
}

void WriteRoute(PeerStream& stream, RouteOwner owner, const Route& route) {
  EncodeRoute(stream.out(), owner, route);
  stream.Operation();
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

bool RouteAdvertiser::IsLocal(RouteOwner owner) const {
  if (!owner.is_shard()) return true;
  const auto led = leaderships_.find(owner.shard());
  return led != leaderships_.end() && led->second.step_downs == table_.CountStepDowns(led->first);
}

void RouteAdvertiser::BeginFullSet(Peer& peer, RouteOwner owner, std::uint64_t term) {
  EncodeRoutesBegin(peer.stream.out(), owner, term);
  if (peer.unfinished.empty()) peer.scan.Rewind();
  peer.unfinished[owner] = peer.scan.GetLapEnd();
}

void RouteAdvertiser::SendSlices() {
  for (auto& [node, peer] : peers_) {
    if (peer.IsSliceDue()) SendSlice(peer);
  }
}

bool RouteAdvertiser::busy() const {
  return std::ranges::any_of(peers_, [](const auto& peer) { return peer.second.IsSliceDue(); });
}

void RouteAdvertiser::SendSlice(Peer& peer) {
  const auto is_scanned = [&peer](const auto& entry) { return peer.scan.HasReached(entry.second); };
  Slice slice(slice_items_);
  const std::size_t backlog = peer.stream.backlog();
  for (int step = 0; step < kScanStepsPerSlice && !slice.spent(); ++step) {
    if (std::ranges::all_of(peer.unfinished, is_scanned)) break;
    peer.scan.Advance(index_, slice_items_, [&](const routing::EnumeratedFilter& filter) {
      slice.Spend(WriteUnfinishedRoutes(peer, filter));
    });
  }
  std::erase_if(peer.unfinished, [&](const auto& entry) {
    const RouteOwner owner = entry.first;
    // With an end, a peer would take a part for the whole.
    if (!IsLocal(owner)) return true;
    // A peer relies on a shard's routes from their end on, so from then on SUBACKs must wait for
    // that peer.
    if (!is_scanned(entry) || (owner.is_shard() && !peer.IsAwaited())) return false;
    if (owner.is_shard()) {
      EncodeRoutesEnd(peer.stream.out(), owner);
    } else {
      peer.stream.EndNodeRoutes();
    }
    return true;
  });
  if (peer.stream.backlog() != backlog) peer.last_slice = peer.stream.last();
}

std::size_t RouteAdvertiser::WriteUnfinishedRoutes(Peer& peer,
                                                   const routing::EnumeratedFilter& filter) const {
  std::size_t written = 0;
  std::optional<RouteOwner> previous;  // Destinations are sorted, so all reactors are in a row.
  const auto write = [&](routing::Destination destination) {
    const std::optional<RouteOwner> owner = GetLocalOwner(destination);
    if (!owner || std::exchange(previous, owner) == owner) return;
    if (!peer.unfinished.contains(*owner) || !IsLocal(*owner)) return;
    Route route{filter.share, filter.filter};
    CountSubscribers(filter, *owner, route);
    WriteRoute(peer.stream, *owner, route);
    ++written;
  };
  for (const routing::Destination destination : filter.destinations) write(destination);
  for (const routing::SharedDestination& members : filter.group) write(members.destination);
  return written;
}

Route RouteAdvertiser::LookUpRoute(RouteOwner owner, std::string_view share,
                                   std::string_view filter) const {
  Route route{share, filter};
  index_.Look(share, filter, [&route, owner](const routing::EnumeratedFilter& found) {
    CountSubscribers(found, owner, route);
  });
  return route;
}

void RouteAdvertiser::AdvertiseChange(RouteOwner owner, std::string_view share,
                                      std::string_view filter) {
  if (peers_.empty()) return;
  const Route route = LookUpRoute(owner, share, filter);
  if (!IsLocal(owner)) return;
  for (auto& [node, peer] : peers_) WriteRoute(peer.stream, owner, route);
}

void RouteAdvertiser::RepeatRoute(std::uint32_t shard, std::string_view share,
                                  std::string_view filter) {
  const RouteOwner owner = RouteOwner::Shard(shard);
  std::optional<Route> route;
  for (auto& [node, peer] : peers_) {
    if (!peer.unfinished.contains(owner)) continue;
    if (!route) route = LookUpRoute(owner, share, filter);
    if (IsLocal(owner)) WriteRoute(peer.stream, owner, *route);
  }
}

void RouteAdvertiser::AwaitRoutes(std::function<void()> done) {
  Barrier barrier{now_ms_, {}, std::move(done)};
  for (auto& [node, peer] : peers_) {
    PeerStream& stream = peer.stream;
    if (stream.answered() >= stream.last()) continue;
    stream.RequestAcknowledgement();
    if (peer.IsAwaited()) {
      barrier.receipts.push_back({node, stream.epoch(), stream.last()});
    } else {
      peer.last_skipped = stream.last();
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
