// What a replica does with the words of its leader. (paper 5.3, 7)
#include <algorithm>
#include <utility>

#include "cluster/raft/core.h"
#include "cluster/raft/planted.h"
#include "storage/base/check.h"

namespace tern::raft {
namespace {

std::size_t BytesOf(std::span<const Entry> entries) {
  std::size_t bytes = 0;
  for (const Entry& entry : entries) bytes += entry.Bytes();
  return bytes;
}

}  // namespace

Refusal Core::FollowLeader(ReplicaId leader) {
  // Somebody's vote was forgotten or forged. Whoever leads us by right is not ended for it.
  if (leader_ != kNoReplica && leader_ != leader) return Refusal::kSecondLeader;
  if (role_ != Role::kFollower) BecomeFollower(term_, leader);
  leader_ = leader;
  is_leader_quiet_ = false;
  timer_.Restart();
  return Refusal::kNone;
}

Refusal Core::OnAppend(const Message& message) {
  if (message.index < log_.Committed()) {
    Acknowledge(message.from, log_.Committed());
    return Refusal::kNone;
  }
  const std::size_t unstored = log_.UnstoredBytes();
  if (!message.entries.empty() && unstored > 0 &&
      unstored + BytesOf(message.entries) > config_.limits.unstored_bytes) {
    return Refusal::kQueueFull;
  }
  if (!log_.Matches(message.index, message.log_term)) {
    Message answer = Make(MessageType::kAppendAnswer, message.from);
    answer.refused = true;
    answer.index = message.index;
    answer.hint = log_.LastPossibleMatch(message.index, message.log_term);
    answer.log_term = log_.TermAt(answer.hint).value_or(Term(0));
    outbox_.SendNow(std::move(answer));
    return Refusal::kNone;
  }
  const auto first_new = log_.Merge(message.index, message.entries);
  if (first_new) LearnMemberships(*first_new, message.entries);
  const LogIndex last_sent = message.index.Next(message.entries.size());
  const LogIndex known =
      IsPlanted(Fault::kCommitUnchecked) ? std::max(last_sent, log_.Last()) : last_sent;
  log_.CommitTo(std::min(message.commit, known));
  Acknowledge(message.from, last_sent);
  return Refusal::kNone;
}

void Core::LearnMemberships(LogIndex first_new, std::span<const Entry> entries) {
  if (!IsPlanted(Fault::kCutKeepsMembership)) history_.TruncateFrom(first_new);
  for (const Entry& entry : entries) {
    if (entry.index < first_new || entry.kind != EntryKind::kMembership) continue;
    auto membership = DecodeMembership(entry.data.bytes());
    TERN_CHECK(membership.has_value(), "a message is well formed once it is admitted");
    history_.Append(entry.index, *std::move(membership));
  }
}

void Core::OnHeartbeat(const Message& message) {
  // The leader names no more than what we acknowledged as durable. If we do not have it, our disk
  // has forgotten what others counted on (ATTACKS 35).
  if (message.commit > log_.Last()) return Stop(Halt::kLogLost);
  log_.CommitTo(message.commit);
  const bool has_all = log_.Last() == message.commit && log_.Stable() == log_.Last();
  if (message.quiet && has_all && allows_quiet_) {
    if (!quiet_) ++counters_.times_quiet;
    quiet_ = is_leader_quiet_ = true;
    log_.DropCache();
    return;
  }
  Message answer = Make(MessageType::kHeartbeatAnswer, message.from);
  answer.round = message.round;
  answer.refused = message.quiet;
  outbox_.SendNow(std::move(answer));
}

void Core::OnSnapshot(const Message& message) {
  const SnapshotMeta& meta = *message.snapshot;
  if (meta.index <= log_.Committed() && !IsPlanted(Fault::kSnapshotOverNewer)) {
    return Acknowledge(message.from, log_.Committed());
  }
  // We have all that is in it: the log stays, with whatever comes after (paper 7).
  if (log_.Matches(meta.index, meta.term) && !IsPlanted(Fault::kSnapshotOverNewer)) {
    log_.CommitTo(meta.index);
    return Acknowledge(message.from, meta.index);
  }
  log_.Restore(meta.index, meta.term);
  history_.Reset(meta.index, meta.membership);
  restore_ = meta;
  ++counters_.snapshots_restored;
  Acknowledge(message.from, meta.index);
}

bool Core::IsEmpty() const {
  const Membership& members = history_.Latest();
  return log_.Last() == LogIndex(0) && members.voters.empty() && members.learners.empty();
}

void Core::Seed(const SnapshotMeta& meta) {
  TERN_CHECK(IsEmpty(), "only an empty replica is seeded");
  if (meta.term > term_) BecomeFollower(meta.term, kNoReplica);
  log_.Restore(meta.index, meta.term);
  history_.Reset(meta.index, meta.membership);
  restore_ = meta;
}

void Core::Acknowledge(ReplicaId leader, LogIndex index) {
  Message answer = Make(MessageType::kAppendAnswer, leader);
  answer.index = index;
  outbox_.SendDurable(std::move(answer));
}

}  // namespace tern::raft
