#include "cluster/directory/placement.h"

#include <algorithm>
#include <utility>

#include "storage/base/check.h"

namespace tern::directory {
namespace {

// Of a replica's number; the rest counts the rounds.
constexpr unsigned kNodeBits = 32;

}  // namespace

raft::ReplicaId NumberAfter(raft::ReplicaId highest, NodeId node) {
  const std::uint64_t round = highest.raw() >> kNodeBits;
  const raft::ReplicaId number(round << kNodeBits | node.raw());
  return number > highest ? number : raft::ReplicaId((round + 1) << kNodeBits | node.raw());
}

const Seat* ShardPlace::Find(raft::ReplicaId replica) const {
  const auto found = std::ranges::find(seats, replica, &Seat::replica);
  return found == seats.end() ? nullptr : &*found;
}

const Seat* ShardPlace::On(NodeId node) const {
  const auto found = std::ranges::find(seats, node, &Seat::node);
  return found == seats.end() ? nullptr : &*found;
}

std::size_t ShardPlace::Voters() const {
  return static_cast<std::size_t>(std::ranges::count_if(seats, &Seat::voter));
}

void Placement::Found(std::uint16_t shards, std::span<const NodeId> nodes) {
  TERN_CHECK(shards_.empty(), "a cluster is founded once");
  TERN_CHECK(!nodes.empty() && shards <= kShardsMax, "a founding has nodes and a bounded size");
  shards_.resize(shards);
  bootstrap_shards_ = shards;
  for (std::size_t shard = 0; shard < shards; ++shard) {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      ShardPlace& place = shards_[shard];
      ++place.highest;
      place.seats.push_back({place.highest, nodes[(shard + i) % nodes.size()], true});
    }
  }
}

bool Placement::Apply(PlaceChange& change) {
  if (change.shard.raw() >= shards_.size()) return false;
  ShardPlace& place = shards_[change.shard.raw()];
  const auto seat = std::ranges::find(place.seats, change.replica, &Seat::replica);
  switch (change.kind) {
    case PlaceChange::Kind::kAssign:
      change.replica = raft::ReplicaId(change.node.raw());
      if (change.replica <= place.highest || place.seats.size() >= raft::kMembersMax) return false;
      place.highest = change.replica;
      place.seats.push_back({change.replica, change.node, false});
      return true;
    case PlaceChange::Kind::kPromote:
      if (seat == place.seats.end() || seat->voter) return false;
      seat->voter = true;
      return true;
    case PlaceChange::Kind::kWithdraw:
      if (seat == place.seats.end() || (seat->voter && place.Voters() == 1)) return false;
      place.seats.erase(seat);
      return true;
  }
  return false;
}

bool Placement::Apply(const SectionChange& change) {
  const Section& section = change.section;
  if (section.count == 0 || section.count > shards_.size() || section.number >= section.count) {
    return false;
  }
  if (!change.keeps && !HasOtherVoter(section, change.node)) return false;
  for (std::size_t shard = section.number; shard < shards_.size(); shard += section.count) {
    const Seat* const seat = shards_[shard].On(change.node);
    if (IsFrozen(shard)) return false;
    const bool full = shards_[shard].seats.size() >= raft::kMembersMax;
    if (change.keeps && (seat == nullptr ? full : seat->leaving)) return false;
  }
  bool changed = false;
  for (std::size_t shard = section.number; shard < shards_.size(); shard += section.count) {
    ShardPlace& place = shards_[shard];
    const auto seat = std::ranges::find(place.seats, change.node, &Seat::node);
    if (seat != place.seats.end()) {
      if (!change.keeps) changed |= !std::exchange(seat->leaving, true);
    } else if (change.keeps) {
      place.highest = NumberAfter(place.highest, change.node);
      place.seats.push_back({place.highest, change.node});
      changed = true;
    }
  }
  return changed;
}

bool Placement::Allows(const SplitStep& step) const {
  const std::uint32_t child = step.child.raw();
  if (shards_.empty() || child != CountServingShards() || step.finishes != is_splitting_)
    return false;
  if (step.finishes) return true;
  if (2 * GetLastDoubling(bootstrap_shards_, child) > kShardsMax) return false;
  return std::ranges::all_of(shards_[GetParent(bootstrap_shards_, child)].seats,
                             &Seat::IsLastingVoter);
}

bool Placement::Apply(const SplitStep& step) {
  if (!Allows(step)) return false;
  is_splitting_ = !step.finishes;
  if (is_splitting_) {
    ShardPlace place = shards_[GetParent(bootstrap_shards_, step.child.raw())];
    shards_.push_back(std::move(place));
  }
  return true;
}

std::uint32_t Placement::GetTargetShards() const {
  const auto placed = static_cast<std::uint32_t>(shards_.size());
  if (placed == 0 || IsDoubling(bootstrap_shards_, placed)) return placed;
  return 2 * GetLastDoubling(bootstrap_shards_, placed);
}

bool Placement::IsFrozen(std::size_t shard) const {
  const std::uint32_t child = CountServingShards();
  return is_splitting_ && (shard == child || shard == GetParent(bootstrap_shards_, child));
}

bool Placement::HasOtherVoter(const Section& section, NodeId node) const {
  const auto is_other = [node](const Seat& seat) {
    return seat.node != node && seat.IsLastingVoter();
  };
  for (std::size_t shard = section.number; shard < shards_.size(); shard += section.count) {
    if (std::ranges::none_of(shards_[shard].seats, is_other)) return false;
  }
  return true;
}

const ShardPlace* Placement::Find(ShardNumber shard) const {
  return shard.raw() < shards_.size() ? &shards_[shard.raw()] : nullptr;
}

std::size_t Placement::SeatsOn(NodeId node) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      shards_, [&](const ShardPlace& place) { return place.On(node) != nullptr; }));
}

bool Placement::Keeps(NodeId node, const Section& section) const {
  for (std::size_t shard = section.number; shard < shards_.size(); shard += section.count) {
    const Seat* const seat = shards_[shard].On(node);
    if (seat == nullptr || !seat->IsLastingVoter()) return false;
  }
  return section.number < shards_.size();
}

void Placement::Restore(ShardNumber shard, ShardPlace place) {
  if (shards_.size() <= shard.raw()) shards_.resize(shard.raw() + std::size_t{1});
  shards_[shard.raw()] = std::move(place);
}

}  // namespace tern::directory
