// The groups of a node's shards on the store's loop: group::Host between loop, journal, tables and
// I/O pool.
//
// Shard s is group s + 1; group 0 is the directory of a cluster of several. In a cluster of one
// each group has this node as its only replica and leads as soon as its first entry is on disk. A
// node that came later has all groups from the beginning, without members until others tell it.
//
// Life: made by the composition root; Add() for every shard before the loop runs, then both halves
// of a turn in each turn of the loop, which a timer wakes; BeginStop() and turns until Stopped();
// dropped before the data directory is closed. Home thread: the loop's.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "broker/net/loop.h"
#include "broker/net/timer_wheel.h"
#include "broker/store/loop/page_reader.h"
#include "broker/store/shard_hosting.h"
#include "cluster/group/host.h"
#include "cluster/life/record.h"
#include "storage/disk/io_pool.h"
#include "storage/home/data_directory.h"

namespace tern::replica {

// The nodes that replicate the groups, and which of them this one is. Absent on a standalone node.
struct GroupPeers {
  group::Transport& transport;
  const life::Record& record;
  directory::NodeId self;
};

// What the store stands on.
struct Backing {
  home::DataDirectory& data;
  disk::IoPool& io;
  group::CheckpointOptions checkpoints;
  raft::Limits limits;  // of each group
  bool logs_slow_writes = true;
};

class ShardGroups : public ShardHosting, private net::TimerOwner {
 public:
  ShardGroups(net::Loop& loop, const Backing& backing, const std::optional<GroupPeers>& peers = {});

  // The number of shards at bootstrap.
  [[nodiscard]] std::uint32_t shards() const override { return backing_.data.identity().shards; }
  [[nodiscard]] std::uint64_t boot() const override { return backing_.data.identity().boot; }

  // Loads the machine from the tables. Throws disk::DataDirError if tables and journal do not fit.
  void Add(std::uint32_t shard, std::unique_ptr<group::Machine> machine) override;
  void AddDirectory(std::unique_ptr<group::Machine> machine) override;
  [[nodiscard]] group::Host* host() override { return &host_; }
  [[nodiscard]] std::unique_ptr<ShardHosting> MakeDirectoryHosting(
      net::Loop& loop, group::Transport& transport) const override;

  // The first half of a turn: what became durable is applied. The second: what was proposed is
  // handed to the journal, and the timer is set for the next turn.
  void Receive(std::uint64_t now_ms) override { host_.Receive(now_ms); }
  void Submit() override;

  raft::Refusal Propose(std::uint32_t shard, std::span<const SharedBytes> commands,
                        group::Tag first_tag, group::Urgency urgency) override {
    return host_.Propose(GroupOf(shard), commands, first_tag, urgency);
  }
  void ReadPage(std::uint32_t shard, const PageWanted& wanted, PageTaker& taker) override;
  raft::Refusal RequestReadIndex(std::uint32_t shard, raft::ReadId read) override {
    return host_.Read(GroupOf(shard), read);
  }
  bool RequestCheckpoint() override {
    host_.HastenCheckpoint();
    return true;
  }

  // In order: everything proposed is applied and in the tables, as far as the disk lets it be.
  void BeginStop() override;
  [[nodiscard]] bool Stopped() const override { return host_.Stopped() && pages_.idle(); }

  // For metrics.
  [[nodiscard]] const group::Host& groups() const { return host_; }
  [[nodiscard]] const group::GroupGauges& gauges(std::uint32_t shard);

 private:
  static raft::GroupId GroupOf(std::uint32_t shard) { return raft::GroupId(shard + 1ULL); }
  [[nodiscard]] group::HostOptions OptionsFor();
  void AddGroup(raft::GroupId group, std::unique_ptr<group::Machine> machine);
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;

  net::Loop& loop_;
  const Backing backing_;
  const std::optional<GroupPeers> peers_;
  group::NoPeers no_peers_;
  group::Host host_;
  PageReader pages_;
  net::Timer timer_;
};

}  // namespace tern::replica
