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

constexpr std::uint64_t kLagCountMs = 10;

}  // namespace

// Of this group's log. Groups with a member that is catching up divide a whole budget among
// themselves. With only its even share, a busy group would outrun every snapshot, and the member
// would never catch up. All groups together thus keep less than twice keep_bytes_max.
std::uint64_t Host::GetKeepBytes(HostedGroup& group, raft::LogIndex checkpoint) const {
  const auto segments = static_cast<std::uint64_t>(journal_.counters().segments.Value());
  const std::uint64_t budget = policy_.GetKeepBytes(segments, journal_.SegmentBytes());
  if (!HasMemberCatchingUp(group, checkpoint)) return budget / slots_.size() / hosts_.size();
  std::uint64_t groups = 1 + Sum(&Host::catching_up_) - catching_up_.Value();
  for (const auto& [id, slot] : slots_) {
    if (id != group.id() && HasMemberCatchingUp(*slot.group, slot.group->Checkpointed())) ++groups;
  }
  return budget / groups;
}

void Host::MaybeCountLag() {
  if (hosts_.size() == 1 || now_ms_ < lag_counted_ms_ + kLagCountMs) return;
  lag_counted_ms_ = now_ms_;
  lagging_.Set(std::ranges::count_if(
      slots_, [](const auto& slot) { return HasLaggingMember(*slot.second.group); }));
  catching_up_.Set(std::ranges::count_if(slots_, [](const auto& slot) {
    return HasMemberCatchingUp(*slot.second.group, slot.second.group->Checkpointed());
  }));
}

void Host::RunCheckpoints() {
  MaybeCountLag();
  if (checkpoints_.Running()) {
    ContinueRound();
  } else if (stopping_ ? Settled() && !last_round_
                       : !is_in_round_ &&
                             (FindNewestRound() > rounds_begun_.Value() || IsCheckpointDue())) {
    last_round_ = stopping_;
    BeginRound();
  }
  if (!is_in_round_ || checkpoints_.Running()) return;
  const std::uint64_t round = rounds_begun_.Value();
  if (rounds_ended_.Value() != round) {
    rounds_ended_.Add();
    WakeOtherHosts();
  }
  is_in_round_ = std::ranges::any_of(
      hosts_, [round](const Host* host) { return host->rounds_ended_.Value() < round; });
  if (is_in_round_) return;
  policy_.SetLogBaseline(Sum(&Host::log_bytes_));
  if (policy_.EndStall() || FindNewestRound() > round) Wake();
}

void Host::ContinueRound() {
  // The hosts take turns, so that a round has one batch in memory and one task in the I/O pool.
  for (auto host = hosts_.begin(); *host != this && !stopping_; ++host) {
    if ((*host)->rounds_ended_.Value() < rounds_begun_.Value()) return;
  }
  std::optional<Checkpoints::Done> done;
  const Status status = checkpoints_.Continue(now_ms_, done);
  if (done) CompactLogs(*done);
  if (!status.ok() && status.kind() != Status::Kind::kFull) Fail(status);
}

std::uint64_t Host::Sum(Gauge Host::*gauge) const {
  std::int64_t sum = 0;
  for (const Host* const host : hosts_) sum += (host->*gauge).Value();
  return static_cast<std::uint64_t>(sum);
}

std::uint64_t Host::FindNewestRound() const {
  std::uint64_t round = 0;
  for (const Host* const host : hosts_) round = std::max(round, host->rounds_begun_.Value());
  return round;
}

void Host::WakeOtherHosts() {
  for (Host* const host : hosts_) {
    if (host != this) host->Wake();
  }
}

bool Host::IsCheckpointDue() const {
  const std::uint64_t log_bytes = Sum(&Host::log_bytes_);
  const std::uint64_t young_bytes = Sum(&Host::young_bytes_);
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
                         std::ranges::none_of(slots_, needs_log) && Sum(&Host::lagging_) == 0);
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
    if (group.AppliedMeta() && group.CompactAgain(GetKeepBytes(group, group.Checkpointed())))
      MarkWritten(slot);
    Measure(slot);
  }
}

bool Host::StallWrite(const Slot& slot, bool is_large) {
  if (!slot.may_stall || !is_in_round_) return false;
  // The leader sets the pace. A follower that ignored appends this early would need snapshots.
  const std::uint64_t dirty_bytes = slot.group->Leads() ? slot.young_bytes : 0;
  return policy_.StallWrite(Sum(&Host::log_bytes_), dirty_bytes, is_large, now_ms_);
}

void Host::CompactLogs(const Checkpoints::Done& done) {
  done.group->Compact(done.meta, GetKeepBytes(*done.group, done.meta.index));
  MarkWritten(slots_.at(done.group->id()));
  for (auto& [id, slot] : slots_) {
    // The others have their turn, or come with the last one.
    if (checkpoints_.Running() && slot.group.get() != done.group) continue;
    HostedGroup& group = *slot.group;
    if (group.CompactAgain(GetKeepBytes(group, group.Checkpointed()))) MarkWritten(slot);
    Measure(slot);
  }
}

void Host::BeginRound() {
  std::vector<HostedGroup*> groups;
  groups.reserve(slots_.size());
  for (auto& [id, slot] : slots_) groups.push_back(slot.group.get());
  checkpoints_.Begin(now_ms_, groups);
  // A host that has nothing to write joins a round, but begins none.
  if (!checkpoints_.Running() && FindNewestRound() == rounds_begun_.Value()) return;
  is_in_round_ = true;
  rounds_begun_.Add();
  WakeOtherHosts();
  if (checkpoints_.Running()) ContinueRound();
}

}  // namespace tern::group
