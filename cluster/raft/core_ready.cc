// The bundle that goes out, and the reports that come back about it.
#include <algorithm>
#include <utility>

#include "cluster/raft/core.h"
#include "cluster/raft/planted.h"
#include "storage/base/check.h"

namespace tern::raft {

bool Core::WantsToStore() const {
  return log_.HasUnhanded() || restore_.has_value() || stored_ != CurrentHardState() ||
         boots_.HasNews() || outbox_.HasDurable();
}

bool Core::HasReady() const {
  if (halt_) return !halt_told_;
  const bool leads = role_ == Role::kLeader;
  return (CanStore() && WantsToStore()) || outbox_.HasNow() || log_.HasToApply() ||
         reads_.HasConfirmed() || !aborted_reads_.empty() || told_ != CurrentOffice() ||
         (leads && (replicate_ || (reads_.HasUnasked() && MayAsk())));
}

Ready Core::TakeReady() {
  Ready ready;
  if (!halt_ && role_ == Role::kLeader) {
    BeginReadRound();
    Replicate();
  }
  if (!halt_) TakeApply(ready);
  if (!halt_) {
    if (CanStore()) TakeStore(ready);
    ready.send = outbox_.TakeNow();
  }
  ready.reads = reads_.TakeConfirmed();
  ready.aborted_reads = std::exchange(aborted_reads_, {});
  if (told_ != CurrentOffice()) {
    told_ = CurrentOffice();
    ready.office = told_;
  }
  ready.halt = halt_;
  halt_told_ = halt_.has_value();
  counters_.messages_dropped = outbox_.dropped();
  return ready;
}

void Core::TakeStore(Ready& ready) {
  StoreBatch& store = ready.store;
  const HardState hard = CurrentHardState();
  const bool promise = hard.term != stored_.term || hard.vote != stored_.vote;
  if (hard != stored_) store.hard_state = hard;
  stored_ = hard;
  if (restore_) ready.restore = store.snapshot = std::exchange(restore_, std::nullopt);
  if (log_.HasUnhanded()) store.entries = log_.TakeUnhanded();
  store.boots = boots_.TakeNews();
  // A commit index alone may be lost: it is learnt again.
  if (promise || store.snapshot || !store.entries.empty() || !store.boots.empty()) {
    store.number = ++last_store_;
    const auto [end, end_term] = log_.HandedEnd();
    outstanding_.push_back({store.number, end, end_term, hard.term, hard.vote});
  }
  ready.send_durable = outbox_.TakeDurable();
  if (!outstanding_.empty()) ready.store_number = outstanding_.back().number;
}

void Core::TakeApply(Ready& ready) {
  if (!log_.HasToApply()) return;
  if (log_.TakeToApply(ready.apply) == ReadStatus::kDamaged) Stop(Halt::kLogDamaged);
}

void Core::Durable(StoreNumber number) {
  TERN_CHECK(number <= last_store_, "only what was handed out can be durable");
  if (halt_) return;
  while (!outstanding_.empty() && outstanding_.front().number <= number) {
    const Outstanding done = outstanding_.front();
    outstanding_.pop_front();
    unsynced_ticks_ = 0;
    log_.StoredThrough(done.end, done.end_term);
    if (role_ == Role::kCandidate && done.term == term_ && done.vote == config_.self &&
        history_.Latest().IsVoter(config_.self)) {
      tally_.Record(config_.self, true);
      CountVotes();
    }
  }
  if (role_ == Role::kLeader) CountSelf();
}

void Core::Applied(LogIndex index) {
  if (halt_) return;
  log_.AppliedThrough(index);
  history_.ForgetBefore(index);
  while (!proposed_.empty() && proposed_.front().first <= index) {
    proposed_bytes_ -= proposed_.front().second;
    proposed_.pop_front();
  }
}

std::optional<SnapshotMeta> Core::AppliedMeta() const {
  if (log_.ApplyHeld()) return std::nullopt;
  const LogIndex index = log_.Applied();
  const auto term = log_.TermAt(index);
  if (!term) return std::nullopt;
  return SnapshotMeta{index, *term, history_.At(index)};
}

Status Core::GetStatus() const {
  Status status;
  status.role = role_;
  status.term = term_;
  status.vote = vote_;
  status.leader = leader_;
  status.first = log_.First();
  status.last = log_.Last();
  status.stable = log_.Stable();
  status.committed = log_.Committed();
  status.applied = log_.Applied();
  status.quiet = quiet_;
  status.halted = halt_.has_value();
  if (transfer_) status.transfer_to = transfer_->to;
  status.proposed_bytes = proposed_bytes_;
  status.unstored_bytes = log_.UnstoredBytes();
  status.window_bytes = log_.WindowBytes();
  status.pending_reads = reads_.pending();
  return status;
}

}  // namespace tern::raft
