// The part of Host that derives a group's first state from another group.
//
//   checkpoint of the source -> [its rows are copied] -> the core takes the snapshot -> Installs

#include <utility>

#include "cluster/group/host.h"
#include "storage/base/log.h"

namespace tern::group {

void Host::BeginSeeding(Seed seed) {
  if (is_seeding() || stopping_) return;
  seeding_ = std::make_shared<Seeding>();
  seeding_->source_applied = Find(seed.source)->core().GetStatus().applied;
  seeding_->seed = std::move(seed);
  Wake();
}

void Host::RunSeeding() {
  const Seed& seed = seeding_->seed;
  seeding_->is_cancelled = stopping_;
  if (!seeding_task_.Busy()) {
    // A source that has been moved to another node meanwhile makes no more checkpoints.
    if (stopping_ || Find(seed.source)->core().IsEmpty()) return seeding_.reset();
    if (Find(seed.source)->Checkpointed() < seeding_->source_applied) return HastenCheckpoint();
    seeding_task_.Begin([&engine = engine_, job = seeding_] {
      Status status = engine.NewImport(ShardOf(job->seed.group), job->rows);
      if (!status.ok()) return status;
      status = job->seed.copy(*engine.NewExport(ShardOf(job->seed.source)), *job->rows,
                              job->is_cancelled);
      if (!status.ok()) job->rows.reset();
      return status;
    });
  }
  const std::optional<Status> status = seeding_task_.Take();
  if (!status) return;
  const std::shared_ptr<Seeding> done = std::exchange(seeding_, nullptr);
  Slot& slot = slots_.at(seed.group);
  raft::Core& core = slot.group->core();
  if (stopping_ || !core.IsEmpty() || !seed.meta.membership.IsVoter(core.config().self)) return;
  if (!status->ok()) {
    return log::Warn("cannot copy the first state of a Raft group",
                     {{"group", seed.group.raw()}, {"error", status->sentence()}});
  }
  core.Seed(seed.meta);
  installs_.Add(*slot.group, std::move(done->rows));
  Touch(slot);
  Wake();
}

}  // namespace tern::group
