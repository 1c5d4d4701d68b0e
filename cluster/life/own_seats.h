// Which replica of each shard this node is: the one that the directory has on it. Where it has none
// this node is nobody, and what it had of the shard goes.
//
// A replica that has left its group is asked for nothing any more, so the node may forget what it
// had as that one, and come to the shard again as another one. It must never pass for the old one
// afterwards, and never forget what it has as a later one:
//   - After a start it knows of its seats what the tables have of the directory. So nothing goes
//     before these know that the seat is gone.
//   - The log of the directory is then read again, and may give it another seat. So nothing goes
//     before this process is registered, which comes behind all that its predecessor knew.
//
// Life: the member's, which turns it. Home: the thread of the host.
#pragma once

#include <cstdint>
#include <map>

#include "cluster/directory/directory.h"
#include "cluster/group/host.h"
#include "cluster/life/control_state.h"
#include "cluster/life/shard_range.h"

namespace tern::life {

class OwnSeats {
 public:
  OwnSeats(const directory::Directory& directory, const DirectoryView& view, directory::NodeId self)
      : directory_(directory), view_(view), self_(self) {}
  void Attach(group::Host& host) { host_ = &host; }

  // First before the host's first turn, with the directory as the tables have it.
  void Turn(const ShardRange& range, bool registered);
  // The last Turn() kept a replica only because the directory has not been checkpointed.
  [[nodiscard]] bool wants_checkpoint() const { return wants_checkpoint_; }

 private:
  void Forget(raft::GroupId group);

  const directory::Directory& directory_;
  const DirectoryView& view_;
  const directory::NodeId self_;
  group::Host* host_ = nullptr;
  // Where the directory's log stood when it was seen that there is no seat.
  std::map<raft::GroupId, raft::LogIndex> without_seat_;
  bool wants_checkpoint_ = false;
};

}  // namespace tern::life
