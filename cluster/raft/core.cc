#include "cluster/raft/core.h"

#include <algorithm>
#include <utility>

#include "cluster/raft/planted.h"
#include "storage/base/check.h"

namespace tern::raft {

Core::Core(const Config& config, const LogReader& reader, const Recovered& recovered)
    : config_(CheckConfig(config)),
      reader_(reader),
      term_(recovered.hard_state.term),
      vote_(recovered.hard_state.vote),
      log_(reader, config.limits, recovered.hard_state.commit, recovered.applied),
      history_(recovered.snapshot.index, recovered.snapshot.membership),
      boots_(recovered.boots),
      outbox_(config.limits.outgoing_messages),
      timer_(config.election_ticks, config.jitter_seed),
      tracker_(config.limits),
      reads_(config.limits.pending_reads),
      stored_(CurrentHardState()),
      told_(CurrentOffice()) {
  TERN_CHECK(log_.LastTerm() <= term_, "the stored term covers the stored log");
  CollectMemberships(recovered);
}

void Core::CollectMemberships(const Recovered& recovered) {
  LogIndex next = recovered.snapshot.index.Next();
  std::vector<Entry> chunk;
  while (next <= reader_.Last()) {
    chunk.clear();
    const ReadStatus status = reader_.Read(next, reader_.Last(), 1024 * 1024, chunk);
    if (status == ReadStatus::kDamaged) return Stop(Halt::kLogDamaged);
    TERN_CHECK(status == ReadStatus::kOk && !chunk.empty(), "a start can read the stored log");
    for (const Entry& entry : chunk) {
      if (entry.kind != EntryKind::kMembership) continue;
      auto membership = DecodeMembership(entry.data.bytes());
      if (!membership) return Stop(Halt::kLogDamaged);
      history_.Append(entry.index, *std::move(membership));
    }
    next = chunk.back().index.Next();
  }
  history_.ForgetBefore(log_.Applied());
}

void Core::Tick() {
  if (halt_ || quiet_) return;
  if (!outstanding_.empty()) ++unsynced_ticks_;
  if (role_ == Role::kLeader) {
    TickLeader();
  } else {
    TickFollower();
  }
}

Refusal Core::Count(Refusal refusal) {
  if (refusal != Refusal::kNone) ++counters_.refused[static_cast<std::size_t>(refusal)];
  return refusal;
}

Refusal Core::Step(Message message) {
  Refusal refusal = Admit(message);
  if (refusal != Refusal::kNone) return Count(refusal);
  if (quiet_ && !StaysQuiet(message)) Wake();
  if (message.term > term_) {
    refusal = OnHigherTerm(message);
  } else if (message.term < term_) {
    refusal = OnLowerTerm(message);
  }
  if (refusal == Refusal::kNone) refusal = Dispatch(message);
  return Count(refusal);
}

Refusal Core::Admit(const Message& message) {
  if (halt_) return Refusal::kHalted;
  if (message.version > kProtocolVersion) return Refusal::kNewerVersion;
  if (message.group != config_.group) return Refusal::kWrongGroup;
  if (message.to != config_.self) return Refusal::kNotForUs;
  if (message.from == kNoReplica || IsSelf(message.from)) return Refusal::kUnknownSender;
  if (!IsWellFormed(message)) return Refusal::kMalformed;
  // Only a committed removal counts: an uncommitted one may be cut off again, and its target may
  // lead us meanwhile. An id above all we know of may be a member that we have yet to hear of.
  const Membership& committed = history_.At(log_.Committed());
  if (committed.WasRemoved(message.from) && !IsPlanted(Fault::kRemovedAccepted)) {
    return Refusal::kRemovedSender;
  }
  const bool current = boots_.Accept(message.from, message.boot);
  if (!current && !IsPlanted(Fault::kBootUnchecked)) return Refusal::kOlderBoot;
  return Refusal::kNone;
}

Refusal Core::OnHigherTerm(const Message& message) {
  const bool asks = message.type == MessageType::kVote || message.type == MessageType::kPreVote;
  // Whoever hears a leader helps no one to depose it (thesis 4.2.3).
  if (asks && !message.transfer && InLease() && !IsPlanted(Fault::kLeaseIgnored)) {
    return Refusal::kLeaderAlive;
  }
  // A pre-vote is about a term that does not exist yet.
  if (message.type == MessageType::kPreVote) return Refusal::kNone;
  if (message.type == MessageType::kPreVoteAnswer && !message.refused) return Refusal::kNone;
  const bool from_leader = message.type == MessageType::kAppend ||
                           message.type == MessageType::kHeartbeat ||
                           message.type == MessageType::kSnapshot;
  BecomeFollower(message.term, from_leader ? message.from : kNoReplica);
  return Refusal::kNone;
}

Refusal Core::OnLowerTerm(const Message& message) {
  if (IsPlanted(Fault::kOlderTermHeard)) return Refusal::kNone;
  switch (message.type) {
    case MessageType::kAppend:
    case MessageType::kHeartbeat:
    case MessageType::kSnapshot: {
      // A leader that our term has passed by must hear of it, or we could never be led again:
      // others ignore our votes while they hear it.
      Message answer = Make(MessageType::kAppendAnswer, message.from);
      answer.refused = true;
      outbox_.SendNow(std::move(answer));
      break;
    }
    case MessageType::kPreVote: {
      Message answer = Make(MessageType::kPreVoteAnswer, message.from);
      answer.refused = true;
      outbox_.SendNow(std::move(answer));
      break;
    }
    default:
      break;
  }
  return Refusal::kStaleTerm;
}

Refusal Core::Dispatch(const Message& message) {
  switch (message.type) {
    case MessageType::kPreVote:
    case MessageType::kVote:
      OnVoteRequest(message);
      return Refusal::kNone;
    case MessageType::kPreVoteAnswer:
    case MessageType::kVoteAnswer:
      return OnVoteAnswer(message);
    case MessageType::kAppend:
    case MessageType::kHeartbeat:
    case MessageType::kSnapshot: {
      const Refusal refusal = FollowLeader(message.from);
      return refusal == Refusal::kNone ? OnLeaderWord(message) : refusal;
    }
    case MessageType::kTimeoutNow:
      if (role_ == Role::kFollower && MayCampaign()) StartElection(true);
      return Refusal::kNone;
    case MessageType::kAppendAnswer:
    case MessageType::kHeartbeatAnswer:
      break;
  }
  if (role_ != Role::kLeader) return Refusal::kNone;
  Progress* member = tracker_.Find(message.from);
  if (member == nullptr) return Refusal::kUnknownSender;
  if (message.type == MessageType::kAppendAnswer) return OnAppendAnswer(*member, message);
  OnHeartbeatAnswer(*member, message);
  return Refusal::kNone;
}

Refusal Core::OnLeaderWord(const Message& message) {
  if (message.type == MessageType::kAppend) return OnAppend(message);
  if (message.type == MessageType::kHeartbeat) {
    OnHeartbeat(message);
  } else {
    OnSnapshot(message);
  }
  return Refusal::kNone;
}

bool Core::StaysQuiet(const Message& message) const {
  if (message.type == MessageType::kHeartbeat) return message.quiet;
  const bool late_answer =
      message.type == MessageType::kHeartbeatAnswer || message.type == MessageType::kAppendAnswer;
  return role_ == Role::kLeader && late_answer && !message.refused;
}

void Core::BecomeFollower(Term term, ReplicaId leader) {
  TERN_CHECK(term >= term_, "the term never goes back");
  if (role_ == Role::kLeader) LeaveOffice();
  if (term > term_) {
    term_ = term;
    vote_ = kNoReplica;
  }
  role_ = Role::kFollower;
  leader_ = leader;
  quiet_ = false;
  timer_.Draw();
  tally_.Clear();
}

void Core::LeaveOffice() {
  const std::vector<ReadId> aborted = reads_.Abort();
  aborted_reads_.insert(aborted_reads_.end(), aborted.begin(), aborted.end());
  tracker_.Clear();
  transfer_.reset();
  proposed_.clear();
  proposed_bytes_ = 0;
  replicate_ = false;
}

void Core::Stop(Halt halt) {
  if (role_ == Role::kLeader) LeaveOffice();
  role_ = Role::kFollower;
  leader_ = kNoReplica;
  quiet_ = false;
  halt_ = halt;
}

void Core::Wake() {
  if (!quiet_) return;
  quiet_ = false;
  idle_ticks_ = 0;
  timer_.Restart();
  quorum_elapsed_ = 0;
  if (role_ == Role::kLeader) BroadcastHeartbeat(false);
}

void Core::AllowQuiet(bool allows) {
  allows_quiet_ = allows;
  if (!allows) Wake();
}

void Core::PeerDown(ReplicaId peer) {
  if (halt_) return;
  Wake();
  if (role_ != Role::kFollower || leader_ != peer) return;
  leader_ = kNoReplica;
  timer_.Hasten();
}

Message Core::Make(MessageType type, ReplicaId to) const {
  Message message;
  message.type = type;
  message.group = config_.group;
  message.from = config_.self;
  message.to = to;
  message.boot = config_.boot;
  message.term = term_;
  return message;
}

}  // namespace tern::raft
