#include "broker/store/shard_executor.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/store/leader/shard_leader.h"
#include "broker/store/shard_replica.h"

namespace tern::replica {
namespace {

raft::GroupId GetShardGroup(std::size_t shard) {
  return raft::GroupId(shard + 1);
}

}  // namespace

ShardExecutor::ShardExecutor(const WorkerOptions& options, const ShardReplicas& shards,
                             std::size_t count, group::Host* host, wire::GroupTransport* transport)
    : saved_items_min_(options.saved_items_min),
      shards_(shards),
      host_(host),
      transport_(transport),
      pool_(std::min(options.count, count), "store", options.has_threads),
      load_(count),
      assignment_(count),
      raft_messages_(count),
      workers_(pool_.size()) {
  for (std::size_t shard = 0; shard < count; ++shard)
    assignment_[shard] = (shard + 1) % pool_.size();
}

void ShardExecutor::AssignShards() {
  if (pool_.size() == 1) return;
  std::array<std::vector<std::size_t>, 3> by_role;
  for (std::size_t shard = 0; shard < shards_.size(); ++shard) {
    const raft::Core& core = host_->Find(GetShardGroup(shard))->core();
    const bool is_replica = core.LatestMembership().IsMember(core.config().self);
    by_role[shards_[shard]->leads() ? 0 : is_replica ? 1 : 2].push_back(shard);
  }
  std::size_t dealt = 0;
  for (const std::vector<std::size_t>& shards : by_role) {
    for (const std::size_t shard : shards) assignment_[shard] = ++dealt % pool_.size();
  }
}

bool ShardExecutor::QueueRaftMessage(raft::GroupId group, const SharedBytes& bytes) {
  if (!load_.is_collecting() || group.raw() == 0 || group.raw() > shards_.size()) return false;
  const auto shard = static_cast<std::uint32_t>(group.raw() - 1);
  load_.AddBytes(shard, bytes.size());
  raft_messages_[shard].push_back(bytes);
  return true;
}

void ShardExecutor::RunQueued() {
  load_.SetCollecting(false);
  for (const std::uint32_t shard : load_.shards()) RunInput(shard);
  load_.Clear();
}

void ShardExecutor::RunTurn(std::uint64_t now_ms) {
  has_forked_ = false;
  if (!load_.is_collecting()) return;
  load_.SetCollecting(false);
  if (host_ != nullptr) {
    host_->EstimateWork([this](raft::GroupId group, std::size_t items) {
      if (group.raw() == 0) return;
      load_.AddItems(static_cast<std::uint32_t>(group.raw() - 1), items);
    });
  }
  if (IsForkWorthwhile()) Fork(now_ms);
  RunQueued();
}

bool ShardExecutor::IsForkWorthwhile() {
  for (Worker& worker : workers_) worker.items = 0;
  std::size_t total = 0;
  std::size_t most = 0;
  for (const std::uint32_t shard : load_.shards()) {
    Worker& worker = workers_[assignment_[shard]];
    worker.items += load_.GetItems(shard);
    total += load_.GetItems(shard);
    most = std::max(most, worker.items);
  }
  return total != 0 && total - most >= saved_items_min_;
}

void ShardExecutor::Fork(std::uint64_t now_ms) {
  if (host_ != nullptr) host_->SetTime(now_ms);
  std::vector<std::size_t> busy;
  for (const std::uint32_t shard : load_.shards()) {
    if (!shards_[shard]->CanRunOnWorker() || !StepGroup(shard, &group::Host::Lend)) continue;
    shards_[shard]->MarkDue();  // So the worker's own marks change nothing.
    Worker& worker = workers_[assignment_[shard]];
    if (worker.shards.empty()) busy.push_back(assignment_[shard]);
    worker.shards.push_back(shard);
  }
  if (busy.empty()) return;
  has_forked_ = true;
  forks_.Add();
  pool_.Fork(busy, [this](std::size_t worker) {
    for (const std::uint32_t shard : workers_[worker].shards) RunShard(shard);
    workers_[worker].shards.clear();
  });
}

bool ShardExecutor::StepGroup(std::uint32_t shard, bool (group::Host::*step)(raft::GroupId)) {
  return host_ == nullptr || (host_->*step)(GetShardGroup(shard));
}

void ShardExecutor::RunInput(std::uint32_t shard) {
  for (const SharedBytes& bytes : raft_messages_[shard]) {
    if (auto message = transport_->Decode(bytes)) host_->Step(*std::move(message));
  }
  raft_messages_[shard].clear();
  shards_[shard]->RunQueued();
}

void ShardExecutor::RunShard(std::uint32_t shard) {
  RunInput(shard);
  if (!StepGroup(shard, &group::Host::PumpLent)) return;
  shards_[shard]->RunOnWorker();
  StepGroup(shard, &group::Host::PumpLent);
}

}  // namespace tern::replica
