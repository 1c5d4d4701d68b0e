#include "cluster/life/own_seats.h"

#include "cluster/directory/placement.h"
#include "storage/base/log.h"

namespace tern::life {
namespace {

// A replica that no group ever has.
constexpr raft::ReplicaId kNobody(UINT64_MAX);

}  // namespace

void OwnSeats::Turn(const ShardRange& range, bool registered) {
  wants_checkpoint_ = false;
  const auto& shards = directory_.placement().shards();
  for (const std::size_t shard : range.List(shards.size())) {
    const raft::GroupId group(shard + 1);
    if (host_->Clearing(group)) continue;
    const directory::Seat* const seat = shards[shard].On(self_);
    const raft::ReplicaId self = seat == nullptr ? kNobody : seat->replica;
    const raft::Core& core = host_->Find(group)->core();
    if (core.config().self != self && !host_->SetSelf(group, self)) continue;
    if (seat != nullptr || core.IsEmpty()) {
      without_seat_.erase(group);
    } else if (registered) {
      Forget(group);
    }
  }
}

void OwnSeats::Forget(raft::GroupId group) {
  const raft::LogIndex since = without_seat_.try_emplace(group, view_.applied).first->second;
  if (view_.checkpointed < since) {
    wants_checkpoint_ = true;
    return;
  }
  if (!host_->Clear(group, kNobody)) return;
  log::Info("removing the local replica of a shard that moved to other nodes",
            {{"shard", group.raw() - 1}});
}

}  // namespace tern::life
