// Runs the shards of a node on several threads, in turns that have enough work for that.
//
//   inbox: requests, records and Raft messages are queued by shard
//   fork:  each worker takes its shards from that input to their next log entries and deliveries
//   then:  the store thread does the rest of the turn, as it does without workers
//
// README.md says what a worker may touch. No queue outlasts its turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/store/request_router.h"
#include "broker/store/turn_load.h"
#include "cluster/group/host.h"
#include "cluster/wire/group_transport.h"
#include "storage/base/counter.h"
#include "storage/base/worker_pool.h"

namespace tern::replica {

struct WorkerOptions {
  std::size_t count = 1;  // with the store thread
  // A turn forks if that shortens it by so many items, which take longer than waking the workers.
  std::size_t saved_items_min = 32;
  bool has_threads = true;  // see WorkerPool
};

class ShardExecutor {
 public:
  // `shards` is filled before the first turn. Without a `host` the store thread applies all
  // entries. `transport` is null on a standalone node.
  ShardExecutor(const WorkerOptions& options, const ShardReplicas& shards, std::size_t count,
                group::Host* host, wire::GroupTransport* transport);

  [[nodiscard]] TurnLoad& load() { return load_; }
  // In a cluster: spreads the shards that are led here evenly, then the other replicas, then the
  // rest.
  void AssignShards();

  // Before the inbox of a turn that may fork.
  void BeginTurn() { load_.SetCollecting(pool_.size() > 1); }
  // False if the caller has to step the message itself.
  [[nodiscard]] bool QueueRaftMessage(raft::GroupId group, const SharedBytes& bytes);
  // Handles all that is queued on this thread. Nothing more is queued in this turn.
  void RunQueued();
  // The same, with workers if that pays. Host::Receive() must follow.
  void RunTurn(std::uint64_t now_ms);
  // In this turn.
  [[nodiscard]] bool has_forked() const { return has_forked_; }

  // Any thread.
  [[nodiscard]] std::size_t workers() const { return pool_.size(); }
  [[nodiscard]] const Counter& forks() const { return forks_; }

 private:
  struct Worker {
    std::size_t items = 0;
    std::vector<std::uint32_t> shards;
  };

  [[nodiscard]] bool IsForkWorthwhile();
  void Fork(std::uint64_t now_ms);
  void RunInput(std::uint32_t shard);
  void RunShard(std::uint32_t shard);
  // Returns the result of `step`; true without a host.
  bool StepGroup(std::uint32_t shard, bool (group::Host::*step)(raft::GroupId));

  const std::size_t saved_items_min_;
  const ShardReplicas& shards_;
  group::Host* const host_;
  wire::GroupTransport* const transport_;
  WorkerPool pool_;
  TurnLoad load_;
  std::vector<std::size_t> assignment_;                  // by shard
  std::vector<std::vector<SharedBytes>> raft_messages_;  // by shard
  std::vector<Worker> workers_;                          // of this turn
  bool has_forked_ = false;
  Counter forks_;
};

}  // namespace tern::replica
