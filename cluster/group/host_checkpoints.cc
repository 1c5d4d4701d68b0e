// The part of Host that starts checkpoints and compacts the logs after them.
#include <algorithm>

#include "cluster/group/host.h"

namespace tern::group {
namespace {

// Whether a member lacks more than a quarter of what the leader has applied since its checkpoint.
bool HasLaggingMember(HostedGroup& group) {
  if (!group.Leads()) return false;
  const raft::LogIndex applied = group.core().GetStatus().applied;
  const std::uint64_t lag_max = applied.Since(std::min(applied, group.Checkpointed())) / 4;
  return std::ranges::any_of(group.core().tracker().members(), [&](const raft::Progress& member) {
    return member.match().Next(lag_max) < applied;
  });
}

// Whether this leader has a member that lacks checkpointed entries, all of which are still in the
// log.
bool HasMemberCatchingUp(HostedGroup& group, raft::LogIndex checkpoint) {
  if (!group.Leads()) return false;
  const raft::LogIndex first = group.core().GetStatus().first;
  return std::ranges::any_of(group.core().tracker().members(), [&](const raft::Progress& member) {
    raft::LogIndex needed = member.next();
    if (member.state() == raft::ProgressState::kReplicate) needed = member.match().Next();
    if (member.state() == raft::ProgressState::kSnapshot) needed = member.pending_snapshot().Next();
    return first <= needed && needed <= checkpoint;
  });
}

// Groups with a member that is catching up divide a whole budget among themselves. With only its
// even `share`, a busy group would outrun every snapshot, and the member would never catch up.
// All groups together thus keep less than twice keep_bytes_max.
template <typename Slots>
std::uint64_t ScaleKeepBytes(std::uint64_t share, const Slots& slots, HostedGroup& group,
                             raft::LogIndex checkpoint) {
  if (!HasMemberCatchingUp(group, checkpoint)) return share;
  std::uint64_t groups = 1;
  for (const auto& [id, slot] : slots) {
    if (id != group.id() && HasMemberCatchingUp(*slot.group, slot.group->Checkpointed())) ++groups;
  }
  return share * slots.size() / groups;
}

}  // namespace

void Host::RunCheckpoints() {
  const bool last = stopping_ && Settled() && !last_round_;
  if (last && !checkpoints_.Running()) {
    last_round_ = true;
    BeginRound();
  } else if (!stopping_ && IsCheckpointDue()) {
    BeginRound();
  }
  if (!checkpoints_.Running()) return;
  std::optional<Checkpoints::Done> done;
  const Status status = checkpoints_.Continue(now_ms_, done);
  if (done) CompactLogs(*done);
  if (!status.ok() && status.kind() != Status::Kind::kFull) Fail(status);
  if (checkpoints_.Running()) return;
  policy_.SetLogBaseline(static_cast<std::uint64_t>(log_bytes_.Value()));
  if (policy_.EndStall()) Wake();
}

bool Host::IsCheckpointDue() const {
  const auto log_bytes = static_cast<std::uint64_t>(log_bytes_.Value());
  const auto young_bytes = static_cast<std::uint64_t>(young_bytes_.Value());
  const auto table_bytes = static_cast<std::uint64_t>(checkpoint_counters().table_bytes.Value());
  // A member that is catching up needs the log, or it would get one snapshot after the other.
  const auto needs_log = [](const auto& slot) { return HasLaggingMember(*slot.second.group); };
  const std::uint64_t group_max = options_.checkpoints.group_dirty_bytes;
  const auto is_large = [group_max](const auto& slot) {
    return slot.second.young_bytes >= group_max;
  };
  const bool is_early = policy_.MustReclaim(log_bytes, young_bytes) ||
                        (young_bytes >= group_max && std::ranges::any_of(slots_, is_large)) ||
                        (policy_.IsCheap(log_bytes, young_bytes, table_bytes) &&
                         std::ranges::none_of(slots_, needs_log));
  return checkpoints_.Due(now_ms_, is_early ? UINT64_MAX : log_bytes, young_bytes);
}

void Host::SetReclaimBytes(std::uint64_t bytes) {
  if (policy_.SetReclaimBytes(bytes)) CompactAgain();
}

void Host::ReleaseJournal() {
  HastenCheckpoint();
  CompactAgain();
}

void Host::CompactAgain() {
  if (checkpoints_.Running() || stopping_) return;
  for (auto& [id, slot] : slots_) {
    HostedGroup& group = *slot.group;
    if (group.AppliedMeta() &&
        group.CompactAgain(ScaleKeepBytes(GetKeepBytes(), slots_, group, group.Checkpointed())))
      MarkWritten(slot);
    Measure(slot);
  }
}

bool Host::StallWrite(const Slot& slot, bool is_large) {
  if (!slot.may_stall || !checkpoints_.Running()) return false;
  // The leader sets the pace. A follower that ignored appends this early would need snapshots.
  const std::uint64_t dirty_bytes = slot.group->Leads() ? slot.young_bytes : 0;
  return policy_.StallWrite(static_cast<std::uint64_t>(log_bytes_.Value()), dirty_bytes, is_large,
                            now_ms_);
}

// Of each group's log.
std::uint64_t Host::GetKeepBytes() const {
  const auto segments = static_cast<std::uint64_t>(journal_.counters().segments.Value());
  return policy_.GetKeepBytes(segments, journal_.SegmentBytes()) / slots_.size();
}

void Host::CompactLogs(const Checkpoints::Done& done) {
  const std::uint64_t keep = GetKeepBytes();
  done.group->Compact(done.meta, ScaleKeepBytes(keep, slots_, *done.group, done.meta.index));
  MarkWritten(slots_.at(done.group->id()));
  for (auto& [id, slot] : slots_) {
    // The others have their turn, or come with the last one.
    if (checkpoints_.Running() && slot.group.get() != done.group) continue;
    HostedGroup& group = *slot.group;
    if (group.CompactAgain(ScaleKeepBytes(keep, slots_, group, group.Checkpointed())))
      MarkWritten(slot);
    Measure(slot);
  }
}

void Host::BeginRound() {
  std::vector<HostedGroup*> groups;
  for (auto& [id, slot] : slots_) groups.push_back(slot.group.get());
  checkpoints_.Begin(now_ms_, groups);
}

}  // namespace tern::group
