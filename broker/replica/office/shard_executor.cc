#include "broker/replica/office/shard_executor.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/replica/leader/store_leader.h"

namespace tern::replica {
namespace {

raft::GroupId GetShardGroup(std::size_t shard) {
  return raft::GroupId(shard + 1);
}

}  // namespace

ShardExecutor::ShardExecutor(const WorkerOptions& options, std::size_t shards)
    : saved_items_min_(options.saved_items_min),
      shards_(shards),
      pool_(std::min(options.count, shards), "store", options.has_threads),
      load_(shards),
      assignment_(shards),
      raft_messages_(shards),
      workers_(pool_.size()) {}

void ShardExecutor::Attach(std::vector<ShardSet*> sets, group::Host* host,
                           wire::GroupTransport* transport) {
  sets_ = std::move(sets);
  host_ = host;
  transport_ = transport;
  for (std::size_t set = 0; set < sets_.size(); ++set) assignment_[set] = (set + 1) % pool_.size();
}

void ShardExecutor::AssignShards() {
  if (pool_.size() == 1) return;
  std::array<std::vector<std::size_t>, 3> by_role;
  for (std::size_t shard = 0; shard < shards_; ++shard) {
    const raft::Core& core = host_->Find(GetShardGroup(shard))->core();
    const bool is_replica = core.LatestMembership().IsMember(core.config().self);
    by_role[sets_[shard]->store().leads() ? 0 : is_replica ? 1 : 2].push_back(shard);
  }
  std::size_t dealt = 0;
  for (const std::vector<std::size_t>& shards : by_role) {
    for (const std::size_t shard : shards) assignment_[shard] = ++dealt % pool_.size();
  }
}

bool ShardExecutor::QueueRaftMessage(raft::GroupId group, const SharedBytes& bytes) {
  if (!load_.is_collecting() || group.raw() == 0 || group.raw() > shards_) return false;
  const auto shard = static_cast<std::uint32_t>(group.raw() - 1);
  load_.AddBytes(shard, bytes.size());
  raft_messages_[shard].push_back(bytes);
  return true;
}

void ShardExecutor::RunQueued() {
  load_.SetCollecting(false);
  for (const std::uint32_t set : load_.sets()) RunInput(set);
  load_.Clear();
}

void ShardExecutor::RunTurn(std::uint64_t now_ms) {
  has_forked_ = false;
  if (!load_.is_collecting()) return;
  load_.SetCollecting(false);
  if (host_ != nullptr) {
    host_->EstimateWork([this](raft::GroupId group, std::size_t items) {
      if (group.raw() == 0) return;
      load_.AddItems(static_cast<std::uint32_t>((group.raw() - 1) % sets_.size()), items);
    });
  }
  if (IsForkWorthwhile()) Fork(now_ms);
  RunQueued();
}

bool ShardExecutor::IsForkWorthwhile() {
  for (Worker& worker : workers_) worker.items = 0;
  std::size_t total = 0;
  std::size_t most = 0;
  for (const std::uint32_t set : load_.sets()) {
    Worker& worker = workers_[assignment_[set]];
    worker.items += load_.GetItems(set);
    total += load_.GetItems(set);
    most = std::max(most, worker.items);
  }
  return total != 0 && total - most >= saved_items_min_;
}

void ShardExecutor::Fork(std::uint64_t now_ms) {
  if (host_ != nullptr) host_->SetTime(now_ms);
  std::vector<std::size_t> busy;
  for (const std::uint32_t set : load_.sets()) {
    if (!sets_[set]->CanRunOnWorker() || !StepGroups(set, &group::Host::Lend)) continue;
    sets_[set]->store().MarkActive();  // So the worker's own marks change nothing.
    Worker& worker = workers_[assignment_[set]];
    if (worker.sets.empty()) busy.push_back(assignment_[set]);
    worker.sets.push_back(set);
  }
  if (busy.empty()) return;
  has_forked_ = true;
  forks_.Add();
  pool_.Fork(busy, [this](std::size_t worker) {
    for (const std::uint32_t set : workers_[worker].sets) RunSet(set);
    workers_[worker].sets.clear();
  });
}

bool ShardExecutor::StepGroups(std::uint32_t set, bool (group::Host::*step)(raft::GroupId)) {
  for (std::size_t shard = set; host_ != nullptr && shard < shards_; shard += sets_.size()) {
    if (!(host_->*step)(GetShardGroup(shard))) return false;
  }
  return true;
}

void ShardExecutor::RunInput(std::uint32_t set) {
  for (const SharedBytes& bytes : raft_messages_[set]) {
    if (auto message = transport_->Decode(bytes)) host_->Step(*std::move(message));
  }
  raft_messages_[set].clear();
  sets_[set]->RunQueued();
}

void ShardExecutor::RunSet(std::uint32_t set) {
  RunInput(set);
  if (!StepGroups(set, &group::Host::PumpLent)) return;
  sets_[set]->RunLeader();
  StepGroups(set, &group::Host::PumpLent);
}

}  // namespace tern::replica
