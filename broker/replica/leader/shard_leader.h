// The leader of one shard: takes requests for its clients, proposes entries, and deals out what
// applying them has brought.
//
//   request -> part -> Proposals ==log==> ShardMachine -> OnApplied -> the part that proposed it
//
// A part for each subject: who is connected (Claims), what they subscribe (Subscribing), what they
// are sent (Feeder), what the shard publishes itself (OutboxSender), which messages are in memory
// (Paging). Time is the shard's own: it
// goes on from where it stood when this node began to lead, by the loop's clock, and stands still
// while nobody leads. Messages expire by another time, which does not (MessageClock).
// Home: the worker.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/replica/leader/body_writer.h"
#include "broker/replica/leader/claims.h"
#include "broker/replica/leader/comparing.h"
#include "broker/replica/leader/feeder.h"
#include "broker/replica/leader/message_clock.h"
#include "broker/replica/leader/outbox_sender.h"
#include "broker/replica/leader/paging.h"
#include "broker/replica/leader/proposals.h"
#include "broker/replica/leader/retained_clock.h"
#include "broker/replica/leader/subscribing.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/replica/shard/shard.h"

namespace tern::replica {

// What concerns more than one shard, or nobody's in particular.
class WorkerTarget {
 public:
  // This node has begun or ceased to lead the group of a shard, or nothing of its last time in
  // office is on its way any more.
  virtual void ElectionChanged() = 0;
  virtual void OnReadConfirmed(raft::ReadId read) = 0;
  virtual void RetainApplied(const RetainProposal& proposal, const Applied& applied,
                             const ShardLeader& shard) = 0;

 protected:
  ~WorkerTarget() = default;
};

class ShardLeader {
 public:
  ShardLeader(WorkerParts& worker, WorkerTarget& target, OutboxTarget& outbox, std::uint32_t shard);
  ShardLeader(const ShardLeader&) = delete;
  ShardLeader& operator=(const ShardLeader&) = delete;

  [[nodiscard]] std::uint32_t number() const { return number_; }
  // This node leads the shard's group, and nothing that it proposed in an earlier office will come
  // back.
  [[nodiscard]] bool elected() const { return elected_ && returning_ == 0; }
  [[nodiscard]] bool has_returning_entries() const { return returning_ != 0; }
  // Requests are taken while it leads.
  [[nodiscard]] bool leads() const { return leads_; }
  [[nodiscard]] const Shard& shard() const { return *shard_; }

  // The machine that this shard is; before anything else, and again while this node does not lead,
  // when another state has taken its place.
  void Read(Shard& shard);
  void LeadershipGained(raft::Term term);
  void LeadershipLost();
  // The offices of all shards begin and end together (StoreLeader). While it is elected: Restore()
  // until that is true, then TakeOffice(). LeaveOffice(), also where that did not come about; then
  // Abandon() until that is true.
  [[nodiscard]] bool Restore(Slice& slice);
  void TakeOffice();
  void LeaveOffice();
  [[nodiscard]] bool Abandon(Slice& slice) { return claims_.Abandon(slice); }
  // The connections of an incarnation of a node are over.
  void Lose(Incarnation incarnation);
  void OnApplied(group::Tag tag, const Applied& applied, bool ends_batch);
  void OnDropped(group::Tag tag);
  void OnReadConfirmed(raft::ReadId read) { target_.OnReadConfirmed(read); }
  // A payload of this size that a client or a peer has just sent to this node; null if none.
  [[nodiscard]] SharedBytes FindOwnPayload(std::size_t size) const {
    return worker_.observer->FindPayload(size);
  }
  // An entry of whatever leader had the replicas look at a slice of their states.
  void OnCompared(raft::LogIndex index, const Applied& applied) {
    worker_.observer->OnCompared(number_, index, applied);
  }

  // Time has gone on (WorkerParts::now_ms): what is due happens.
  void Advance();
  // Loop time at which there is something to do though nobody asks.
  // INT64_MAX if there is none.
  [[nodiscard]] std::int64_t NextDeadline();
  // Two steps of the end of a turn, of all shards together: what the outbox holds becomes entries
  // of any shard; then everything is sent and proposed.
  // Inline, because a single node calls both for every shard in every turn.
  void FlushOutbox() {
    if (leads_ && !outbox_.is_idle()) outbox_.Flush();
  }
  void Flush() {
    if (!leads_) return;
    if (!claims_.is_idle() || !shard_->outbox().items().empty()) claims_.Flush();
    if (!body_writer_.is_idle()) body_writer_.Release();
    if (!feeder_.is_idle()) feeder_.Flush();
    if (!body_writer_.is_idle()) body_writer_.Flush();
    if (!proposals_.is_idle()) proposals_.Flush();
  }
  // Has the replicas look at the next slice of their states with the next Flush(). False: there is
  // nothing to look at now.
  bool Compare() { return leads_ && comparing_.Propose(); }
  // See Shard::LetGo(); also where it does not lead.
  void LetGo(std::uint64_t bytes_max) { paging_.LetGo(bytes_max); }

  [[nodiscard]] Claims& claims() { return claims_; }
  [[nodiscard]] Subscribing& subscribing() { return subscribing_; }
  [[nodiscard]] Feeder& feeder() { return feeder_; }
  [[nodiscard]] Proposals& proposals() { return proposals_; }
  [[nodiscard]] BodyWriter& body_writer() { return body_writer_; }
  [[nodiscard]] MessageClock& message_clock() { return message_clock_; }
  [[nodiscard]] RetainedClock& retained_clock() { return retained_clock_; }

  void TakeQos2(const LedSession& session, const session::Origin& origin, std::uint16_t packet_id,
                const mqtt::MessageView& message, const SharedBytes& shared_payload,
                session::Ticket ticket);
  void ReleaseQos2(const LedSession& session, std::uint16_t packet_id);
  // From shard time to loop time; INT64_MAX: never. Where another node leads the shard, about.
  [[nodiscard]] std::int64_t LoopTime(std::uint64_t shard_ms) const;
  // The same from message time, which is that of queued and retained messages.
  [[nodiscard]] std::int64_t MessageLoopTime(std::uint64_t message_ms) const;

 private:
  [[nodiscard]] std::uint64_t ShardTime() const;
  [[nodiscard]] std::uint64_t NextDeadlineMs() const;
  void MaybeProposeLimits();
  void PassTime();
  void TellQueued(const EnqueueProposal& proposal, const Applied& applied);

  // An entry of an earlier office is applied, or will not be.
  void Returned();

  void OnFetched(const PageWanted& page);

  void Answer(const OtherProposal&, const Applied&) {}
  void Answer(const EnqueueProposal& proposal, const Applied& applied);
  void Answer(const AcknowledgeProposal& proposal, const Applied& applied);
  void Answer(const OpenProposal& proposal, const Applied& applied);
  void Answer(const CloseProposal& proposal, const Applied& applied);
  void Answer(const SubscribeProposal& proposal, const Applied& applied);
  void Answer(const UnsubscribeProposal& proposal, const Applied& applied);
  void Answer(const TakeQos2Proposal& proposal, const Applied& applied);
  void Answer(const ReleaseQos2Proposal& proposal, const Applied& applied);
  void Answer(const RetainProposal& proposal, const Applied& applied);
  void Answer(const ReplayProposal& proposal, const Applied& applied);
  void Answer(const PassTimeProposal& proposal, const Applied& applied);
  void Answer(const LoseProposal& proposal, const Applied& applied);
  void Answer(const CompareProposal&, const Applied&) { comparing_.OnApplied(); }
  void Answer(const PickProposal& proposal, const Applied& applied);
  void Answer(const BarrierProposal& proposal, const Applied&) { proposal.on_applied(); }

  WorkerParts& worker_;
  WorkerTarget& target_;
  const std::uint32_t number_;
  const Shard* shard_ = nullptr;
  Proposals proposals_;
  BodyWriter body_writer_;
  Paging paging_;
  Feeder feeder_;
  Claims claims_;
  Subscribing subscribing_;
  OutboxSender outbox_;
  Comparing comparing_;
  MessageClock message_clock_;
  RetainedClock retained_clock_{number_};
  bool elected_ = false;
  std::size_t returning_ = 0;  // entries of an earlier office that are not applied yet
  bool leads_ = false;
  // From the first Restore() on: shard time runs, and the last retained topic that readers have.
  bool time_runs_ = false;
  std::string restored_;
  bool passing_time_ = false;   // an entry of that is in the log
  std::int64_t offset_ms_ = 0;  // shard time less loop time
};

// The shards of one set, in the order of their numbers.
using ShardLeaders = std::vector<std::unique_ptr<ShardLeader>>;

}  // namespace tern::replica
