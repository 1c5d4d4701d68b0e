#include "cluster/life/seating.h"

#include <algorithm>
#include "cluster/directory/placement.h"

namespace tern::life {
namespace {

using Kind = raft::MembershipChange::Kind;

// Of the leader's log, that a learner may lack when it is given a vote.
constexpr std::uint64_t kLagMax = 64;

raft::GroupId GroupOf(std::size_t shard) {
  return raft::GroupId(shard + 1);
}

bool Has(const std::vector<raft::ReplicaId>& replicas, raft::ReplicaId replica) {
  return std::ranges::count(replicas, replica) > 0;
}

// As the group has applied it, which no crash takes back.
raft::Membership Committed(group::Host& host, raft::GroupId group) {
  const auto meta = host.Find(group)->AppliedMeta();
  return meta ? meta->membership : raft::Membership();
}

}  // namespace

std::optional<raft::MembershipChange> NextChange(const raft::Membership& now,
                                                 const Seated& wanted) {
  std::vector<raft::ReplicaId> all = wanted.voters;
  all.insert(all.end(), wanted.learners.begin(), wanted.learners.end());
  std::ranges::sort(all);
  for (const raft::ReplicaId replica : all) {
    if (!now.IsMember(replica) && !now.WasRemoved(replica)) return {{Kind::kAddLearner, replica}};
  }
  for (const raft::ReplicaId replica : now.learners) {
    if (Has(wanted.voters, replica)) return {{Kind::kPromote, replica}};
  }
  for (const raft::ReplicaId replica : now.voters) {
    if (Has(wanted.voters, replica)) continue;
    return {{Has(wanted.learners, replica) ? Kind::kDemote : Kind::kRemove, replica}};
  }
  for (const raft::ReplicaId replica : now.learners) {
    if (!Has(all, replica)) return {{Kind::kRemove, replica}};
  }
  return std::nullopt;
}

void Seating::Turn(const ShardRange& range) {
  if (!directory_.founded()) return;
  const bool must_wait = MustWait();
  const auto& shards = directory_.placement().shards();
  for (const std::size_t shard : range.List(shards.size())) {
    const bool may_remove = !must_wait || shard != 0;
    ChangeMembers(*host_, GroupOf(shard), OfShard(shard), may_remove, shards[shard].highest);
    TellNews(shard);
  }
}

bool HostsFirstShard(const directory::Directory& directory, directory::NodeId node) {
  return directory.placement().Keeps(node, directory.placement().GetSection(0));
}

raft::Membership GetFirstMembers(const directory::ShardPlace& place) {
  raft::Membership members{{}, {}, place.highest};
  for (const directory::Seat& seat : place.seats) members.voters.push_back(seat.replica);
  return members;
}

Seated Seating::OfShard(std::size_t shard) const {
  const raft::GroupId group = GroupOf(shard);
  Seated wanted;
  for (const directory::Seat& seat : directory_.placement().shards()[shard].seats) {
    if (seat.leaving) {
      // Whoever was no member yet becomes one first. Else somebody who knows an older directory
      // could still make it one, when everybody thinks that it has left.
      const bool comes = seat.replica > host_->Find(group)->core().LatestMembership().highest;
      if (comes) wanted.learners.push_back(seat.replica);
      continue;
    }
    const bool votes = seat.voter || MayVote(group, seat);
    (votes ? wanted.voters : wanted.learners).push_back(seat.replica);
  }
  return wanted;
}

void Seating::TellNews(std::size_t shard) const {
  const raft::GroupId group = GroupOf(shard);
  if (!host_->Find(group)->Leads()) return;
  const raft::Membership members = Committed(*host_, group);
  const directory::ShardNumber number(static_cast<std::uint16_t>(shard));
  for (const directory::Seat& seat : directory_.placement().shards()[shard].seats) {
    if (seat.leaving && members.WasRemoved(seat.replica)) {
      tell_({directory::PlaceChange::Kind::kWithdraw, number, seat.node, seat.replica});
    } else if (!seat.leaving && !seat.voter && members.IsVoter(seat.replica)) {
      tell_({directory::PlaceChange::Kind::kPromote, number, seat.node, seat.replica});
    }
  }
}

void ChangeMembers(group::Host& host, raft::GroupId group, const Seated& wanted, bool may_remove,
                   raft::ReplicaId highest) {
  const raft::Core& core = host.Find(group)->core();
  if (core.GetStatus().role != raft::Role::kLeader) return;
  const auto change = NextChange(core.LatestMembership(), wanted);
  if (!change) return;
  // Whoever leads a group does not leave it: somebody else comes to lead it, and sees to that.
  const bool own = change->replica == core.config().self;
  if (change->kind == Kind::kRemove && (!may_remove || own || change->replica > highest)) return;
  // Refused while another change is under way, or by one who lacks too much: it is asked again.
  static_cast<void>(host.Core(group)->Change(*change));
}

bool Seating::MustWait() const {
  return std::ranges::any_of(view_.committed_voters, [this](raft::ReplicaId voter) {
    return !HostsFirstShard(directory_, directory::NodeId(voter.raw()));
  });
}

std::vector<raft::ReplicaId> Seating::ListFirstShardVoters() const {
  return Committed(*host_, GroupOf(0)).voters;
}

bool Seating::MayVote(raft::GroupId group, const directory::Seat& seat) const {
  const raft::Core& core = host_->Find(group)->core();
  if (core.LatestMembership().IsVoter(seat.replica)) return true;
  const raft::Progress* const progress = core.tracker().Find(seat.replica);
  return progress != nullptr && progress->state() == raft::ProgressState::kReplicate &&
         progress->match().raw() + kLagMax >= core.GetStatus().last.raw();
}

}  // namespace tern::life
