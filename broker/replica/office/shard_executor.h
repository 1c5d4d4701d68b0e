// Runs the shards of a node on several threads, in turns that have enough work for that.
//
//   inbox: requests, records and Raft messages are queued by shard set
//   fork:  each worker takes its sets from that input to their next log entries and deliveries
//   then:  the store thread does the rest of the turn, as it does without workers
//
// README.md says what a worker may touch. No queue outlasts its turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/replica/office/shard_set.h"
#include "broker/replica/office/turn_load.h"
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
  ShardExecutor(const WorkerOptions& options, std::size_t shards);
  // Before the first turn. Without a `host` the store thread applies all entries. With a
  // `transport`, each set has one shard.
  void Attach(std::vector<ShardSet*> sets, group::Host* host, wire::GroupTransport* transport);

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
    std::vector<std::uint32_t> sets;
  };

  [[nodiscard]] bool IsForkWorthwhile();
  void Fork(std::uint64_t now_ms);
  void RunInput(std::uint32_t set);
  void RunSet(std::uint32_t set);
  // Stops at the first group for which `step` returns false.
  bool StepGroups(std::uint32_t set, bool (group::Host::*step)(raft::GroupId));

  const std::size_t saved_items_min_;
  const std::size_t shards_;
  WorkerPool pool_;
  TurnLoad load_;
  std::vector<ShardSet*> sets_;
  group::Host* host_ = nullptr;
  wire::GroupTransport* transport_ = nullptr;
  std::vector<std::size_t> assignment_;                  // by set
  std::vector<std::vector<SharedBytes>> raft_messages_;  // by set
  std::vector<Worker> workers_;                          // of this turn
  bool has_forked_ = false;
  Counter forks_;
};

}  // namespace tern::replica
