// A shard as cluster/group replicates it: the state machine, and the leader that hears of what is
// applied while this node leads. A state from another node comes as a new Shard, which the leader
// reads from then on.
//
// Life: made for its group by the store leader, which outlives it. Home: the worker.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "broker/replica/leader/shard_leader.h"
#include "broker/replica/shard/shard.h"
#include "cluster/group/machine.h"

namespace tern::replica {

class ShardMachine final : public group::Machine {
 public:
  ShardMachine(const ShardLimits& limits, ShardLeader& leader);

  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override;
  [[nodiscard]] std::function<void()> LoadAside(const table::Engine& engine, table::ShardId shard,
                                                const table::ShardState& state) override;
  void Apply(const raft::Entry& command, group::Tag tag) override;
  void Dropped(group::Tag tag) override { leader_->OnDropped(tag); }
  void Confirmed(raft::ReadId read, raft::LogIndex /*index*/) override {
    leader_->OnReadConfirmed(read);
  }
  void Checkpoint(table::Batch& batch) override { shard_->Checkpoint(batch); }
  void CheckpointDone(bool durable) override { shard_->CheckpointDone(durable); }
  [[nodiscard]] std::uint64_t YoungBytes() const override { return shard_->YoungBytes(); }
  void LeadershipGained(raft::Term term) override;
  void LeadershipLost() override { leader_->LeadershipLost(); }

  [[nodiscard]] const Shard& shard() const { return *shard_; }

 private:
  void ApplyEntry(const raft::Entry& command, std::span<const std::uint8_t> entry);

  const ShardLimits limits_;
  std::unique_ptr<Shard> shard_;
  ShardLeader* const leader_;
  Applied applied_;
};

}  // namespace tern::replica
