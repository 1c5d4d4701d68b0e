#include "broker/store/split/shard_splitter.h"

#include <algorithm>
#include <functional>

#include "broker/store/split/child_rows.h"
#include "broker/store/store.h"
#include "cluster/group/host.h"
#include "storage/base/log.h"

namespace tern::replica {
namespace {

// Between two splits, publishes that match many shards catch up.
constexpr std::uint64_t kSplitPauseMs = 200;
constexpr std::uint64_t kDrainMs = 1000;
constexpr std::uint64_t kAttemptRetryMs = 5000;
constexpr std::uint64_t kSeedingRetryMs = 2000;
constexpr std::uint64_t kSplitReportMs = 20;

raft::GroupId GetGroup(std::uint32_t shard) {
  return raft::GroupId(ShardMap::GroupOf(shard));
}

}  // namespace

bool ShardSplitter::MayLead(std::uint32_t shard, const std::optional<ShardSplit>& split) const {
  const NodeContext& node = store_.node();
  if (shard >= node.shards) return shard == node.shards && is_placed_;
  const std::uint32_t newest = directory::GetNewestChild(node.map.shards, shard, node.shards);
  return split ? split->child == newest && split->stage == ShardSplit::Stage::kDone : newest == 0;
}

void ShardSplitter::Run(std::uint32_t shard, std::uint64_t now_ms) {
  const NodeContext& node = store_.node();
  const std::uint32_t next = node.shards;
  if (ending_) EndTerm(now_ms);
  if (shard >= next) {
    if (shard == next && is_placed_) ReportChild(shard, now_ms);
    return;
  }
  const std::optional<ShardSplit>& split = store_.view().shard(shard).split();
  if (split && split->stage != ShardSplit::Stage::kDone) {
    if (split->child < next) return Forget(shard, *split);
    if (split->stage == ShardSplit::Stage::kFrozen) Seed(shard, *split, now_ms);
  } else if (is_placed_ && node.map.GetAncestor(next, next) == shard) {
    RunAttempt(shard, next, now_ms);
  }
}

// ---- The parent -------------------------------------------------------------------------------

void ShardSplitter::RunAttempt(std::uint32_t shard, std::uint32_t child, std::uint64_t now_ms) {
  ShardReplica& parent = store_.shard(shard);
  const ShardOutbox& outbox = store_.view().shard(shard).outbox();
  if (attempt_ && (attempt_->child != child || attempt_->term != parent.raft_term()))
    attempt_.reset();
  if (!attempt_) {
    if (ending_ || !parent.has_finished_failover()) return;
    attempt_ = {child, *parent.raft_term(), outbox.last_number(),
                std::max(now_ms + kSplitPauseMs, next_attempt_ms_)};
  }
  if (!attempt_->is_draining) {
    if (now_ms < attempt_->due_ms) return store_.RequestSweep(attempt_->due_ms);
    // A shard that cannot finish its split should not pause for it.
    if (!parent.has_finished_failover() || store_.node().is_disk_full ||
        outbox.trimmed_up_to() < attempt_->outbox_end) {
      return;
    }
    attempt_->is_draining = true;
    attempt_->due_ms = now_ms + kDrainMs;
    parent.leader().BeginDrain();
    return parent.MarkDue();
  }
  hosting_.host()->HastenLazy();
  if (!parent.has_finished_failover() || now_ms >= attempt_->due_ms)
    return FinishAttempt(shard, /*freezes=*/false, now_ms);
  if (parent.leader().IsDrained() && IsLogApplied(shard))
    return FinishAttempt(shard, /*freezes=*/true, now_ms);
  store_.RequestSweep(now_ms + 1);
}

// The term ends in both cases: only a new one makes the proxies repeat what the drain has ignored.
void ShardSplitter::FinishAttempt(std::uint32_t shard, bool freezes, std::uint64_t now_ms) {
  const Attempt attempt = *std::exchange(attempt_, std::nullopt);
  if (freezes) {
    log::Info("splitting a shard", {{"shard", shard}, {"new_shard", attempt.child}});
    Propose(shard, {store_.node().map.shards, attempt.child, attempt.term.raw(), 0});
  } else {
    log::Warn("a shard could not finish its requests in time for its split; trying again later",
              {{"shard", shard}, {"waited_ms", kDrainMs}});
    next_attempt_ms_ = now_ms + kAttemptRetryMs;
  }
  store_.shard(shard).SetRaftTerm(std::nullopt);
  ending_ = {shard, attempt.term, freezes ? now_ms + kDrainMs : now_ms};
  EndTerm(now_ms);
}

// The freeze is committed first. Otherwise a replica that lacks it could win the election, and on
// bad links the shard would pause for one lost attempt after the other (G14).
void ShardSplitter::EndTerm(std::uint64_t now_ms) {
  const raft::GroupId group = GetGroup(ending_->shard);
  if (hosting_.host()->Find(group)->core().GetStatus().term == ending_->term) {
    if (now_ms < ending_->due_ms && !IsLogApplied(ending_->shard))
      return store_.RequestSweep(now_ms + 1);
    hosting_.host()->Core(group)->EndTerm();
  }
  ending_.reset();
}

void ShardSplitter::Seed(std::uint32_t shard, const ShardSplit& split, std::uint64_t now_ms) {
  if (!is_placed_) {
    // A standalone node forgets the command when it restarts.
    if (now_ms < next_report_ms_) return;
    next_report_ms_ = now_ms + kSplitReportMs;
    return membership_.ReportSplit(split.child, /*finishes=*/false);
  }
  group::Host& host = *hosting_.host();
  const raft::GroupId child = GetGroup(split.child);
  const raft::Core& core = host.Find(child)->core();
  if (split.child != store_.node().shards || !core.IsEmpty()) return;
  if (host.is_seeding()) next_seeding_ms_ = now_ms + kSeedingRetryMs;
  const raft::Membership members = membership_.GetFirstMembers(split.child);
  if (now_ms < next_seeding_ms_ || !members.IsVoter(core.config().self)) return;
  host.BeginSeeding({child,
                     GetGroup(shard),
                     {raft::LogIndex(1), raft::Term(split.term), members},
                     std::bind_front(&CopyChildRows, split.child)});
}

void ShardSplitter::Forget(std::uint32_t shard, const ShardSplit& split) {
  if (!store_.shard(shard).raft_term() || !IsLogApplied(shard)) return;
  // One entry is one turn of every replica.
  const auto sessions = static_cast<std::uint32_t>(4 * store_.node().options.slice_items);
  Propose(shard, {split.bootstrap_shards, split.child, split.term, sessions});
}

// A refusal is as good as a lost leadership: the state shows that the step is still to be taken.
void ShardSplitter::Propose(std::uint32_t shard, const SplitEntry& entry) {
  const SharedBytes command =
      SharedBytes::Copy(EncodeEntry({store_.view().shard(shard).now_ms(), entry}));
  static_cast<void>(hosting_.Propose(shard, {&command, 1}, group::Tag(0), group::Urgency::kNow));
}

bool ShardSplitter::IsLogApplied(std::uint32_t shard) const {
  group::HostedGroup& group = *hosting_.host()->Find(GetGroup(shard));
  const raft::Status status = group.core().GetStatus();
  return !group.HoldsLazy() && status.applied == status.last;
}

// ---- The child --------------------------------------------------------------------------------

void ShardSplitter::ReportChild(std::uint32_t child, std::uint64_t now_ms) {
  group::Host& host = *hosting_.host();
  const raft::GroupId group = GetGroup(child);
  const raft::Core& core = host.Find(group)->core();
  // In a cluster, life::LeaderBalancer does this.
  if (store_.node().nodes.is_standalone() && core.AppliedMeta() && !core.IsEmpty() &&
      core.GetStatus().role == raft::Role::kFollower) {
    host.Core(group)->Campaign();
  }
  store_.RequestSweep(now_ms + kSplitReportMs);
  if (!store_.shard(child).leads() || now_ms < next_report_ms_) return;
  next_report_ms_ = now_ms + kSplitReportMs;
  // A node that lacked these routes would need a catch-all, which holds up all its publishes.
  store_.links().Call(0, [child](Store& first) {
    if (!first.routes().HasSentAll(child)) return;
    first.routes().Await([&first, child] {
      first.shard_environment().membership.ReportSplit(child, /*finishes=*/true);
    });
  });
}

}  // namespace tern::replica
