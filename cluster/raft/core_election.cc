// How a replica comes to lead: timeouts, pre-votes, votes. (paper 5.2, 5.4.1; thesis 9.6)
#include <utility>

#include "cluster/raft/core.h"
#include "cluster/raft/planted.h"
#include "storage/base/check.h"

namespace tern::raft {

void Core::TickFollower() {
  timer_.Tick();
  if (timer_.Expired() && MayCampaign()) StartPreVote();
}

void Core::Campaign() {
  if (halt_ || role_ == Role::kLeader || !MayCampaign()) return;
  Wake();
  StartPreVote();
}

void Core::EndTerm() {
  if (role_ != Role::kLeader) return;
  BecomeFollower(term_, kNoReplica);
  if (MayCampaign()) StartElection(true);
}

bool Core::MayCampaign() const {
  // One whose removal is appended and not committed may still be needed: it may be the only one
  // that has the entry, and then no other can win (thesis 4.2.2).
  return history_.Latest().IsVoter(config_.self) ||
         history_.At(log_.Committed()).IsVoter(config_.self);
}

bool Core::InLease() const {
  return role_ == Role::kLeader || (leader_ != kNoReplica && timer_.WithinBase());
}

void Core::StartPreVote() {
  if (IsPlanted(Fault::kNoPreVote)) return StartElection(false);
  leader_ = kNoReplica;
  timer_.Draw();
  if (IsDiskStalled()) return;
  role_ = Role::kPreCandidate;
  tally_.Clear();
  if (history_.Latest().IsVoter(config_.self)) tally_.Record(config_.self, true);
  AskForVotes(MessageType::kPreVote, term_.Next(), false);
  CountVotes();
}

void Core::StartElection(bool transfer) {
  role_ = Role::kCandidate;
  is_successor_ = transfer;
  leader_ = kNoReplica;
  ++term_;
  vote_ = config_.self;
  ++counters_.elections;
  timer_.Draw();
  tally_.Clear();
  // Our own vote counts when it is durable: see Durable().
  AskForVotes(MessageType::kVote, term_, transfer);
}

void Core::AskForVotes(MessageType type, Term term, bool transfer) {
  for (ReplicaId voter : history_.Latest().voters) {
    if (IsSelf(voter)) continue;
    Message ask = Make(type, voter);
    ask.term = term;
    ask.index = log_.Last();
    ask.log_term = log_.LastTerm();
    ask.transfer = transfer;
    // A request tells of our log's end and of a term that we will not stand for twice; after a
    // crash both must still be so. A pre-vote promises nothing.
    if (type == MessageType::kVote) {
      outbox_.SendDurable(std::move(ask));
    } else {
      outbox_.SendNow(std::move(ask));
    }
  }
}

void Core::OnVoteRequest(const Message& message) {
  const bool pre = message.type == MessageType::kPreVote;
  if (pre && IsDiskStalled()) return;
  const bool free = vote_ == message.from || (vote_ == kNoReplica && leader_ == kNoReplica) ||
                    (pre && message.term > term_) || IsPlanted(Fault::kVoteTwice);
  const bool good_log =
      log_.IsUpToDate(message.index, message.log_term) || IsPlanted(Fault::kVoteIgnoresLog);
  Message answer = Make(pre ? MessageType::kPreVoteAnswer : MessageType::kVoteAnswer, message.from);
  answer.refused = !free || !good_log;
  if (pre) {
    if (!answer.refused) answer.term = message.term;
    return outbox_.SendNow(std::move(answer));
  }
  if (!answer.refused) {
    vote_ = message.from;
    timer_.Restart();
  }
  outbox_.SendDurable(std::move(answer));
}

Refusal Core::OnVoteAnswer(const Message& message) {
  const bool pre = message.type == MessageType::kPreVoteAnswer;
  if (role_ != (pre ? Role::kPreCandidate : Role::kCandidate)) return Refusal::kNone;
  // A grant of an earlier pre-vote says nothing about this one's term.
  if (pre && !message.refused && message.term != term_.Next()) return Refusal::kStaleTerm;
  if (!history_.Latest().IsVoter(message.from)) return Refusal::kUnknownSender;
  // An earlier candidate may have spent this term's votes, and the old leader's may never come if
  // it leaves for a hung disk. Nobody leads now, so the successor tries the next term at once.
  if (!pre && message.refused && is_successor_) {
    StartPreVote();
    return Refusal::kNone;
  }
  tally_.Record(message.from, !message.refused);
  CountVotes();
  return Refusal::kNone;
}

void Core::CountVotes() {
  switch (tally_.Outcome(history_.Latest())) {
    case VoteOutcome::kPending:
      return;
    case VoteOutcome::kLost:
      return BecomeFollower(term_, kNoReplica);
    case VoteOutcome::kWon:
      return role_ == Role::kPreCandidate ? StartElection(false) : BecomeLeader();
  }
}

void Core::BecomeLeader() {
  TERN_CHECK(role_ == Role::kCandidate, "only a candidate comes to lead");
  role_ = Role::kLeader;
  leader_ = config_.self;
  ++counters_.terms_led;
  quorum_elapsed_ = heartbeat_elapsed_ = idle_ticks_ = 0;
  tracker_.Track(history_.Latest(), log_.Last().Next());
  // Nothing of older terms is committed by counting (paper 5.4.2), so the term opens with an entry.
  own_first_ = log_.Last().Next();
  const SharedBytes nothing;
  AppendOwn(EntryKind::kNoop, {&nothing, 1});
  CountSelf();
}

}  // namespace tern::raft
