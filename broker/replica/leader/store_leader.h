// The session store of the shards of one section: session::Store in front of one ShardLeader for
// each shard. Most stores have one section, which is all of it.
//
//   requests -> the shard of the client, of the topic, or the shards of whoever is subscribed
//   Flush()  -> outboxes, feeds, and one proposal for each shard (at the end of a turn)
//   applied  -> answers through StoreEvents
//
// It is one destination of the routing index (Self()): a message comes once, whatever shards its
// durable subscribers are in, and becomes one entry in each of those. What it publishes itself
// (wills, QoS 2 of durable publishers) goes through the Publisher of its loop.
//
// It is in office while this node leads the groups of all its shards; in a cluster only when it
// may, too, so that one node serves all. Claims and changes of subscriptions wait until every other
// node has left the store that led before, or is gone (rule 9 of the design): until then somebody
// may be connected, or publish, who is not known here.
//
// A retained message is in the section of its topic (ShardLayout). Sections ask each other for
// those, and for members of shared groups (OtherSections).
//
// Life: made before the shards' groups, which get their machines from it; outlives them. Requests
// that come before a shard leads wait for it. Home: the worker.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/leader/body_scheduler.h"
#include "broker/replica/leader/bridge_queue_editor.h"
#include "broker/replica/leader/office.h"
#include "broker/replica/leader/outbox_publisher.h"
#include "broker/replica/leader/publishing.h"
#include "broker/replica/leader/retained_reader.h"
#include "broker/replica/leader/retaining.h"
#include "broker/replica/leader/session_gate.h"
#include "broker/replica/leader/session_import.h"
#include "broker/replica/leader/shard_leader.h"
#include "broker/replica/leader/shard_machine.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/session/publisher.h"
#include "broker/session/store.h"
#include "broker/store/upgrade/shard_upgrade.h"

namespace tern::replica {

class StoreLeader final : public session::Store, public session::Subscribers, private WorkerTarget {
 public:
  // What the index calls a section; see session::SectionName.
  static constexpr routing::Destination Self(std::uint32_t section = 0) {
    return session::DestinationOf(section, session::SectionName::kSelf);
  }
  static constexpr routing::Destination Elsewhere(std::uint32_t section = 0) {
    return session::DestinationOf(section, session::SectionName::kElsewhere);
  }
  static constexpr routing::Destination CatchAll(std::uint32_t section = 0) {
    return session::DestinationOf(section, session::SectionName::kCatchAll);
  }

  explicit StoreLeader(const LeaderEnvironment& environment);
  ~StoreLeader() override;

  // Asked before a will is published in somebody's name; set before the first request.
  void Guard(const auth::Gate& gate) { parts_.gate = &gate; }
  // The gate has new rules.
  void RefreshAccess() { parts_.lists.RefreshScopes(); }
  // A store of several sections. Before the first turn.
  void Know(OtherSections& others) { parts_.others = &others; }
  // The node's budget, which applies if other sets hold retained messages too. Not while it leads.
  void ShareRetainedBudget(RetainedBudget& budget);
  // For the group of this shard, which is of this section; once for each.
  [[nodiscard]] std::unique_ptr<ShardMachine> MakeMachine(std::uint32_t shard,
                                                          std::uint32_t founding_sets = 1);
  // For the leaders of a single node, when all have begun to lead. The shards may have been grouped
  // differently before, and may be again.
  static void ShareHistory(std::span<const std::unique_ptr<StoreLeader>> leaders);
  // It does not lead, and has nothing left of its last leadership.
  [[nodiscard]] bool is_out() const { return stage_ == Stage::kOut; }
  // In office: whoever is served now gets true answers.
  [[nodiscard]] bool leads() const { return stage_ == Stage::kInOffice; }
  // Flush() has left something for the next turn, which should come at once.
  [[nodiscard]] bool busy() const {
    return stage_ == Stage::kRestoring || stage_ == Stage::kAbandoning || parts_.needs_flush ||
           sessions_.busy() || reader_.queue().has_confirmed();
  }
  // This set has work for the next turn; see SetScheduler.
  void MarkActive() { parts_.MarkActive(); }

  // A cluster of several nodes. Before the first turn.
  void BecomeCluster();
  // Before the first turn.
  void Observe(LeaderObserver& observer) { parts_.observer = &observer; }
  // The one that all nodes support.
  void SetFormat(directory::FormatVersion format);
  void SetComparesReplicas(bool compares) { compares_ = compares; }
  // Before it leads; see ShardUpgrade.
  void SetRequiredSeal(std::uint32_t seal) { required_seal_ = seal; }
  void ReadPicks(const session::Ticket& ticket, std::uint32_t asker);
  void TakePicks(std::uint32_t shard, std::span<const TakenPick> picks);
  // Before the Flush() of any set, because a read may be the answer to another set's leader.
  void ServeConfirmedReads() { reader_.queue().RunConfirmed(); }
  // Whether the index has what the clients of all nodes want; in a cluster of several false when
  // an office begins. What outboxes have waits for it, as nobody else would match it for them (G3).
  void KnowRoutes(bool knows) { parts_.knows_routes = knows; }
  // For tests, while no body is being written.
  void SetBodyOptions(const BodyOptions& options) { parts_.body_options = options; }
  [[nodiscard]] OutboxPublisher& outbox() { return outbox_; }
  // See OtherSections.
  void TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                const std::optional<std::string>& next);
  // Whether this node is to serve all others.
  void SetMayLead(bool may_lead);
  // All that is awaited has been resumed; until then, in a cluster, claims wait.
  void OpenDoors() {
    if (leads()) sessions_.Open();
  }
  [[nodiscard]] NodeLives& lives() { return parts_.lives; }
  // A node's life is over: its connections end as if they had been cut off.
  void LoseNode(NodeNumber node, Incarnation incarnation) {
    if (leads()) sessions_.LoseNode(node, incarnation);
  }
  // That takes several turns. Until then the node's next incarnation must not be served.
  [[nodiscard]] bool IsLosing(NodeNumber node) const { return parts_.lost_nodes.Contains(node); }
  [[nodiscard]] SubscriberLists& lists() { return parts_.lists; }

  // Time goes on: wills and expiries that are due happen. `now_ms` is the loop's, never goes back.
  void Advance(std::int64_t now_ms);
  // When Advance() has something to do next; nothing if never.
  [[nodiscard]] std::optional<std::int64_t> NextDeadline() const;
  // The end of a turn: feeds clients and proposes what has come up.
  void Flush();
  // The part of Flush() that sends to other sets.
  void FlushOutboxes();
  // Whether a store worker may pass it requests, apply entries and call FlushShards(), the part of
  // Flush() that concerns no other set.
  [[nodiscard]] bool CanRunOnWorker() const;
  void FlushShards();
  // After Flush(): lets queued messages go that are too much for the memory and that the tables
  // have.
  void LetGo();
  // While `reclaim_bytes` is not 0, LetGo() keeps no more than that. On a full disk, QoS 0 is not
  // queued.
  void SetResourcePressure(std::uint64_t reclaim_bytes, bool disk_full) {
    parts_.reclaim_bytes = reclaim_bytes;
    parts_.disk_full = disk_full;
  }
  void SetQueueMemory(std::uint64_t bytes) { parts_.queue_memory = bytes; }
  // Memory of the queued messages of this replica, with the index of those that are paged out.
  [[nodiscard]] std::uint64_t CountBacklogBytes() const;
  // Values of QoS 0 that wait to be logged are logged with the next Flush(). Before the end.
  void LogAll() {
    bodies_.BeginStop();
    retaining_.LogAll();
  }

  [[nodiscard]] const StoreCounters& store_counters() const { return parts_.store_counters; }
  // For whoever looks without changing anything; on the worker. Shards of this section, by their
  // numbers in the cluster.
  [[nodiscard]] const ShardLeader& shard_leader(std::uint32_t number) const {
    return *shards_[number / parts_.sections];
  }
  [[nodiscard]] const Shard& shard(std::uint32_t number) const {
    return shard_leader(number).shard();
  }
  [[nodiscard]] std::int64_t now_ms() const { return parts_.now_ms; }
  // Who is connected with this identifier; nothing: nobody.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;
  // Null: there is no session of this client.
  [[nodiscard]] const SessionRecord* FindSession(std::string_view client_id) const;
  // Messages are told to it while it is on().
  [[nodiscard]] session::Tracer& tracer() { return parts_.tracer; }

  // The way into the queue of the session that this connection has claimed, for this turn. What
  // takes it is in the log before the connection's End(). Nothing: it has no session here.
  [[nodiscard]] std::optional<SessionImport> ImportFor(net::ConnectionHandle connection);
  // Removes the messages of shared groups from a session that an import is about to replace, so
  // that its end hands none to another member. Only while this node leads.
  void DropGroupMessages(std::string_view client_id);
  // For this turn. Nothing: the session is not a bridge's, or this node does not serve it now.
  [[nodiscard]] std::optional<BridgeQueueEditor> EditBridgeQueue(std::string_view client_id);

  // session::Store
  void Claim(session::ClaimRequest request) override { sessions_.Claim(std::move(request)); }
  void End(const session::EndRequest& request) override { sessions_.End(request); }
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override {
    reader_.MaybeAttachFloor(subscriptions);
    sessions_.Subscribe(connection, std::move(subscriptions));
  }
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override {
    sessions_.Unsubscribe(connection, std::move(filters));
  }
  void Publish(routing::Destination shard, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket) override;
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count) override {
    reader_.Scan(connection, scan, filter, cursor, count);
  }
  [[nodiscard]] bool OrdersRetained() const override { return true; }
  [[nodiscard]] bool NeedsRetainedFloor() const override { return reader_.NeedsFloor(); }
  void AnnounceRetainedWrite() override { retaining_.MarkWritten(); }
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override {
    reader_.ReadFloor(ticket, filters);
  }

  // Publish(), also for the outbox item `source` of another set on a single node.
  void PublishMatched(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                      const session::Origin& origin, std::span<const session::SlotPick> slots,
                      routing::Stamp stamp, session::Ticket ticket, const Source& source);

  // Only in a cluster; see LeaderRequest.
  void Resume(const ResumeRequest& request);
  void Resumed(NodeNumber node);
  // Another node has become the leader of this set, and this node is about to resume there.
  void NoteRemoteLeader();
  void PublishUnmatched(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                        const session::Origin& origin, const Unmatched& unmatched,
                        session::Ticket ticket, RequestNumber number);
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              session::Ticket ticket, RequestNumber number);

  // session::Subscribers: a message for durable subscribers that this loop's publisher matched.
  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp) override;

 private:
  // What it keeps beside the shards' states is made and taken apart in slices.
  enum class Stage : std::uint8_t { kOut, kRestoring, kInOffice, kAbandoning };

  // WorkerTarget
  void ElectionChanged() override;
  void OnReadConfirmed(raft::ReadId read) override {
    MarkActive();
    reader_.queue().Confirm(read);
  }
  void RetainApplied(const RetainProposal& proposal, const Applied& applied,
                     const ShardLeader& shard) override;

  [[nodiscard]] ShardLeaders MakeShards();
  [[nodiscard]] Source SourceOf(const session::Ticket& ticket, RequestNumber number) const;
  [[nodiscard]] bool Elected() const;
  void LeaveOffice();
  // The next slice of kRestoring or kAbandoning, and what follows when that is over.
  void ChangeOffice();
  void CompareNextSlice();
  void BeginUpgrade();
  void MaybeFinishUpgrade();

  WorkerParts parts_;
  OutboxPublisher outbox_;
  ShardLeaders shards_;
  Publishing publishing_;
  Retaining retaining_;
  RetainedReader reader_;
  SessionGate sessions_;
  BodyScheduler bodies_;
  std::optional<ShardUpgrade> upgrade_;  // until its entries are proposed
  std::uint32_t required_seal_ = 0;
  bool compares_ = false;
  bool may_lead_ = true;
  std::size_t slice_items_;
  Stage stage_ = Stage::kOut;
  std::int64_t swept_ms_ = 0;
  std::int64_t compared_ms_ = 0;
  std::size_t compared_ = 0;  // the shard that was last
};

}  // namespace tern::replica
