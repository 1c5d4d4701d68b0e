// A shard as its Raft group sees it: applies entries to the state, and reports to the ShardReplica.
//
// Made by the replica and owned by the group's host, which must not use it after the Store's end.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>

#include "broker/store/state/shard.h"
#include "cluster/group/machine.h"

namespace tern::replica {

class ShardReplica;

class ShardMachine final : public group::Machine {
 public:
  ShardMachine(const ShardLimits& limits, ShardReplica& replica, std::uint32_t shard_thread);

  void Load(const table::Engine& engine, table::ShardId shard,
            const table::ShardState& state) override;
  [[nodiscard]] std::function<void()> LoadAside(const table::Engine& engine, table::ShardId shard,
                                                const table::ShardState& state) override;
  void Apply(const raft::Entry& command, group::Tag tag) override;
  void Dropped(group::Tag tag) override;
  void Confirmed(raft::ReadId read, raft::LogIndex index) override;
  void Checkpoint(table::Batch& batch) override { shard_->Checkpoint(batch); }
  void CheckpointDone(bool durable) override;
  [[nodiscard]] std::uint64_t YoungBytes() const override { return shard_->YoungBytes(); }
  void LeadershipGained(raft::Term term) override;
  void LeadershipLost() override;

  [[nodiscard]] const Shard& shard() const { return *shard_; }

 private:
  void ApplyEntry(const raft::Entry& command, std::span<const std::uint8_t> entry, group::Tag tag);

  const ShardLimits limits_;
  const std::uint32_t shard_thread_;
  std::unique_ptr<Shard> shard_;
  ShardReplica& replica_;
  Applied applied_;
};

}  // namespace tern::replica
