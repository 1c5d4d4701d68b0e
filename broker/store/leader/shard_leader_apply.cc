// What a ShardLeader does when its entries have been applied.
#include <variant>

#include "broker/store/leader/shard_leader.h"
#include "broker/store/protocol/visit.h"

namespace tern::replica {
namespace {

// Whether it can have changed the state, apart from its time.
bool MayChangeState(const Proposal& proposal, const Applied& applied) {
  if (std::holds_alternative<CompareProposal>(proposal)) return false;
  return applied.dealt_with != 0 || !std::holds_alternative<PassTimeProposal>(proposal);
}

}  // namespace

void ShardLeader::Apply(group::Tag tag, const Applied& applied, bool ends_batch) {
  if (ends_batch) message_clock_.ObserveLog();
  context_.output.wants_checkpoint |= applied.frees_disk;
  if (tag == group::Tag(0)) return;
  if (!proposals_.Knows(tag)) {
    if (ends_batch) --stale_commands_;
    return;
  }
  if (applied.has_losses()) [[unlikely]] {
    CountDrops(applied);
    owners_.OnEnded(applied);
  }
  for (const BodyId body : applied.freed) context_.bodies.freed.push_back(body);
  const Proposal& proposal = proposals_.GetNext(tag);
  if (MayChangeState(proposal, applied)) comparer_.Changed();
  const auto complete = [this, &applied](const auto& kind) {
    this->Complete(kind, applied);
    if constexpr (requires { kind.client; }) owners_.LeaveLog(*kind.client);
  };
  Visit(complete, proposal);
  proposals_.Pop();
}

void ShardLeader::Drop(group::Tag tag) {
  if (tag == group::Tag(0)) return;  // of a ShardSplitter
  if (!proposals_.Knows(tag)) --stale_commands_;
  // Otherwise leadership is lost, and StepDown() follows.
  for (; proposals_.Knows(tag); proposals_.Pop()) static_cast<void>(proposals_.GetNext(tag));
}

void ShardLeader::CountDrops(const Applied& applied) {
  using session::DropReason;
  context_.counters.Drop(DropReason::kQueueFull, applied.queue_full);
  context_.counters.Drop(DropReason::kSessionEnded, applied.session_ended);
  context_.counters.discarded_with_session.Add(applied.session_ended);
  if (applied.expired != 0) context_.counters.Drop(DropReason::kExpired, applied.expired);
  for (const Applied::Overflow& overflow : applied.overflows) {
    LedSession* const session = owners_.Find(overflow.session);
    if (session == nullptr) continue;
    const std::string_view client_id = session->client.id.view();
    context_.RecordDrop(client_id, DropReason::kExpired, {}, overflow.expired);
    if (overflow.dropped == 0) continue;
    context_.RecordDrop(client_id, DropReason::kQueueFull,
                        overflow.message ? overflow.message->view().topic : std::string_view(),
                        overflow.dropped);
    context_.limit_log.RecordDrop(session->drops, DropReason::kQueueFull, overflow.dropped,
                                  client_id, static_cast<std::uint64_t>(context_.now_ms));
  }
  for (const EndedSession& ended : applied.ended) {
    context_.RecordDrop(ended.client_id, DropReason::kSessionEnded, {}, ended.lost);
  }
}

void ShardLeader::Complete(const EnqueueProposal& proposal, const Applied& applied) {
  if (proposal.traced != nullptr) [[unlikely]]
    TraceEnqueue(proposal, applied);
  const auto touch = [this, &proposal](SessionId id) {
    LedSession* const session = owners_.Find(id);
    if (session == nullptr) return;
    if (proposal.counted) --session->enqueues_in_log;
    dispatcher_.Touch(*session);
  };
  touch(proposal.first);
  for (const SessionId id : proposal.more) touch(id);
  context_.CountArrival(proposal.waiter);
}

// There is one sequence number for each session; 0 if the message did not get into its queue.
void ShardLeader::TraceEnqueue(const EnqueueProposal& proposal, const Applied& applied) {
  using session::DropReason;
  for (std::size_t i = 0; i < applied.sequences.size(); ++i) {
    if (applied.sequences[i] == Applied::kHadBefore) continue;
    const LedSession* const session = owners_.Find(i == 0 ? proposal.first : proposal.more[i - 1]);
    const bool is_queued = applied.sequences[i] != 0;
    const DropReason reason =
        session == nullptr ? DropReason::kSessionEnded : DropReason::kQueueFull;
    context_.tracer.Tell(is_queued ? session::TraceStep::kQueued : session::TraceStep::kDropped,
                         session == nullptr ? std::string_view() : session->client.id.view(),
                         proposal.traced->message->view(),
                         {.publisher = proposal.traced->publisher,
                          .reason = is_queued ? std::string_view() : session::ToString(reason)});
  }
}

void ShardLeader::Complete(const AppendProposal& proposal, const Applied& /*applied*/) {
  if (proposal.ticket.number == 0) return context_.CountArrival(proposal.waiter);
  context_.output.events.emplace_back(proposal.ticket.connection,
                                      event::Appended{proposal.ticket.number});
}

void ShardLeader::Complete(const AcknowledgeProposal& proposal, const Applied& /*applied*/) {
  for (const AcknowledgeProposal::Item& item : proposal.items) {
    dispatcher_.OnApplied(item);
    owners_.LeaveLog(*item.client);
  }
}

void ShardLeader::Complete(const TakeQos2Proposal& proposal, const Applied& applied) {
  if (applied.outcome == Applied::Outcome::kStale) return;
  outbox_.AnswerWhenSent(applied.outbox_number, proposal.ticket, proposal.origin);
}

void ShardLeader::Complete(const ReleaseQos2Proposal& proposal, const Applied& applied) {
  if (applied.outcome == Applied::Outcome::kStale) return;
  event::Qos2Released* run = nullptr;
  std::uint16_t packet_id = proposal.packet_id;
  for (const mqtt::Reason code : applied.codes) {
    if (run == nullptr || run->reason != code) {
      run = &context_.events.Append<event::Qos2Released>(proposal.connection);
      *run = {packet_id, code, 0};
    }
    ++run->count;
    ++packet_id;
  }
}

void ShardLeader::Complete(const RetainProposal& proposal, const Applied& applied) {
  retained_writer_.OnApplied(proposal, applied);
  context_.CountArrival(proposal.waiter);
}

void ShardLeader::Complete(const LoseProposal& proposal, const Applied& applied) {
  for (const SessionId id : applied.lost) {
    const LedSession* const session = owners_.Find(id);
    if (session == nullptr) continue;
    context_.RecordDisconnect(session->client.id.view(), session::DisconnectReason::kNodeLost);
  }
  if (applied.dealt_with == kItemsPerEntryMax) owners_.LoseIncarnation(proposal.incarnation);
}

}  // namespace tern::replica
