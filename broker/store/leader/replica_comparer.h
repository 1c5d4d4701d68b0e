// Which slice of a shard the replicas look at next, to find out whether all have the same state.
//
//   beginning -> slice -> slice -> ... -> end -> beginning, if anything has changed since this
//   round began
//
// A slice is as large as can be looked at within a turn. Where the next one begins is known to this
// leader alone; another one begins anew.
#pragma once

#include <string>

#include "broker/store/leader/proposals.h"
#include "broker/store/state/shard.h"

namespace tern::replica {

class ReplicaComparer {
 public:
  explicit ReplicaComparer(Proposals& proposals) : proposals_(proposals) {}

  // This node has become the leader.
  void Begin();
  // An entry that can have changed the state was applied.
  void Changed() { changed_ = true; }
  // Proposes the next slice, unless nothing has changed or the last one is not applied yet.
  void Propose(const Shard& shard);
  void OnApplied() { in_log_ = false; }

 private:
  struct Place {
    StatePart part = StatePart::kSessions;
    std::string key;
  };

  [[nodiscard]] Place EndOfSlice(const Shard& shard) const;

  Proposals& proposals_;
  Place after_;  // as in CompareEntry
  bool changed_ = true;
  bool in_log_ = false;
};

}  // namespace tern::replica
