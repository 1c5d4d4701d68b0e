// Takes the steps of a split that fall to one shard thread. README.md has the protocol.
//
// Every step follows from the replicated states and from what the Membership has said, so a new
// leader or a restarted node goes on wherever the split stands.

#pragma once

#include <cstdint>
#include <optional>

#include "broker/store/state/entry.h"
#include "broker/store/state/shard_split.h"
#include "cluster/raft/types.h"

namespace tern::replica {

class Membership;
class ShardHosting;
class ShardReplica;
class Store;

class ShardSplitter {
 public:
  ShardSplitter(Store& store, Membership& membership, ShardHosting& hosting)
      : store_(store), membership_(membership), hosting_(hosting) {}

  // Whether the next shard has been placed, so that its parent is to split.
  void SetPlaced(bool is_placed) {
    is_placed_ = is_placed;
    next_seeding_ms_ = 0;
  }
  [[nodiscard]] bool is_placed() const { return is_placed_; }

  // False from the shard's freeze until it has forgotten its child's sessions, and for a replica
  // that has missed a split.
  [[nodiscard]] bool MayLead(std::uint32_t shard, const std::optional<ShardSplit>& split) const;

  // After a shard has run.
  void Run(std::uint32_t shard, std::uint64_t now_ms);

 private:
  // A leader's attempt to freeze its shard.
  struct Attempt {
    std::uint32_t child = 0;
    raft::Term term;
    std::uint64_t outbox_end = 0;  // The items up to here leave before the drain begins.
    std::uint64_t due_ms = 0;      // to begin the drain, and then to give it up
    bool is_draining = false;
  };

  // The Raft term of a finished attempt, in which the shard no longer serves.
  struct EndingTerm {
    std::uint32_t shard = 0;
    raft::Term term;
    std::uint64_t due_ms = 0;
  };

  void RunAttempt(std::uint32_t shard, std::uint32_t child, std::uint64_t now_ms);
  void FinishAttempt(std::uint32_t shard, bool freezes, std::uint64_t now_ms);
  void EndTerm(std::uint64_t now_ms);
  void Seed(std::uint32_t shard, const ShardSplit& split, std::uint64_t now_ms);
  void ReportChild(std::uint32_t child, std::uint64_t now_ms);
  void Forget(std::uint32_t shard, const ShardSplit& split);
  void Propose(std::uint32_t shard, const SplitEntry& entry);
  // Everything that this leader has proposed is applied.
  [[nodiscard]] bool IsLogApplied(std::uint32_t shard) const;

  Store& store_;
  Membership& membership_;
  ShardHosting& hosting_;
  bool is_placed_ = false;
  std::optional<Attempt> attempt_;
  std::optional<EndingTerm> ending_;
  std::uint64_t next_attempt_ms_ = 0;
  std::uint64_t next_seeding_ms_ = 0;
  std::uint64_t next_report_ms_ = 0;
};

}  // namespace tern::replica
