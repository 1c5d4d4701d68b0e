#include "broker/store/shard_machine.h"

#include <utility>

#include "broker/admission/allocator.h"
#include "broker/store/shard_replica.h"
#include "broker/store/state/batch.h"
#include "storage/base/damage.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

namespace {

constexpr std::size_t kSmallEntryBytes = 192;

void LoadInto(Shard& shard, const table::Engine& engine, table::ShardId id,
              const table::ShardState& state) {
  if (state.applied_index == 0) return;
  if (const Status status = shard.Load(engine, id, false); !status.ok()) {
    ExitOnError(ExitCode::kDataDirectory, "cannot load a shard; exiting", status);
  }
}

}  // namespace

ShardMachine::ShardMachine(const ShardLimits& limits, ShardReplica& replica,
                           std::uint32_t shard_thread)
    : limits_(limits),
      shard_thread_(shard_thread),
      shard_(std::make_unique<Shard>(limits)),
      replica_(replica) {
  replica_.leader().SetState(*shard_);
}

void ShardMachine::Load(const table::Engine& engine, table::ShardId shard,
                        const table::ShardState& state) {
  LoadInto(*shard_, engine, shard, state);
}

std::function<void()> ShardMachine::LoadAside(const table::Engine& engine, table::ShardId shard,
                                              const table::ShardState& state) {
  admission::UseShardThreadArena(shard_thread_);
  auto loaded = std::make_shared<std::unique_ptr<Shard>>(std::make_unique<Shard>(limits_));
  LoadInto(**loaded, engine, shard, state);
  return [this, loaded] {
    // The old one goes with this function, on the thread that its messages belong to.
    shard_.swap(*loaded);
    replica_.leader().SetState(*shard_);
  };
}

void ShardMachine::Apply(const raft::Entry& command, group::Tag tag) {
  const BatchReader batch(command.data.bytes());
  if (batch.size() == 0)
    ExitOnError(ExitCode::kFailure, "cannot apply a shard log entry; exiting", batch.status());
  for (std::size_t i = 0; i < batch.size(); ++i) {
    if (i + 2 < batch.size()) Prefetch(batch[i + 2].data(), kSmallEntryBytes);
    ApplyEntry(command, batch[i], tag);
    replica_.leader().Apply(tag, applied_, /*ends_batch=*/i + 1 == batch.size());
  }
  replica_.MarkDue();
}

void ShardMachine::ApplyEntry(const raft::Entry& command, std::span<const std::uint8_t> entry,
                              group::Tag tag) {
  const session::MessageRef* const message = replica_.leader().FindProposedMessage(tag);
  if (const Status status = shard_->Apply(command.data, entry, applied_, message); !status.ok()) {
    // Going on would make this replica another one than the others are.
    ExitOnError(ExitCode::kFailure, "cannot apply a shard log entry; exiting", status);
  }
  if (applied_.hash) replica_.ReportHash(command.index, applied_);
  if (const BodyId body = applied_.begun_resident; body != 0) {
    shard_->BorrowPayload(body, replica_.FindPayload(shard_->bodies().GetSize(body)));
  }
}

void ShardMachine::LeadershipGained(raft::Term term) {
  replica_.SetRaftTerm(term);
}

void ShardMachine::LeadershipLost() {
  replica_.SetRaftTerm(std::nullopt);
}

void ShardMachine::Dropped(group::Tag tag) {
  replica_.leader().Drop(tag);
  replica_.MarkDue();
}

void ShardMachine::Confirmed(raft::ReadId read, raft::LogIndex /*index*/) {
  replica_.leader().ConfirmRead(read);
  replica_.MarkDue();
}

// More messages can be evicted now.
void ShardMachine::CheckpointDone(bool durable) {
  shard_->CheckpointDone(durable);
  replica_.MarkDue();
}

}  // namespace tern::replica
