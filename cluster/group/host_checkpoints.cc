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
  const bool is_early = policy_.MustReclaim(log_bytes, young_bytes) ||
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
    if (slot.group->AppliedMeta() && slot.group->CompactAgain(GetKeepBytes())) MarkWritten(slot);
    Measure(slot);
  }
}

bool Host::StallWrite(const Slot& slot, bool is_large) {
  return slot.may_stall && checkpoints_.Running() &&
         policy_.StallWrite(static_cast<std::uint64_t>(log_bytes_.Value()), is_large, now_ms_);
}

// Of each group's log.
std::uint64_t Host::GetKeepBytes() const {
  const auto segments = static_cast<std::uint64_t>(journal_.counters().segments.Value());
  return policy_.GetKeepBytes(segments, journal_.SegmentBytes()) / slots_.size();
}

void Host::CompactLogs(const Checkpoints::Done& done) {
  const std::uint64_t keep = GetKeepBytes();
  done.group->Compact(done.meta, keep);
  MarkWritten(slots_.at(done.group->id()));
  for (auto& [id, slot] : slots_) {
    // The others have their turn, or come with the last one.
    if (checkpoints_.Running() && slot.group.get() != done.group) continue;
    if (slot.group->CompactAgain(keep)) MarkWritten(slot);
    Measure(slot);
  }
}

void Host::BeginRound() {
  std::vector<HostedGroup*> groups;
  for (auto& [id, slot] : slots_) groups.push_back(slot.group.get());
  checkpoints_.Begin(now_ms_, groups);
}

}  // namespace tern::group
