// Makes the members of all groups what the directory says: who keeps the shards, who votes in the
// directory, who learns it. The work of whoever leads a group: the directory's leader, which leads
// the shards as well, but for those of other sections of the store.
//
//   a node comes     learner of group 0 -> learner of each shard -> votes there -> votes in group 0
//   a keeper leaves  only learns in group 0 -> leaves each shard, and only then loses its seat
//                    there -> leaves group 0 when it has gone
//
// In this order whoever may lead the directory may always lead every shard of the first section,
// which is all of them in most stores. One change in a group at a time; each turn looks at what is
// and decides anew, so another leader goes on from anywhere.
//
// Where sections have keepers of their own, the directory's leader belongs to few of the groups.
// Their leaders tell it what has come about.
//
// Life: the member's, which turns it while it leads any. Home: the thread of the host.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/directory/layout.h"
#include "cluster/group/host.h"
#include "cluster/life/control_state.h"
#include "cluster/raft/membership.h"

namespace tern::life {

// Who should belong to a group. In any order.
struct Seated {
  std::vector<raft::ReplicaId> voters;
  std::vector<raft::ReplicaId> learners;
};

// The next change on the way there; nothing: it is so. New members come first and in the order of
// their numbers, then votes, and only then somebody goes.
[[nodiscard]] std::optional<raft::MembershipChange> NextChange(const raft::Membership& now,
                                                               const Seated& wanted);

// Proposes that change, if this node leads the group. `highest`: a greater replica was added by a
// leader with a newer directory, and stays.
void ChangeMembers(group::Host& host, raft::GroupId group, const Seated& wanted, bool may_remove,
                   raft::ReplicaId highest = raft::ReplicaId(UINT64_MAX));

// The shards that the directory's voters host: the first set, or all.
[[nodiscard]] directory::Section GetVoterShards(const directory::Directory& directory,
                                                std::uint16_t founding_sets);
// The node hosts those, and is not about to give one up.
[[nodiscard]] bool HostsVoterShards(const directory::Directory& directory,
                                    std::uint16_t founding_sets, directory::NodeId node,
                                    const std::optional<Withdrawal>& withdrawal);

// The shards' part. DirectoryLeadership changes group 0.
class Seating {
 public:
  // To the directory's leader. May be lost: it is said until it shows in the directory.
  using Tell = std::function<void(const directory::PlaceChange&)>;

  // `sections`: of the store.
  Seating(const directory::Directory& directory, const DirectoryView& view, std::uint16_t sections,
          Tell tell)
      : directory_(directory), view_(view), sections_(sections), tell_(std::move(tell)) {}
  void Attach(group::Host& host) { host_ = &host; }

  // Asks for what can be changed now.
  void Turn();
  // By shard.
  [[nodiscard]] std::vector<std::vector<raft::ReplicaId>> ListCommittedVoters() const;
  // The replica of the view's withdrawal has left its group for good.
  [[nodiscard]] bool IsWithdrawalComplete() const;

 private:
  [[nodiscard]] Seated OfShard(std::size_t shard) const;
  void TellNews(std::size_t shard) const;
  [[nodiscard]] bool MayVote(raft::GroupId group, const directory::Seat& seat) const;
  // Somebody may still lead the directory who is to leave the shards.
  [[nodiscard]] bool MustWait() const;

  const directory::Directory& directory_;
  const DirectoryView& view_;
  const std::uint16_t sections_;
  const Tell tell_;
  group::Host* host_ = nullptr;
};

}  // namespace tern::life
