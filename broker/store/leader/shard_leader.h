// The leader of one shard. Like the Raft core it takes inputs and returns values, and calls neither
// the log, the disk, the network nor another shard.
//
//   Step(request) -> a handler -> Propose() ==Raft==> Apply() -> that handler -> TakeOutput()
//
// Every node has one for each shard. While it follows, it only keeps the replica's memory bounded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/store/leader/expiry_sweeper.h"
#include "broker/store/leader/outbox_publisher.h"
#include "broker/store/leader/replica_comparer.h"
#include "broker/store/leader/retained_reader.h"
#include "broker/store/leader/session_gate.h"
#include "broker/store/leader/shard_clock.h"
#include "broker/store/leader/shard_editor.h"
#include "broker/store/leader/shard_view.h"
#include "broker/store/leader/stream_handler.h"
#include "broker/store/upgrade/shard_upgrade.h"

namespace tern::replica {

class ShardLeader {
 public:
  struct Status {
    bool leads = false;
    bool is_busy = false;  // Flush() has work left, and should be called in the next turn
  };

  ShardLeader(NodeContext& node, std::uint32_t shard);
  ShardLeader(const ShardLeader&) = delete;
  ShardLeader& operator=(const ShardLeader&) = delete;

  // Before all else, and again when a snapshot replaces the state of a follower.
  void SetState(Shard& state);

  // The leader's view of the state is built, and later cleared, a slice per Flush().
  void BecomeLeader(raft::Term term);
  void StepDown();
  // Every node that is up has resumed its connections. Claims wait until then (rule 9).
  void FinishFailover();
  // Another node has become the leader.
  void NoteRemoteLeader() { message_clock_.ExpectClockEntry(); }
  // Ends the connections of a node that was declared down, which takes several turns. Its next
  // incarnation reuses their handles, and must not be served while IsLosing().
  void LoseNode(NodeNumber node, Incarnation incarnation);
  [[nodiscard]] bool IsLosing(NodeNumber node) const { return context_.lost_nodes.contains(node); }

  // From now on this leadership ignores requests, and finishes those that it has taken.
  void BeginDrain() { context_.is_draining = true; }
  // The outbox is empty, and everything has been offered to the log.
  [[nodiscard]] bool IsDrained() const;

  // Ignored unless it leads. The proxy repeats the request to the next leader.
  void Step(const Request& request);
  // `now_ms` is the loop's.
  void Tick(std::int64_t now_ms);
  void SetConditions(const LeaderConditions& conditions) { context_.conditions = conditions; }
  // The access rules or the cluster format have changed.
  void RefreshAccess() { context_.lists.RefreshScopes(); }

  // See Proposals::FindMessage().
  [[nodiscard]] const session::MessageRef* FindProposedMessage(group::Tag tag) const {
    return proposals_.FindMessage(tag);
  }
  // An entry has been applied to the state. Tag 0: another leader has proposed it.
  void Apply(group::Tag tag, const Applied& applied, bool ends_batch);
  // A proposed command will not be applied.
  void Drop(group::Tag tag);
  // The results of a LeaderOutput.
  void ConfirmRoutes(std::uint64_t barrier) { subscribes_.ConfirmRoutes(barrier); }
  void Receive(const Event& response);
  void TakePage(const tern::Status& status, const MessagePage& page);
  void ConfirmRead(raft::ReadId read) { retained_reader_.queue().Confirm(read); }

  // Acts on the inputs so far: sends the outbox, delivers from the queues, evicts messages.
  void Flush();
  // Offers the new log commands. Those that are refused are offered again by the next call.
  void Propose(Proposals::Append append) {
    if (!proposals_.is_idle()) proposals_.Flush(append);
  }
  // Appends to `output`.
  void TakeOutput(LeaderOutput& output) { context_.output.MoveTo(output); }
  // The loop time at which Tick() and Flush() are due; INT64_MAX if never.
  [[nodiscard]] std::int64_t GetNextDeadline() const;
  [[nodiscard]] Status GetStatus() const;

  [[nodiscard]] ShardView view() const { return {context_, clock_, owners_, streams_}; }
  [[nodiscard]] TenantCounts* tenant_counts() { return context_.tenant_counts; }
  [[nodiscard]] const StreamShares& stream_shares() const { return streams_.shares(); }
  [[nodiscard]] ShardEditor Edit() {
    return {context_, proposals_, body_writer_, dispatcher_, owners_, gate_};
  }

 private:
  enum class Role : std::uint8_t { kFollower, kRestoring, kLeader, kClearing };

  void ContinueRoleChange();
  [[nodiscard]] bool Restore(Slice& slice);
  void BeginLeading();
  void BeginUpgrade();
  void MaybeFinishUpgrade();
  void UpdateTime();
  void FlushDeliveries();
  void MaybeCompareReplicas();
  void EvictMessages();

  void Handle(const request::Claim& request) { gate_.Claim(*request.claim); }
  void Handle(const request::End& request) { gate_.End(request.end); }
  void Handle(const request::Subscribe& request) {
    gate_.Subscribe(request.connection, request.subscriptions);
  }
  void Handle(const request::Unsubscribe& request) {
    gate_.Unsubscribe(request.connection, request.filters);
  }
  void Handle(const request::Publish& request);
  void Handle(const request::ReceiveQos2& request);
  void Handle(const request::ReleaseQos2& request);
  void Handle(const request::Finished& request);
  void Handle(const request::Received& request);
  void Handle(const request::SetRetained& request);
  void Handle(const request::ScanRetained& request) { retained_reader_.Scan(request); }
  void Handle(const request::ReadRetainedFloor& request) {
    retained_reader_.ReadFloor(request.ticket);
  }
  void Handle(const request::Resume& request) { owners_.Resume(request); }
  void Handle(const request::Resumed& /*request*/) { message_clock_.RequestEntry(); }
  void Handle(const request::ReadPicks& request);
  void Handle(const request::Append& request) {
    appender_.Append(request, GetSource(request.ticket, request.number));
  }
  void Handle(const request::StreamCall& request) { streams_.Handle(request); }
  [[nodiscard]] Source GetSource(const session::Ticket& ticket, const RequestNumber& number) const;

  void CountDrops(const Applied& applied);
  void TraceEnqueue(const EnqueueProposal& proposal, const Applied& applied);
  void Complete(const EnqueueProposal& proposal, const Applied& applied);
  void Complete(const AppendProposal& proposal, const Applied& applied);
  void Complete(const AcknowledgeProposal& proposal, const Applied& applied);
  void Complete(const OpenProposal& proposal, const Applied& applied) {
    owners_.OnApplied(proposal, applied);
  }
  void Complete(const CloseProposal& proposal, const Applied&) {
    context_.events.OnEnded(proposal.connection);
  }
  void Complete(const SubscribeProposal& proposal, const Applied& applied) {
    subscribes_.OnApplied(proposal, applied);
  }
  void Complete(const UnsubscribeProposal& proposal, const Applied& applied) {
    subscribes_.OnApplied(proposal, applied);
  }
  void Complete(const TakeQos2Proposal& proposal, const Applied& applied);
  void Complete(const ReleaseQos2Proposal& proposal, const Applied& applied);
  void Complete(const RetainProposal& proposal, const Applied& applied);
  void Complete(const ReplayProposal& proposal, const Applied&) { dispatcher_.OnApplied(proposal); }
  void Complete(const LoseProposal& proposal, const Applied& applied);
  void Complete(const PassTimeProposal&, const Applied& applied) { clock_.OnApplied(applied); }
  void Complete(const CompareProposal&, const Applied&) { comparer_.OnApplied(); }
  void Complete(const PickProposal& proposal, const Applied&) { outbox_.OnPicked(proposal.number); }
  static void Complete(const BarrierProposal& proposal, const Applied&) { proposal.on_applied(); }
  static void Complete(const OtherProposal&, const Applied&) {}

  LeaderContext context_;
  Proposals proposals_{context_.node.options.batch_bytes};
  MessageClock message_clock_{context_, proposals_};
  ShardClock clock_{context_, proposals_, message_clock_};
  BodyWriter body_writer_{context_, proposals_};
  QueuePager pager_{context_};
  QueueDispatcher dispatcher_{context_, proposals_, body_writer_, pager_};
  SessionOwners owners_{context_, proposals_, body_writer_, dispatcher_};
  SubscribeHandler subscribes_{context_, proposals_, owners_, dispatcher_};
  SessionGate gate_{context_, owners_, subscribes_, dispatcher_};
  PublishHandler publishes_{context_, proposals_, body_writer_, dispatcher_};
  RetainedWriter retained_writer_{context_, proposals_, body_writer_, clock_};
  RetainedReader retained_reader_{context_, retained_writer_};
  StreamAppender appender_{context_, proposals_, body_writer_};
  StreamHandler streams_{context_, proposals_, appender_, gate_, clock_};
  OutboxPublisher outbox_publisher_{context_, publishes_, retained_writer_, appender_};
  OutboxSender outbox_{context_, proposals_, pager_, outbox_publisher_};
  ExpirySweeper expiry_sweeper_{context_, proposals_, owners_, dispatcher_};
  ReplicaComparer comparer_{proposals_};
  std::optional<ShardUpgrade> upgrade_;  // until its entries are proposed

  Role role_ = Role::kFollower;
  bool is_elected_ = false;
  std::size_t stale_commands_ = 0;  // of an earlier leadership, neither applied nor dropped yet
  std::string restored_topic_;      // the last retained one
  std::int64_t expired_ms_ = 0;
  std::int64_t compared_ms_ = 0;
};

}  // namespace tern::replica
