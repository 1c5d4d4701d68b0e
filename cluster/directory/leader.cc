#include "cluster/directory/leader.h"

#include <algorithm>

namespace tern::directory {
namespace {

// Of one node, that wait for a majority. A confirmation that takes so long does not come.
constexpr std::ptrdiff_t kQuestionsMax = 8;
// A node that has been down for less is expected back.
constexpr std::uint64_t kRestartMs = 10'000;
// A joining node has this long to get into the serving set. SUBACKs may wait for it meanwhile (G3).
constexpr std::uint64_t kJoinGraceMs = 4000;
// Lease renewals make a quorum confirm the leader more often than this.
constexpr std::uint64_t kConfirmationGapMs = 500;

}  // namespace

Leader::Leader(const Options& options, const Directory& directory, NodeId self, Duties& duties,
               std::uint64_t now_ms)
    : options_(options),
      directory_(directory),
      self_(self),
      duties_(duties),
      grantor_(options.lease, directory.nodes(), now_ms),
      stalled_from_ms_(now_ms + kConfirmationGapMs) {
  // The election has used up part of their grace, and of the deadline of G14.
  for (const auto& [id, node] : directory.nodes().all()) {
    if (node.life == Node::Life::kJoining)
      Of(id, node.incarnation).grace_end_ms = now_ms + kJoinGraceMs / 2;
  }
}

Leader::Known& Leader::Of(NodeId node, Incarnation incarnation) {
  Known& known = known_[node];
  // A new incarnation may have applied less than the one before it.
  if (known.incarnation != incarnation) {
    known = {};
    known.incarnation = incarnation;
  }
  return known;
}

void Leader::OnQuestion(const LeaseQuestion& question, std::uint64_t now_ms) {
  LeaseRefusal refusal = grantor_.Admit(question.node, question.incarnation, question.applied,
                                        directory_.nodes(), now_ms);
  if (refusal != LeaseRefusal::kNotAlive) {
    Known& known = Of(question.node, question.incarnation);
    known.applied = std::max(known.applied, question.applied);
    links_.Report(question.node, question.unreachable, now_ms);
    CountApplied();
    // This refusal is not final, so a link that returns before the lease ends costs nothing.
    if (!known.grace_end_ms) known.grace_end_ms = now_ms + kJoinGraceMs;
    const bool is_up = directory_.nodes().Find(question.node)->life == Node::Life::kUp;
    if (IsExcluded(question.node) && (is_up || now_ms >= *known.grace_end_ms))
      refusal = LeaseRefusal::kNotLinked;
  }
  if (refusal != LeaseRefusal::kNone) {
    return duties_.Answer(question.node, {question.number, refusal, committed_, all_applied_});
  }
  const auto asked_before = [&](const Waiting& w) { return w.node == question.node; };
  if (std::ranges::count_if(waiting_, asked_before) >= kQuestionsMax) {
    waiting_.erase(std::ranges::find_if(waiting_, asked_before));
  }
  waiting_.push_back({question.node, question.incarnation, question.number, 0});
}

bool Leader::DefersRegistration(const Registration& registration) const {
  const Node* const node = directory_.nodes().FindDisk(registration.disk);
  // A new process may have a new address, which its peers need to judge their links.
  return node != nullptr && node->boot == registration.boot && IsExcluded(node->id);
}

void Leader::OnFarewell(NodeId node, Incarnation incarnation) {
  if (!directory_.nodes().IsAlive(node, incarnation)) return;
  grantor_.Condemn(node, incarnation, LeaseRefusal::kCondemned);
  duties_.Propose(DownEntry{node, incarnation, DownEntry::Why::kFarewell});
}

void Leader::Confirmed(std::uint64_t round, raft::LogIndex committed, std::uint64_t now_ms) {
  ExcuseStall(now_ms);
  stalled_from_ms_ = now_ms + kConfirmationGapMs;
  committed_ = std::max(committed_, committed);
  std::vector<Waiting> confirmed;
  std::erase_if(waiting_, [&](const Waiting& waiting) {
    if (waiting.round == 0 || waiting.round > round) return false;
    confirmed.push_back(waiting);
    return true;
  });
  for (const Waiting& waiting : confirmed) {
    const bool granted = grantor_.Granted(waiting.node, waiting.incarnation, now_ms);
    const LeaseRefusal refusal = granted ? LeaseRefusal::kNone : LeaseRefusal::kCondemned;
    Known& known = Of(waiting.node, waiting.incarnation);
    if (granted && !known.must_apply) known.must_apply = committed_;
    duties_.Answer(waiting.node, {waiting.number, refusal, committed_, all_applied_});
  }
}

void Leader::OnApplied(raft::LogIndex applied, raft::LogIndex committed, std::uint64_t now_ms) {
  applied_ = std::max(applied_, applied);
  committed_ = std::max(committed_, committed);
  grantor_.Committed(committed_, now_ms);
  CountApplied();
}

// The leader's own applied index is one of them, so that a node which it has not applied as up yet
// cannot be left out of a number that was sent round.
void Leader::CountApplied() {
  raft::LogIndex lowest = applied_;
  for (const NodeId node : directory_.nodes().Up()) {
    if (node != self_) lowest = std::min(lowest, known_[node].applied);
  }
  all_applied_ = std::max(all_applied_, lowest);
}

// A leader that is paused or cut off from its quorum can renew no lease, so that time counts
// against no node. It would otherwise propose all nodes as down, and commit that when the quorum
// returns.
void Leader::ExcuseStall(std::uint64_t now_ms) {
  if (now_ms <= stalled_from_ms_) return;
  grantor_.ExcuseStall(now_ms - std::exchange(stalled_from_ms_, now_ms), now_ms);
}

void Leader::Tick(std::uint64_t now_ms) {
  ExcuseStall(now_ms);
  DeclareDown(now_ms);
  if (!serving_set_) LetGo(now_ms);
  BringUp(now_ms);
  MoveShards();
  const bool asked = std::ranges::any_of(waiting_, [](const Waiting& w) { return w.round == 0; });
  // A stall must end although no node asks for a lease.
  if (!asked && now_ms < stalled_from_ms_) return;
  ++last_round_;
  for (Waiting& waiting : waiting_) {
    if (waiting.round == 0) waiting.round = last_round_;
  }
  duties_.Confirm(last_round_);
}

void Leader::DeclareDown(std::uint64_t now_ms) {
  for (const auto& [node, incarnation] : grantor_.TakeExpired(directory_.nodes(), now_ms)) {
    const DownEntry down{node, incarnation, DownEntry::Why::kLease};
    if (!duties_.Propose(down)) grantor_.NotProposed(node, incarnation);
  }
  std::erase_if(known_, [&](const auto& entry) {
    return !directory_.nodes().IsAlive(entry.first, entry.second.incarnation);
  });
}

void Leader::LetGo(std::uint64_t now_ms) {
  const auto victim = links_.Victim(directory_.nodes(), self_, now_ms);
  if (!victim) return;
  grantor_.Condemn(*victim, directory_.nodes().Find(*victim)->incarnation,
                   LeaseRefusal::kNotLinked);
  links_.LetGo(*victim, now_ms);
}

void Leader::BringUp(std::uint64_t now_ms) {
  for (auto& [id, known] : known_) {
    const bool joining = directory_.nodes().Find(id)->life == Node::Life::kJoining;
    if (!joining || (known.up_at && applied_ < *known.up_at)) continue;
    const bool is_linked = serving_set_ ? serving_set_->test(PlaceOf(id))
                                        : links_.MayJoin(directory_.nodes(), id, now_ms);
    const bool ready = known.must_apply && known.applied >= *known.must_apply && is_linked &&
                       AreLinksConfirmed(id);
    if (ready) known.up_at = duties_.Propose(UpEntry{id, known.incarnation});
  }
}

// A report omits the nodes that its sender has not seen register, so only a later one proves that
// two nodes have each other's routes (G3). Nodes that are about to be up count as well.
bool Leader::AreLinksConfirmed(NodeId joiner) const {
  const auto has_seen = [](const Known& reporter, const Known& peer) {
    return peer.must_apply && reporter.applied >= *peer.must_apply;
  };
  const Known& joining = known_.at(joiner);
  return std::ranges::all_of(directory_.nodes().all(), [&](const auto& entry) {
    const auto& [id, node] = entry;
    const Known other = known_.contains(id) ? known_.at(id) : Known();
    if (id == joiner || (!other.up_at && node.life != Node::Life::kUp)) return true;
    return has_seen(joining, other) && has_seen(other, joining) && !links_.Broken(joiner, id);
  });
}

// One step after the other, each decided by the picture that the one before it has made.
void Leader::MoveShards() {
  if (moving_ && applied_ < *moving_) return;
  moving_.reset();
  const Placement& placement = directory_.placement();
  std::vector<Candidate> candidates;
  for (const auto& [id, node] : directory_.nodes().all()) {
    if (node.Gone()) continue;
    const bool leaving = node.duty == Node::Duty::kLeaving;
    if (leaving && !node.Alive() && placement.SeatsOn(id) == 0) {
      moving_ = duties_.Propose(LeaveEntry{id});
      return;
    }
    candidates.push_back(MakeCandidate(node));
  }
  ProposeMoves(candidates);
  if (!moving_) ContinueDoubling();
}

// A parent with a node that is gone is repaired first, because a split freezes its placement.
void Leader::ContinueDoubling() {
  const Placement& placement = directory_.placement();
  const std::uint32_t child = placement.CountServingShards();
  if (child == placement.GetTargetShards()) return;
  const ShardPlace& parent = placement.shards()[GetParent(placement.bootstrap_shards(), child)];
  const auto is_gone = [this](const Seat& seat) {
    return directory_.nodes().Find(seat.node)->Gone();
  };
  if (std::ranges::none_of(parent.seats, is_gone))
    OnSplitStep({ShardNumber(static_cast<std::uint16_t>(child))});
}

void Leader::OnSplitStep(const SplitStep& step) {
  if (directory_.placement().Allows(step)) moving_ = duties_.Propose(step);
}

Candidate Leader::MakeCandidate(const Node& node) const {
  Candidate candidate{node.id, node.life == Node::Life::kUp, node.duty == Node::Duty::kLeaving};
  candidate.arbiter = node.profile.arbiter;
  candidate.zone = node.profile.zone;
  if (candidate.up) return candidate;
  const std::uint64_t downtime_ms = duties_.GetDowntimeMs(node.id);
  candidate.overdue = options_.replace_after_ms != 0 && downtime_ms >= options_.replace_after_ms;
  candidate.restarting = !candidate.overdue && downtime_ms < kRestartMs;
  return candidate;
}

void Leader::ProposeMoves(std::span<const Candidate> candidates) {
  for (const PlannedChange& planned : rebalancer_.Plan(candidates, applied_)) {
    const SectionChange& change = planned.change;
    // The replicas of the first shard are the directory's voters.
    if (!change.keeps && change.node == self_ && change.section.number == 0) {
      duties_.StepAside();
      continue;
    }
    const std::optional<raft::LogIndex> index = duties_.Propose(SectionEntry{change});
    if (!index) return;
    moving_ = index;
    rebalancer_.LogProposed(planned);
  }
}

void Leader::OnSeated(const PlaceChange& change) {
  const ShardPlace* const place = directory_.placement().Find(change.shard);
  const Seat* const seat = place == nullptr ? nullptr : place->Find(change.replica);
  if (seat == nullptr) return;
  const bool is_news = change.kind == PlaceChange::Kind::kPromote    ? !seat->voter
                       : change.kind == PlaceChange::Kind::kWithdraw ? seat->leaving
                                                                     : false;
  if (is_news) duties_.Propose(PlaceEntry{change});
}

}  // namespace tern::directory
