// Which nodes hold which shard, as every replica of the directory has it, and what to change next.
//
// The directory says what should be; the shard's leader carries it out, one membership change at a
// time (cluster/life/seating.h). A replica id is never reused: founders have the first ones, in
// another order in each shard, and whoever came later has its node's number in all. Who comes back
// to a shard, or comes after a later node, gets a greater one (NumberAfter).
//
//   SectionChange (a learner) -> kPromote -> SectionChange (another one leaves) -> kWithdraw
//
// kAssign, and a SectionChange of several shards, occur only in the logs of older releases.
//
// Pure. What to change next is a function of the picture alone, so that a new leader of the
// directory goes on where the old one stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/directory/shard_family.h"
#include "cluster/directory/types.h"
#include "cluster/raft/membership.h"
#include "cluster/raft/types.h"

namespace tern::directory {

// The Raft group of the directory itself. Those of the shards follow it.
inline constexpr raft::GroupId kGroup(0);

struct Seat {
  raft::ReplicaId replica;
  NodeId node;
  bool voter = false;
  // It has to leave its group, and has not yet.
  bool leaving = false;

  [[nodiscard]] bool IsLastingVoter() const { return voter && !leaving; }
  friend bool operator==(const Seat&, const Seat&) = default;
};

struct ShardPlace {
  std::vector<Seat> seats;  // by replica id
  raft::ReplicaId highest;  // the greatest id that was ever given

  [[nodiscard]] const Seat* Find(raft::ReplicaId replica) const;
  [[nodiscard]] const Seat* On(NodeId node) const;
  [[nodiscard]] std::size_t Voters() const;

  friend bool operator==(const ShardPlace&, const ShardPlace&) = default;
};

// One step. `replica` is empty for kAssign: applying gives the number.
struct PlaceChange {
  enum class Kind : std::uint8_t {
    kAssign = 1,    // a new replica, a learner, on `node`
    kPromote = 2,   // the learner has caught up and votes
    kWithdraw = 3,  // the replica leaves the shard's group
  };

  Kind kind = Kind::kAssign;
  ShardNumber shard;
  NodeId node;
  raft::ReplicaId replica;

  friend bool operator==(const PlaceChange&, const PlaceChange&) = default;
};

// Shards that one node leads together and the same nodes keep: each `count`th one from `number` on.
// By default all shards.
struct Section {
  std::uint16_t number = 0;
  std::uint16_t count = 1;

  [[nodiscard]] constexpr bool Has(std::size_t shard) const { return shard % count == number; }

  friend constexpr bool operator==(const Section&, const Section&) = default;
};

// A node is to keep a section, as a learner of each shard that it does not have yet; or its
// replicas have to leave. What comes of it the shards' leaders say, each with a kPromote or
// kWithdraw.
struct SectionChange {
  Section section;
  NodeId node;
  bool keeps = false;

  friend bool operator==(const SectionChange&, const SectionChange&) = default;
};

// One of the two steps of a split. The first gives the next shard, `child`, the replicas of its
// parent, and freezes the placement of both. The second says that the child is ready to serve.
struct SplitStep {
  ShardNumber child;
  bool finishes = false;

  friend bool operator==(const SplitStep&, const SplitStep&) = default;
};

// The number of the next replica on `node` in a shard where `highest` is the greatest that was ever
// given: the node's own, or, where that is not greater, the same with another round above it.
[[nodiscard]] raft::ReplicaId NumberAfter(raft::ReplicaId highest, NodeId node);

class Placement {
 public:
  // Each of `nodes` has a vote in each of `shards` shards.
  void Found(std::uint16_t shards, std::span<const NodeId> nodes);

  // False, and nothing has changed: it does not fit (any more). On kAssign `replica` is set.
  bool Apply(PlaceChange& change);
  // The same. A shard is never left without a voter that stays.
  bool Apply(const SectionChange& change);
  bool Apply(const SplitStep& step);

  // False for a first step while a replica of the parent is moving.
  [[nodiscard]] bool Allows(const SplitStep& step) const;
  [[nodiscard]] std::uint16_t bootstrap_shards() const { return bootstrap_shards_; }
  // The last of shards() is between the two steps of its split.
  [[nodiscard]] bool is_splitting() const { return is_splitting_; }
  // Without that one.
  [[nodiscard]] std::uint32_t CountServingShards() const {
    return static_cast<std::uint32_t>(shards_.size()) - (is_splitting_ ? 1 : 0);
  }
  // The number of shards when the doubling in progress, if any, is complete.
  [[nodiscard]] std::uint32_t GetTargetShards() const;
  [[nodiscard]] bool IsFrozen(std::size_t shard) const;

  [[nodiscard]] const ShardPlace* Find(ShardNumber shard) const;
  // By number.
  [[nodiscard]] const std::vector<ShardPlace>& shards() const { return shards_; }
  [[nodiscard]] std::size_t SeatsOn(NodeId node) const;
  // It votes, or is to vote, in every shard of the section, and stays.
  [[nodiscard]] bool Keeps(NodeId node, const Section& section = {}) const;
  [[nodiscard]] Section GetSection(std::size_t shard) const {
    return {static_cast<std::uint16_t>(shard), static_cast<std::uint16_t>(shards_.size())};
  }
  // Every shard of the section has a voter that stays, on another node than this one.
  [[nodiscard]] bool HasOtherVoter(const Section& section, NodeId node) const;

  void Restore(ShardNumber shard, ShardPlace place);
  // After all shards.
  void RestoreSplits(std::uint16_t bootstrap_shards, bool is_splitting) {
    bootstrap_shards_ = bootstrap_shards;
    is_splitting_ = is_splitting;
  }

 private:
  std::vector<ShardPlace> shards_;
  std::uint16_t bootstrap_shards_ = 0;
  bool is_splitting_ = false;
};

// Whom replicas may be given to, or taken from. A node that is not listed has gone.
struct Candidate {
  NodeId node;
  bool up = false;
  bool leaving = false;
  bool restarting = false;  // down for only a few seconds
  bool overdue = false;     // down for so long that its replicas should be rebuilt
  bool arbiter = false;
  std::string zone = {};  // empty: shared with no other node

  friend bool operator==(const Candidate&, const Candidate&) = default;
};

}  // namespace tern::directory
