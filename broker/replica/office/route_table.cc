#include "broker/replica/office/route_table.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "broker/routing/dollar_filter.h"
#include "broker/session/store.h"
#include "storage/base/check.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {
namespace {

routing::Destination RemoteLeaderOf(std::uint32_t set) {
  return session::DestinationOf(set, session::SectionName::kElsewhere);
}

std::optional<routing::SharedDestination> FindMembers(const routing::Index& index,
                                                      std::string_view share,
                                                      std::string_view filter,
                                                      routing::Destination destination) {
  std::optional<routing::SharedDestination> found;
  index.Look(share, filter, [&](const routing::EnumeratedFilter& group) {
    for (const routing::SharedDestination& members : group.group) {
      if (members.destination == destination) found = members;
    }
  });
  return found;
}

}  // namespace

RouteTable::RouteTable(routing::Index& index, std::uint32_t shard_sets, std::size_t slice_items)
    : index_(index), old_routes_(index, slice_items), sets_(shard_sets) {
  BeginIncarnation();
}

void RouteTable::BeginIncarnation() {
  is_up_ = false;
  for (auto& [node, peer] : peers_) peer.terms.clear();
  for (std::uint32_t set = 0; set < sets_.size(); ++set) {
    sets_[set].is_kept = false;
    MarkIncomplete(set);
  }
}

void RouteTable::RemovePeer(NodeNumber node) {
  peers_.erase(node);
  const routing::Destination destination = routing::Destination::Node(node.raw());
  old_routes_.Cancel(destination);
  old_routes_.StartSweep(destination);
  old_routes_.Step();
  if (is_up_) return;
  // It may have led any set, and sent SUBACKs without waiting for a node that was still joining.
  for (std::uint32_t set = 0; set < sets_.size(); ++set) {
    sets_[set].is_kept = false;
    UpdateCatchAll(set);
  }
}

bool RouteTable::HasNodeRoutes(NodeNumber node) const {
  const auto peer = peers_.find(node);
  return peer != peers_.end() && peer->second.has_node_routes;
}

void RouteTable::BecomeLeader(std::uint32_t set, std::uint64_t term) {
  if (term < sets_[set].term) return;  // This node is deposed already.
  sets_[set].term = term;
  sets_[set].is_led_here = true;
  old_routes_.Cancel(RemoteLeaderOf(set));
  MarkComplete(set);
}

void RouteTable::StepDown(std::uint32_t set) {
  if (sets_[set].is_led_here) MarkIncomplete(set);
}

void RouteTable::KeepOwnRoute(std::uint32_t set, std::string_view share, std::string_view filter) {
  if (set >= sets_.size() || sets_[set].is_complete || !sets_[set].is_kept) return;
  if (share.empty()) return AddUnmarkedRoute(set, {share, filter, 0, 1});
  const auto members =
      FindMembers(index_, share, filter, session::DestinationOf(set, session::SectionName::kSelf));
  if (members)
    AddUnmarkedRoute(
        set, {share, filter, members->connected, members->total, std::string(members->scopes)});
}

bool RouteTable::ReceiveBegin(NodeNumber node, RouteOwner owner, std::uint64_t term) {
  if (!owner.is_shard_set() || owner.shard_set() >= sets_.size() || term == 0) return false;
  const std::uint32_t set = owner.shard_set();
  peers_[node].terms[set] = term;
  if (term < sets_[set].term) return false;
  sets_[set].term = term;
  MarkIncomplete(set);
  return true;
}

void RouteTable::ReceiveRoute(NodeNumber node, RouteOwner owner, const Route& route) {
  if (!owner.is_shard_set()) return ApplyRoute(routing::Destination::Node(node.raw()), route);
  const std::uint32_t set = owner.shard_set();
  if (set >= sets_.size()) return;
  if (IsNewestLeader(node, set)) return ApplyRoute(RemoteLeaderOf(set), route);
  // A complete set includes all that a deposed leader could commit.
  if (route.total != 0 && !sets_[set].is_complete) AddUnmarkedRoute(set, route);
}

void RouteTable::ReceiveEnd(NodeNumber node, RouteOwner owner) {
  if (!owner.is_shard_set()) {
    peers_[node].has_node_routes = true;
    return;
  }
  const std::uint32_t set = owner.shard_set();
  if (set < sets_.size() && IsNewestLeader(node, set) && !sets_[set].is_complete) MarkComplete(set);
}

bool RouteTable::IsNewestLeader(NodeNumber node, std::uint32_t set) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return false;
  const auto term = peer->second.terms.find(set);
  return term != peer->second.terms.end() && term->second == sets_[set].term;
}

void RouteTable::MarkComplete(std::uint32_t set) {
  sets_[set].is_complete = sets_[set].is_kept = true;
  old_routes_.StartSweep(RemoteLeaderOf(set));
  UpdateCatchAll(set);
}

void RouteTable::MarkIncomplete(std::uint32_t set) {
  ShardSet& state = sets_[set];
  state.is_complete = state.is_led_here = false;
  old_routes_.StartMarking(RemoteLeaderOf(set));
  UpdateCatchAll(set);
}

void RouteTable::UpdateCatchAll(std::uint32_t set) {
  SetCatchAll(set, !sets_[set].is_complete && !sets_[set].is_kept);
}

void RouteTable::SetCatchAll(std::uint32_t set, bool on) {
  if (std::exchange(sets_[set].has_catch_all, on) == on) return;
  catch_all_count_ = on ? catch_all_count_ + 1 : catch_all_count_ - 1;
  if (!on) sets_[set].known_since = index_.AdvanceStamp();
  const auto destination = session::DestinationOf(set, session::SectionName::kCatchAll);
  for (const std::string_view filter : {std::string_view("#"), routing::kAllDollarTopics}) {
    index_.Apply(on ? routing::Change::Add(filter, destination)
                    : routing::Change::Remove(filter, destination));
  }
}

void RouteTable::ApplyRoute(routing::Destination destination, const Route& route) {
  const routing::ChangeResult result = index_.Apply(
      !route.share.empty() ? routing::Change::Shared(route.share, route.filter, destination,
                                                     route.connected, route.total, route.scopes)
      : route.total != 0   ? routing::Change::Add(route.filter, destination)
                           : routing::Change::Remove(route.filter, destination));
  if (result.status == routing::ChangeStatus::kDone) {
    old_routes_.Mark(destination, result.slot, route.total != 0);
  }
}

void RouteTable::AddUnmarkedRoute(std::uint32_t set, const Route& route) {
  TERN_CHECK(!WorkerPool::IsForked(), "a deposed leader does not run on a worker");
  const routing::Destination destination = RemoteLeaderOf(set);
  if (route.share.empty()) {
    index_.Apply(routing::Change::Add(route.filter, destination));
  } else if (!FindMembers(index_, route.share, route.filter, destination)) {
    // Existing counts may be the newest leader's.
    index_.Apply(routing::Change::Shared(route.share, route.filter, destination, route.connected,
                                         route.total, route.scopes));
  }
}

}  // namespace tern::replica
