// Makes the members of all groups what the directory says: who keeps the shards, who votes in the
// directory, who learns it. The work of whoever leads a group.
//
//   a node comes     learner of group 0 -> learner of each shard -> votes there -> votes in group 0
//   a keeper leaves  only learns in group 0 -> leaves each shard, and only then loses its seat
//                    there -> leaves group 0 when it has gone
//
// In this order whoever may lead the directory may always lead the first shard.
// One change in a group at a time; each turn looks at what is
// and decides anew, so another leader goes on from anywhere.
//
// The shards' leaders tell the directory's leader  what has come about.
//
// Life: the member's, which turns it while it leads any. Home: the thread of the host.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/group/host.h"
#include "cluster/life/control_state.h"
#include "cluster/life/shard_range.h"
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

// The directory's voters are the nodes that host the first shard and stay there.
[[nodiscard]] bool HostsFirstShard(const directory::Directory& directory, directory::NodeId node);

// Of a shard that a split has placed. All its replicas vote.
[[nodiscard]] raft::Membership GetFirstMembers(const directory::ShardPlace& place);

// The shards' part. DirectoryLeadership changes group 0.
class Seating {
 public:
  // To the directory's leader. May be lost: it is said until it shows in the directory.
  using Tell = std::function<void(const directory::PlaceChange&)>;

  Seating(const directory::Directory& directory, const DirectoryView& view, Tell tell)
      : directory_(directory), view_(view), tell_(std::move(tell)) {}
  void Attach(group::Host& host) { host_ = &host; }

  // Asks for what can be changed now.
  void Turn(const ShardRange& range);
  // The committed ones.
  [[nodiscard]] std::vector<raft::ReplicaId> ListFirstShardVoters() const;

 private:
  [[nodiscard]] Seated OfShard(std::size_t shard) const;
  void TellNews(std::size_t shard) const;
  [[nodiscard]] bool MayVote(raft::GroupId group, const directory::Seat& seat) const;
  // Somebody may still lead the directory who is to leave the shards.
  [[nodiscard]] bool MustWait() const;

  const directory::Directory& directory_;
  const DirectoryView& view_;
  const Tell tell_;
  group::Host* host_ = nullptr;
};

}  // namespace tern::life
