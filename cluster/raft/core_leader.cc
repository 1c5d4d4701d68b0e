// What a leader does: send what members lack, count what they have, commit, confirm that it still
// leads, fall silent when there is nothing to do. (paper 5.3, 5.4, 7; thesis 3.10, 6.4)
#include <algorithm>
#include <memory>
#include <utility>

#include "cluster/raft/core.h"
#include "cluster/raft/planted.h"
#include "storage/base/check.h"

namespace tern::raft {

void Core::TickLeader() {
  if (transfer_ && ++transfer_->ticks >= config_.election_ticks) transfer_.reset();
  for (Progress& member : tracker_.members()) {
    if (member.state() != ProgressState::kSnapshot) continue;
    if (++member.snapshot_ticks >= config_.snapshot_ticks) member.SnapshotEnded(false);
  }
  if (++quorum_elapsed_ >= config_.election_ticks) {
    quorum_elapsed_ = 0;
    // Nobody follows: clients must look elsewhere (thesis 6.2).
    if (!tracker_.HeardMajority(history_.Latest(), config_.self) &&
        !IsPlanted(Fault::kNoQuorumCheck)) {
      return BecomeFollower(term_, kNoReplica);
    }
  }
  if (MaybeGoQuiet()) return;
  if (++heartbeat_elapsed_ >= config_.heartbeat_ticks) BroadcastHeartbeat(false);
}

bool Core::MaybeGoQuiet() {
  if (config_.quiet_ticks == 0 || !allows_quiet_) return false;
  const LogIndex last = log_.Last();
  const auto has_all = [&](const Progress& member) { return member.match() == last; };
  const bool idle = TermOpen() && log_.Applied() == last && !transfer_ && reads_.pending() == 0 &&
                    std::all_of(tracker_.members().begin(), tracker_.members().end(), has_all);
  idle_ticks_ = idle ? idle_ticks_ + 1 : 0;
  if (idle_ticks_ < config_.quiet_ticks) return false;
  BroadcastHeartbeat(true);
  quiet_ = true;
  ++counters_.times_quiet;
  log_.DropCache();
  return true;
}

bool Core::TermOpen() const {
  return role_ == Role::kLeader && log_.Committed() >= own_first_;
}

bool Core::MayAsk() const {
  return TermOpen() || IsPlanted(Fault::kReadBeforeNoop);
}

Refusal Core::OnAppendAnswer(Progress& member, const Message& message) {
  member.recently_active = true;
  if (message.refused && !IsPlanted(Fault::kMatchFromRefusal)) {
    LogIndex retry = message.hint;
    if (message.log_term > Term(0)) retry = log_.LastPossibleMatch(retry, message.log_term);
    if (member.Refused(message.index, retry)) replicate_ = true;
    return Refusal::kNone;
  }
  if (message.index > log_.Last()) return Refusal::kMalformed;
  replicate_ = true;  // there may be room in the window again
  if (member.Acknowledged(message.index)) {
    member.match_order = ++append_answers_;
    AdvanceCommit();
  }
  if (role_ == Role::kLeader) MaybeFinishTransfer(member);
  return Refusal::kNone;
}

void Core::OnHeartbeatAnswer(Progress& member, const Message& message) {
  member.Alive();
  member.round = std::max(member.round, message.round);
  if (member.match() < log_.Last()) {
    // Appends or their answers may be lost; asking once more finds out.
    member.probe_now = true;
    replicate_ = true;
  }
  reads_.Confirm(std::min(tracker_.AnsweredByMajority(history_.Latest()), reads_.Newest()));
}

void Core::BroadcastHeartbeat(bool quiet) {
  heartbeat_elapsed_ = 0;
  for (const Progress& member : tracker_.members()) {
    if (IsSelf(member.id())) continue;
    Message beat = Make(MessageType::kHeartbeat, member.id());
    beat.commit = std::min(member.match(), log_.Committed());
    beat.round = reads_.Newest();
    beat.quiet = quiet;
    outbox_.SendNow(std::move(beat));
  }
}

void Core::BeginReadRound() {
  if (!reads_.HasUnasked() || !MayAsk()) return;
  const Round round = reads_.Ask(log_.Committed());
  ++counters_.read_rounds;
  if (Progress* self = tracker_.Find(config_.self)) self->round = round;
  BroadcastHeartbeat(false);
  const Round answered =
      IsPlanted(Fault::kReadUnconfirmed) ? round : tracker_.AnsweredByMajority(history_.Latest());
  reads_.Confirm(answered);  // at once if nobody else votes
}

void Core::Replicate() {
  replicate_ = false;
  for (Progress& member : tracker_.members()) {
    if (!IsSelf(member.id())) ReplicateTo(member);
  }
  if (log_damaged_) Stop(Halt::kLogDamaged);
}

void Core::SkipSpareFollowers(LogIndex previous_last) {
  const Membership& members = history_.Latest();
  if (log_.Stable() < previous_last || !members.IsVoter(config_.self)) return;
  const auto is_voting_follower = [&](const Progress& member) {
    return !IsSelf(member.id()) && members.IsVoter(member.id()) &&
           member.state() == ProgressState::kReplicate;
  };
  for (Progress& member : tracker_.members()) {
    if (!is_voting_follower(member)) continue;
    const auto faster = std::ranges::count_if(tracker_.members(), [&](const Progress& other) {
      return is_voting_follower(other) && other.match() == previous_last &&
             (member.match() < previous_last || other.match_order < member.match_order);
    });
    // One that is catching up is not slowed down.
    const bool is_current =
        member.next() > previous_last || member.skipped_through == previous_last;
    if (is_current && faster >= std::ssize(members.voters) / 2)
      member.skipped_through = log_.Last();
  }
}

void Core::AnnounceCommit() {
  for (Progress& member : tracker_.members()) member.skipped_through = {};
  announced_commit_ = log_.Committed();
  replicate_ = true;
}

void Core::ReplicateTo(Progress& member) {
  if (member.probe_now || transfer_) member.skipped_through = {};
  if (member.skipped_through == log_.Last()) return;
  const LogIndex announced = config_.piggybacks_commit ? announced_commit_ : log_.Committed();
  while (!member.Paused()) {
    const bool entries = member.next() <= log_.Last();
    const bool commit = member.commit_sent < std::min(announced, Before(member.next()));
    if (!entries && !commit && !member.probe_now) return;
    if (!SendAppend(member)) return;
  }
}

bool Core::SendAppend(Progress& member) {
  const LogIndex before = Before(member.next());
  const auto term = log_.TermAt(before);
  if (!term) return SendSnapshot(member);
  Message append = Make(MessageType::kAppend, member.id());
  if (member.next() <= log_.Last()) {
    const Limits& limits = config_.limits;
    const ReadStatus status = log_.Read(member.next(), log_.Last(), limits.append_bytes,
                                        limits.append_entries, append.entries);
    if (status == ReadStatus::kCompacted) return SendSnapshot(member);
    if (status == ReadStatus::kDamaged) log_damaged_ = true;
    if (status != ReadStatus::kOk) return false;
  }
  append.index = before;
  append.log_term = *term;
  append.commit = log_.Committed();
  std::size_t bytes = 0;
  for (const Entry& entry : append.entries) bytes += entry.Bytes();
  const LogIndex last = before.Next(append.entries.size());
  member.Sent(last, !append.entries.empty(), bytes);
  member.commit_sent = std::min(append.commit, last);
  ++counters_.appends_sent;
  outbox_.SendNow(std::move(append));
  return true;
}

bool Core::SendSnapshot(Progress& member) {
  // Not to one who may be gone: a snapshot is costly, and its next answer brings us back here.
  if (!member.recently_active) return false;
  const auto meta = reader_.Snapshot();
  if (!meta || meta->index < member.next()) return false;
  Message message = Make(MessageType::kSnapshot, member.id());
  message.snapshot = std::make_shared<const SnapshotMeta>(*meta);
  member.SnapshotSent(meta->index);
  ++counters_.snapshots_sent;
  outbox_.SendNow(std::move(message));
  return true;
}

void Core::MaybeFinishTransfer(Progress& member) {
  if (!transfer_ || transfer_->to != member.id() || transfer_->told) return;
  if (member.match() != log_.Last()) return;
  transfer_->told = true;
  outbox_.SendNow(Make(MessageType::kTimeoutNow, member.id()));
}

void Core::AdvanceCommit() {
  const LogIndex index = tracker_.MatchedByMajority(history_.Latest());
  if (index <= log_.Committed()) return;
  // Entries of older terms are committed only together with one of ours (paper 5.4.2, figure 8).
  if (log_.TermAt(index) != term_ && !IsPlanted(Fault::kCommitOlderTerm)) return;
  log_.CommitTo(index);
  replicate_ = true;
  if (history_.At(log_.Committed()).IsVoter(config_.self)) return;
  // Our own removal is committed: tell the others and go (thesis 4.2.2).
  AnnounceCommit();
  Replicate();
  BecomeFollower(term_, kNoReplica);
}

void Core::CountSelf() {
  Progress* self = tracker_.Find(config_.self);
  if (self == nullptr) return;
  const LogIndex durable = IsPlanted(Fault::kCountSelfUndurable) ? log_.Last() : log_.Stable();
  if (durable > self->match() && self->Acknowledged(durable)) AdvanceCommit();
}

void Core::AppendOwn(EntryKind kind, std::span<const SharedBytes> commands) {
  std::vector<Entry> entries;
  entries.reserve(commands.size());
  LogIndex index = log_.Last();
  for (const SharedBytes& command : commands) {
    entries.push_back({term_, ++index, kind, command});
  }
  log_.Append(entries);
  replicate_ = true;
  idle_ticks_ = 0;
  if (IsPlanted(Fault::kCountSelfUndurable)) CountSelf();
}

}  // namespace tern::raft
