#include "broker/replica/office/shard_executor.h"

#include <algorithm>
#include <array>
#include <utility>

namespace tern::replica {
namespace {

raft::GroupId GetShardGroup(std::size_t shard) {
  return raft::GroupId(shard + 1);
}

}  // namespace

ShardExecutor::ShardExecutor(const WorkerOptions& options, std::size_t shards)
    : saved_items_min_(options.saved_items_min),
      pool_(std::min(options.count, shards), "store", options.has_threads),
      load_(shards),
      assignment_(shards),
      raft_messages_(shards),
      workers_(pool_.size()) {}

void ShardExecutor::Attach(Shards shards, group::Host& host, wire::GroupTransport& transport) {
  shards_ = shards;
  host_ = &host;
  transport_ = &transport;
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
  host_->EstimateWork([this](raft::GroupId group, std::size_t items) {
    if (group.raw() != 0) load_.AddItems(static_cast<std::uint32_t>(group.raw() - 1), items);
  });
  if (IsForkWorthwhile()) {
    host_->SetTime(now_ms);
    Fork();
  }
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

void ShardExecutor::Fork() {
  std::vector<std::size_t> busy;
  for (const std::uint32_t shard : load_.shards()) {
    if (!shards_[shard]->CanRunOnWorker() || !host_->Lend(GetShardGroup(shard))) continue;
    shards_[shard]->store().MarkActive();  // So the worker's own marks change nothing.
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

void ShardExecutor::RunInput(std::uint32_t shard) {
  for (const SharedBytes& bytes : raft_messages_[shard]) {
    if (auto message = transport_->Decode(bytes)) host_->Step(*std::move(message));
  }
  raft_messages_[shard].clear();
  shards_[shard]->RunQueued();
}

void ShardExecutor::RunShard(std::uint32_t shard) {
  RunInput(shard);
  if (!host_->PumpLent(GetShardGroup(shard))) return;
  shards_[shard]->RunLeader();
  host_->PumpLent(GetShardGroup(shard));
}

}  // namespace tern::replica
