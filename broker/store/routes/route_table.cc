#include "broker/store/routes/route_table.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "broker/routing/dollar_filter.h"
#include "broker/session/route/route_template.h"
#include "broker/session/store.h"

namespace tern::replica {
namespace {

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

RouteTable::RouteTable(routing::Index& index, const ShardMap& map, std::size_t slice_items)
    : index_(index), map_(map), old_routes_(index, slice_items), shards_(map.capacity) {
  BeginIncarnation(0);
  SetShards(map.at_start);
}

void RouteTable::SetShards(std::uint32_t count) {
  const std::scoped_lock lock(mutex_);
  MarkRouted(count);
}

void RouteTable::MarkRouted(std::uint32_t count) {
  if (count <= routed_) return;
  while (routed_ < count) UpdateCatchAll(routed_++);
  if (map_.capacity > map_.shards) index_.SetRoutedShards(static_cast<std::uint16_t>(count));
}

void RouteTable::BeginIncarnation(std::uint64_t incarnation) {
  const std::scoped_lock lock(mutex_);
  incarnation_ = incarnation;
  is_up_ = false;
  for (auto& [node, peer] : peers_) peer.terms.clear();
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    shards_[shard].is_kept = false;
    MarkIncomplete(shard);
  }
}

void RouteTable::MarkSelfUp() {
  const std::scoped_lock lock(mutex_);
  is_up_ = true;
}

bool RouteTable::HadCatchAll(std::uint32_t shard, routing::Stamp stamp) const {
  const std::scoped_lock lock(mutex_);
  return shard < shards_.size() && stamp < shards_[shard].known_since;
}

void RouteTable::Sweep() {
  if (!is_sweeping_) return;
  const std::scoped_lock lock(mutex_);
  old_routes_.Step();
  is_sweeping_ = old_routes_.busy();
}

void RouteTable::RemovePeer(NodeNumber node) {
  const std::scoped_lock lock(mutex_);
  peers_.erase(node);
  const routing::Destination destination = routing::Destination::Node(node.raw());
  old_routes_.Cancel(destination);
  old_routes_.StartSweep(destination);
  old_routes_.Step();
  is_sweeping_ = old_routes_.busy();
  if (is_up_) return;
  // It may have led any shard, and sent SUBACKs without waiting for a node that was still joining.
  for (std::uint32_t shard = 0; shard < shards_.size(); ++shard) {
    shards_[shard].is_kept = false;
    UpdateCatchAll(shard);
  }
}

bool RouteTable::BecomeLeader(std::uint32_t shard, std::uint64_t term, std::uint64_t incarnation) {
  const std::scoped_lock lock(mutex_);
  if (incarnation != incarnation_) return false;
  if (term < shards_[shard].term) return true;  // This node is deposed already.
  shards_[shard].term = term;
  shards_[shard].is_led_here = true;
  ForEachDestination(shard, &OldRoutes::Cancel);
  MarkComplete(shard);
  return true;
}

void RouteTable::StepDown(std::uint32_t shard) {
  const std::scoped_lock lock(mutex_);
  ++shards_[shard].step_downs;
  shards_[shard].kept_templates.clear();
  if (shards_[shard].is_led_here) MarkIncomplete(shard);
}

void RouteTable::KeepOwnRoute(std::uint32_t shard, const RouteKey& key) {
  const auto& [share, filter, id_level] = key;
  const std::scoped_lock lock(mutex_);
  if (shard >= shards_.size() || shards_[shard].is_complete || !shards_[shard].is_kept) return;
  if (share.empty()) {
    AddUnmarkedRoute(shard, {share, filter, 0, 1, {}, id_level});
    if (id_level != 0 && shards_[shard].kept_templates.emplace(filter, id_level).second)
      index_.AdvanceStamp();
    return;
  }
  const auto members = FindMembers(index_, share, filter,
                                   session::DestinationOf(shard, session::SectionName::kSelf));
  if (members)
    AddUnmarkedRoute(
        shard, {share, filter, members->connected, members->total, std::string(members->scopes)});
}

bool RouteTable::ReceiveBegin(NodeNumber node, RouteOwner owner, std::uint64_t term) {
  const std::scoped_lock lock(mutex_);
  if (!owner.is_shard() || owner.shard() >= shards_.size() || term == 0) return false;
  const std::uint32_t shard = owner.shard();
  peers_[node].terms[shard] = term;
  if (term < shards_[shard].term) return false;
  shards_[shard].term = term;
  MarkIncomplete(shard);
  return true;
}

void RouteTable::ReceiveRoute(NodeNumber node, RouteOwner owner, const Route& route) {
  const std::scoped_lock lock(mutex_);
  if (!owner.is_shard()) return ApplyRoute(routing::Destination::Node(node.raw()), route);
  const std::uint32_t shard = owner.shard();
  if (shard >= shards_.size()) return;
  if (IsNewestLeader(node, shard)) return ApplyRoute(GetRemoteLeader(shard, route.id_level), route);
  // A complete set of routes includes all that a deposed leader could commit.
  if (route.total != 0 && !shards_[shard].is_complete) AddUnmarkedRoute(shard, route);
}

void RouteTable::ReceiveEnd(NodeNumber node, std::uint32_t shard) {
  const std::scoped_lock lock(mutex_);
  if (shard < shards_.size() && IsNewestLeader(node, shard) && !shards_[shard].is_complete)
    MarkComplete(shard);
}

bool RouteTable::IsNewestLeader(NodeNumber node, std::uint32_t shard) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return false;
  const auto term = peer->second.terms.find(shard);
  return term != peer->second.terms.end() && term->second == shards_[shard].term;
}

routing::Destination RouteTable::GetRemoteLeader(std::uint32_t shard, std::uint8_t id_level) const {
  return session::TagAsTemplate(session::DestinationOf(shard, session::SectionName::kElsewhere),
                                id_level, map_.shards);
}

void RouteTable::ForEachDestination(std::uint32_t shard,
                                    void (OldRoutes::*action)(routing::Destination)) {
  for (std::uint8_t id_level = 0; id_level <= session::kTemplateLevelsMax; ++id_level) {
    (old_routes_.*action)(GetRemoteLeader(shard, id_level));
  }
}

void RouteTable::MarkComplete(std::uint32_t shard) {
  shards_[shard].is_complete = shards_[shard].is_kept = true;
  index_.AdvanceStamp();
  ForEachDestination(shard, &OldRoutes::StartSweep);
  is_sweeping_ = true;
  UpdateCatchAll(shard);
  MarkRouted(shard + 1);
}

void RouteTable::MarkIncomplete(std::uint32_t shard) {
  ShardState& state = shards_[shard];
  state.is_complete = state.is_led_here = false;
  ForEachDestination(shard, &OldRoutes::StartMarking);
  UpdateCatchAll(shard);
}

void RouteTable::UpdateCatchAll(std::uint32_t shard) {
  const bool on = shard < routed_ && !shards_[shard].is_complete && !shards_[shard].is_kept;
  if (std::exchange(shards_[shard].has_catch_all, on) == on) return;
  catch_all_count_ = on ? catch_all_count_ + 1 : catch_all_count_ - 1;
  if (!on) shards_[shard].known_since = index_.AdvanceStamp();
  const auto destination = session::DestinationOf(shard, session::SectionName::kCatchAll);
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

void RouteTable::AddUnmarkedRoute(std::uint32_t shard, const Route& route) {
  const routing::Destination destination = GetRemoteLeader(shard, route.id_level);
  if (route.share.empty()) {
    index_.Apply(routing::Change::Add(route.filter, destination));
  } else if (!FindMembers(index_, route.share, route.filter, destination)) {
    // Existing counts may be the newest leader's.
    index_.Apply(routing::Change::Shared(route.share, route.filter, destination, route.connected,
                                         route.total, route.scopes));
  }
}

}  // namespace tern::replica
