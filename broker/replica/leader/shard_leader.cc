#include "broker/replica/leader/shard_leader.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace tern::replica {

namespace {

using session::DropReason;

// Of what was proposed: whether it can have changed the state, time apart.
bool MayChange(const Proposal& proposal, const Applied& applied) {
  if (std::holds_alternative<CompareProposal>(proposal)) return false;
  return applied.dealt_with != 0 || !std::holds_alternative<PassTimeProposal>(proposal);
}

// Wills, sessions, retained messages that one entry deals with at most: it is applied in one go.
constexpr std::uint32_t kAtOnce = 1000;
// Nobody sees a retained message whose time is over; it may take its room a little longer, so that
// many are dealt with at once.
constexpr std::uint64_t kRetainedSlackMs = 10'000;
// While a session, will or retained message has a deadline, an idle shard logs its time, or a
// restart would lose all of it. A distant deadline needs that less often, which spares the disk.
std::uint64_t GetTimeEntryIntervalMs(const Shard& shard, std::uint64_t deadline_ms) {
  constexpr std::uint64_t kMinuteMs = 60'000;
  // The expiry of queued messages is not among the deadlines. It loses no time in a restart if the
  // log has the wall clock.
  const bool has_wall_clock = shard.clock() && shard.clock()->wall_ms != 0;
  if (shard.totals().expiring != 0 && !has_wall_clock) return kMinuteMs;
  if (deadline_ms <= shard.now_ms()) return kMinuteMs;
  return std::clamp((deadline_ms - shard.now_ms()) / 100, kMinuteMs, 60 * kMinuteMs);
}

}  // namespace

ShardLeader::ShardLeader(WorkerParts& worker, WorkerTarget& target, OutboxTarget& outbox,
                         std::uint32_t shard)
    : worker_(worker),
      target_(target),
      number_(shard),
      proposals_(worker.host, worker.batch_bytes, shard),
      body_writer_(worker, proposals_),
      paging_(worker, shard, [this](const PageWanted& page) { OnFetched(page); }),
      feeder_(worker, proposals_, body_writer_, paging_, shard),
      claims_(worker, proposals_, feeder_, *this),
      subscribing_(worker, proposals_, feeder_),
      outbox_(worker, proposals_, paging_, outbox, shard),
      comparing_(proposals_),
      message_clock_(worker, proposals_, shard) {}

void ShardLeader::Read(Shard& shard) {
  shard_ = &shard;
  body_writer_.SetShard(shard);
  paging_.Read(shard);
  feeder_.Read(shard);
  claims_.Read(shard);
  subscribing_.Read(shard);
  outbox_.Read(shard);
  comparing_.Read(shard);
  message_clock_.SetShard(shard);
}

void ShardLeader::LeadershipGained(raft::Term term) {
  // No two leaders choose the same body IDs: a forced recovery may keep entries of both.
  if (number_ == worker_.section) {
    worker_.last_body_id = std::max(worker_.last_body_id, BodyId{term.raw()} << 32U);
  }
  retained_clock_.SetTerm(term.raw());
  elected_ = true;
  target_.ElectionChanged();
}

void ShardLeader::LeadershipLost() {
  elected_ = false;
  target_.ElectionChanged();
}

bool ShardLeader::Restore(Slice& slice) {
  if (!std::exchange(time_runs_, true)) {
    // A new shard begins with the loop's time; any other goes on where it stood.
    const auto stood_at_ms = static_cast<std::int64_t>(shard_->now_ms());
    offset_ms_ = stood_at_ms == 0 ? 0 : stood_at_ms - worker_.now_ms;
    message_clock_.CountDowntime();
  }
  if (!claims_.Restore(slice) || !subscribing_.RestoreFloors(claims_, slice)) return false;
  const auto& values = shard_->retained().values();
  auto next = values.upper_bound(restored_);
  for (; next != values.end() && !slice.spent(); ++next) {
    const auto& [topic, value] = *next;
    worker_.retained.Put(topic, value.message, MessageLoopTime(value.expires_at_ms));
    restored_ = topic;
    slice.Spend(1);
  }
  return next == values.end();
}

void ShardLeader::TakeOffice() {
  leads_ = true;
  passing_time_ = false;
  comparing_.Begin();
  MaybeProposeLimits();
  Advance();
  body_writer_.BecomeLeader();
  worker_.earlier_picks.Add(*shard_);
  outbox_.Restore();
  // The previous leader's last write may be recent.
  if (shard_->retained_sequence().last() != 0) retained_clock_.NoteWrite(worker_.now_ms);
  // Nobody is connected by a connection of a life of a node that is over.
  for (const Incarnation incarnation : shard_->Lives()) {
    if (!worker_.lives.IsAlive(incarnation)) Lose(incarnation);
  }
}

void ShardLeader::MaybeProposeLimits() {
  const SessionLimits configured = GetSessionLimits(worker_.settings);
  if (shard_->logged_limits() == configured) return;
  proposals_.SetTime(ShardTime());
  proposals_.Add(LimitsEntry{configured}, OtherProposal{});
}

void ShardLeader::LeaveOffice() {
  leads_ = time_runs_ = false;
  restored_.clear();
  returning_ += proposals_.Clear();
  body_writer_.StepDown();
  subscribing_.StepDown();
  feeder_.Abandon();
  outbox_.Abandon();
  paging_.Abandon();
}

// ---- Time -------------------------------------------------------------------------------------

std::uint64_t ShardLeader::ShardTime() const {
  return static_cast<std::uint64_t>(worker_.now_ms + offset_ms_);
}

std::int64_t ShardLeader::LoopTime(std::uint64_t shard_ms) const {
  if (shard_ms >= static_cast<std::uint64_t>(INT64_MAX)) return INT64_MAX;
  const std::int64_t offset_ms =
      time_runs_ ? offset_ms_ : static_cast<std::int64_t>(shard_->now_ms()) - worker_.now_ms;
  return static_cast<std::int64_t>(shard_ms) - offset_ms;
}

std::int64_t ShardLeader::MessageLoopTime(std::uint64_t message_ms) const {
  const std::int64_t loop_ms = LoopTime(message_ms);
  if (loop_ms == INT64_MAX) return loop_ms;
  return loop_ms - static_cast<std::int64_t>(time_runs_ ? message_clock_.downtime_ms()
                                                        : shard_->downtime_ms());
}

void ShardLeader::Advance() {
  if (!leads_) return;
  proposals_.SetTime(ShardTime());
  message_clock_.Update(ShardTime());
  feeder_.SetTime(ShardTime() + message_clock_.downtime_ms());
  outbox_.SetMessageTime(ShardTime() + message_clock_.downtime_ms());
  PassTime();
}

// Shard time at which there is something to do.
std::uint64_t ShardLeader::NextDeadlineMs() const {
  const std::uint64_t retained_ms = shard_->retained().NextDeadlineMs();
  const std::uint64_t sessions_ms = shard_->sessions().NextDeadlineMs();
  if (retained_ms == kNeverMs) return sessions_ms;
  const std::uint64_t due_ms = retained_ms + kRetainedSlackMs;
  return std::min(sessions_ms, due_ms - std::min(due_ms, message_clock_.downtime_ms()));
}

void ShardLeader::PassTime() {
  const std::uint64_t due_ms = NextDeadlineMs();
  if (passing_time_ || due_ms == kNeverMs) return;
  const bool due = due_ms <= ShardTime();
  if (!due && ShardTime() - shard_->now_ms() < GetTimeEntryIntervalMs(*shard_, due_ms)) return;
  passing_time_ = true;
  proposals_.Add(PassTimeEntry{kAtOnce}, PassTimeProposal{},
                 due ? Proposals::Urgency::kNow : Proposals::Urgency::kLazy);
}

std::int64_t ShardLeader::NextDeadline() {
  std::int64_t next = feeder_.live_hold().NextDeadline().value_or(INT64_MAX);
  if (!body_writer_.is_idle())
    next = std::min(next, body_writer_.NextDeadline().value_or(INT64_MAX));
  if (!leads_) return next;
  next = std::min(next, message_clock_.GetNextDeadline());
  if (passing_time_) return next;
  const std::uint64_t next_ms = NextDeadlineMs();
  if (next_ms == kNeverMs) return next;
  return std::min(next, LoopTime(std::min(
                            next_ms, shard_->now_ms() + GetTimeEntryIntervalMs(*shard_, next_ms))));
}

void ShardLeader::Answer(const PassTimeProposal&, const Applied& applied) {
  passing_time_ = false;
  worker_.store_counters.sessions_expired.Add(applied.ended.size());
  PassTime();
}

void ShardLeader::Lose(Incarnation incarnation) {
  body_writer_.CancelHeld(SourceOf(incarnation));
  proposals_.Add(LoseConnectionsEntry{incarnation, kAtOnce, claims_.GetWallTimeMs()},
                 LoseProposal{incarnation});
}

void ShardLeader::Answer(const LoseProposal& proposal, const Applied& applied) {
  if (applied.dealt_with == kAtOnce) Lose(proposal.incarnation);
}

// ---- Requests ---------------------------------------------------------------------------------

void ShardLeader::TakeQos2(const LedSession& session, const session::Origin& origin,
                           std::uint16_t packet_id, const mqtt::MessageView& message,
                           const SharedBytes& shared_payload, session::Ticket ticket) {
  TakeQos2Entry entry{session.id, packet_id, message};
  if (body_writer_.IsLarge(message.payload.size())) {
    entry.body = body_writer_.Add(SharePayload(message, shared_payload));
    entry.message.payload = {};
  }
  const OrderKey key(OrderBy::kQos2Session, session.id.raw());
  body_writer_.Propose(entry, entry.body, {&key, 1}, TakeQos2Proposal{ticket, origin});
}

void ShardLeader::ReleaseQos2(const LedSession& session, std::uint16_t packet_id) {
  // It must not overtake a repeat of its message, which would then count as a new one (G2).
  const OrderKey key(OrderBy::kQos2Session, session.id.raw());
  body_writer_.Propose(ReleaseQos2Entry{session.id, packet_id}, 0, {&key, 1},
                       ReleaseQos2Proposal{session.client.owner, packet_id});
}

void ShardLeader::OnFetched(const PageWanted& page) {
  if (LedSession* session = claims_.Find(page.session)) feeder_.OnFetched(*session, page);
  outbox_.OnFetched(page.session);
}

// ---- What came of it --------------------------------------------------------------------------

void ShardLeader::OnApplied(group::Tag tag, const Applied& applied, bool ends_batch) {
  if (ends_batch) {
    worker_.MarkActive();
    message_clock_.ObserveLog();
  }
  if (tag == group::Tag(0)) return;
  if (!proposals_.Knows(tag)) {
    if (ends_batch) Returned();
    return;
  }
  worker_.counters.Drop(DropReason::kQueueFull, applied.queue_full);
  worker_.counters.Drop(DropReason::kSessionEnded, applied.session_ended);
  if (applied.expired != 0) worker_.counters.Drop(DropReason::kExpired, applied.expired);
  for (const Applied::Overflow& overflow : applied.overflows) {
    LedSession* session = claims_.Find(overflow.session);
    if (session == nullptr) continue;
    worker_.limit_log.RecordDrop(session->drops, DropReason::kQueueFull, overflow.dropped,
                                 session->client.id.view(),
                                 static_cast<std::uint64_t>(worker_.now_ms));
  }
  claims_.OnEnded(applied);
  std::vector<BodyId>& freed = worker_.bodies.freed;
  freed.insert(freed.end(), applied.freed.begin(), applied.freed.end());
  const Proposal proposal = proposals_.Take(tag);
  if (MayChange(proposal, applied)) comparing_.Changed();
  std::visit([this, &applied](const auto& of_kind) { Answer(of_kind, applied); }, proposal);
}

void ShardLeader::OnDropped(group::Tag tag) {
  if (!proposals_.Knows(tag)) return Returned();
  // Leadership is lost, and the office is about to end.
  while (proposals_.Knows(tag)) static_cast<void>(proposals_.Take(tag));
}

void ShardLeader::Returned() {
  if (--returning_ == 0) target_.ElectionChanged();
}

void ShardLeader::Answer(const EnqueueProposal& proposal, const Applied& applied) {
  if (proposal.traced != nullptr) [[unlikely]]
    TellQueued(proposal, applied);
  const auto touch = [this, &proposal](SessionId id) {
    LedSession* session = claims_.Find(id);
    if (session == nullptr) return;
    if (proposal.counted) --session->enqueues_in_log;
    feeder_.Touch(*session);
  };
  touch(proposal.first);
  for (const SessionId id : proposal.more) touch(id);
  worker_.CountArrival(proposal.waiter);
}

// One sequence number for each session; 0: the message did not get into its queue.
void ShardLeader::TellQueued(const EnqueueProposal& proposal, const Applied& applied) {
  for (std::size_t i = 0; i < applied.sequences.size(); ++i) {
    if (applied.sequences[i] == Applied::kHadBefore) continue;
    const LedSession* session = claims_.Find(i == 0 ? proposal.first : proposal.more[i - 1]);
    const bool queued = applied.sequences[i] != 0;
    const DropReason reason =
        session == nullptr ? DropReason::kSessionEnded : DropReason::kQueueFull;
    worker_.tracer.Tell(queued ? session::TraceStep::kQueued : session::TraceStep::kDropped,
                        session == nullptr ? std::string_view() : session->client.id.view(),
                        proposal.traced->message->view(),
                        {.publisher = proposal.traced->publisher,
                         .reason = queued ? std::string_view() : session::ToString(reason)});
  }
}

void ShardLeader::Answer(const AcknowledgeProposal& proposal, const Applied& applied) {
  (void)applied;
  for (const AcknowledgeProposal::Item& item : proposal.items) {
    feeder_.OnApplied(item);
    claims_.LeaveLog(*item.client);
  }
}

void ShardLeader::Answer(const OpenProposal& proposal, const Applied& applied) {
  claims_.OnApplied(proposal, applied);
  claims_.LeaveLog(*proposal.client);
}

void ShardLeader::Answer(const CloseProposal& proposal, const Applied& applied) {
  (void)applied;
  claims_.OnApplied(proposal);
  claims_.LeaveLog(*proposal.client);
}

void ShardLeader::Answer(const SubscribeProposal& proposal, const Applied& applied) {
  subscribing_.OnApplied(proposal, applied);
  claims_.LeaveLog(*proposal.client);
}

void ShardLeader::Answer(const UnsubscribeProposal& proposal, const Applied& applied) {
  subscribing_.OnApplied(proposal, applied);
  claims_.LeaveLog(*proposal.client);
}

void ShardLeader::Answer(const TakeQos2Proposal& proposal, const Applied& applied) {
  if (applied.outcome == Applied::Outcome::kStale) return;
  outbox_.AnswerWhenSent(applied.outbox_number, proposal.ticket, proposal.origin);
}

void ShardLeader::Answer(const ReleaseQos2Proposal& proposal, const Applied& applied) {
  if (applied.outcome == Applied::Outcome::kStale) return;
  worker_.events.OnQos2Released(proposal.connection, proposal.packet_id, applied.codes.front());
}

void ShardLeader::Answer(const RetainProposal& proposal, const Applied& applied) {
  target_.RetainApplied(proposal, applied, *this);
  worker_.CountArrival(proposal.waiter);
}

void ShardLeader::Answer(const PickProposal& proposal, const Applied& applied) {
  (void)applied;
  outbox_.OnPicked(proposal.number);
}

void ShardLeader::Answer(const ReplayProposal& proposal, const Applied& applied) {
  (void)applied;
  feeder_.OnApplied(proposal);
  claims_.LeaveLog(*proposal.client);
}

}  // namespace tern::replica
