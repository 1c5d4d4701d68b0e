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
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/replica/leader/bridge_queue_editor.h"
#include "broker/replica/leader/claim_queue.h"
#include "broker/replica/leader/office.h"
#include "broker/replica/leader/publishing.h"
#include "broker/replica/leader/read_index_queue.h"
#include "broker/replica/leader/retaining.h"
#include "broker/replica/leader/session_import.h"
#include "broker/replica/leader/shard_leader.h"
#include "broker/replica/leader/shard_machine.h"
#include "broker/replica/leader/worker_parts.h"
#include "broker/session/publisher.h"
#include "broker/session/store.h"

namespace tern::replica {

class StoreLeader final : public Office, public session::Subscribers, private WorkerTarget {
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
  // A store of several sections. Before the first turn.
  void Know(OtherSections& others) { parts_.others = &others; }
  // The node's budget, which applies if other sets hold retained messages too. Not while it leads.
  void ShareRetainedBudget(RetainedBudget& budget);
  // For the group of this shard, which is of this section; once for each.
  [[nodiscard]] std::unique_ptr<ShardMachine> MakeMachine(std::uint32_t shard);
  // The leader of a per-shard set takes its shard from the founding set's, which is_out().
  void AdoptShard(ShardMachine& machine, const StoreLeader& previous);
  // It has given all its shards away.
  void Retire();
  // It does not lead, and has nothing left of its last leadership.
  [[nodiscard]] bool is_out() const { return stage_ == Stage::kOut; }
  void SetSealOrder(const SealOrder& order) { parts_.seal_order = order; }
  // In office: whoever is served now gets true answers.
  [[nodiscard]] bool leads() const { return stage_ == Stage::kInOffice; }
  // Flush() has left something for the next turn, which should come at once.
  [[nodiscard]] bool busy() const {
    return stage_ == Stage::kRestoring || stage_ == Stage::kAbandoning || HasStaleConnections() ||
           parts_.needs_flush || reads_.has_confirmed() ||
           (!queued_claims_.empty() && TakesClaim());
  }

  // This set has work for the next turn; see SetScheduler.
  void MarkActive() { parts_.MarkActive(); }

  // A cluster of several nodes. Before the first turn.
  void BecomeCluster();
  // Told of filters and groups that durable clients begin or cease to want, and before and after
  // the office (true: it has begun). Set before the first turn.
  struct Observer {
    std::function<void(std::string_view share, std::string_view filter)> route_changed;
    // See SubscriberLists::ObserveSubscribes() and ObserveRemovals().
    SubscriberLists::Changed route_subscribed;
    SubscriberLists::Changed route_leaving;
    std::function<void(bool begun)> office;
    // All connections of a node have been resumed.
    std::function<void(NodeNumber node)> resumed;
    // Calls its argument if this store still leads as of now (rule 8); empty: it does.
    std::function<void(std::function<void()>)> confirm;
    // This node's replica of a shard has looked at a slice of its state (Applied::hash).
    std::function<void(std::uint32_t shard, raft::LogIndex index, const Applied& applied)> compared;
    // Whether the clients of this node are to get this item of an outbox; false: they had it from
    // an earlier leader. Empty: they are.
    std::function<bool(const Source& item)> is_new;
    // See WorkerParts::await_routes.
    std::function<void(std::function<void()>)> await_routes;
    // "share/filter" of a shared group; empty: it has no members any more.
    std::function<std::string(routing::Slot group)> get_group_name;
    // Gives an item of an outbox to one ephemeral member of the group on that node, unless one
    // there has had it. `ticket` comes back through Reached().
    std::function<void(NodeNumber node, std::string_view group, session::Publication& publication,
                       const Source& item, const session::Ticket& ticket)>
        publish_to_member;
  };
  void Observe(Observer observer);
  // Has ServeConfirmedReads() call `read` if this node still leads the set as of now; else never.
  void ConfirmRead(std::function<void()> read) { reads_.Add(std::move(read)); }
  // Before the Flush() of any set, because a read may be the answer to another set's leader.
  void ServeConfirmedReads() { reads_.RunConfirmed(); }
  // Whether all nodes understand Source::oldest; in a cluster of several false at first.
  void TellOldest(bool tells) { parts_.tells_oldest = tells; }
  // Whether the index has what the clients of all nodes want; in a cluster of several false when
  // an office begins. What outboxes have waits for it, as nobody else would match it for them (G3).
  void KnowRoutes(bool knows) { parts_.knows_routes = knows; }
  // Whether there are other replicas of the shards, and all understand CompareEntry.
  void CompareStates(bool compares) { parts_.compares = compares; }
  // Whether all nodes support LimitsEntry; in a cluster of several false at first.
  void ReplicateLimits(bool supported);
  // Whether all nodes support queued QoS 0 and presence; in a cluster of several false at first.
  void WriteFormat8(bool supported) { parts_.writes_format8 = supported; }
  // Whether all nodes support bodies; in a cluster of several false at first.
  void WriteBodies(bool supported) { parts_.writes_bodies = supported; }
  void SetPayloadFinder(std::function<SharedBytes(std::size_t)> find) {
    parts_.find_own_payload = std::move(find);
  }
  // Whether all nodes support versions of retained writes; in a cluster of several false at first.
  void OrderRetained(bool supported) { parts_.orders_retained = supported; }
  // Whether all nodes support logged picks of ephemeral members.
  void LogEphemeralPicks(bool supported) { parts_.logs_ephemeral_picks = supported; }
  // For tests, while no body is being written.
  void SetBodyOptions(const BodyOptions& options) { parts_.body_options = options; }
  // What the publisher's loop hands to Store::Publish() with this ticket (of
  // WorkerParts::TicketOf()) comes out of an outbox, as this item of it. Number 0: it does not.
  [[nodiscard]] Source ItemOf(const session::Ticket& ticket) const;
  // Shared groups ("share/filter") that have a member for that item already, or are asked for one.
  [[nodiscard]] std::vector<std::string> GroupsWithItem(const session::Ticket& ticket) const;
  // The answer to such a ticket: another node, or section, has it.
  void Reached(const session::Ticket& ticket);
  // Before Reached(), if the ticket is that of a retained write.
  void SetRetainedVersion(const session::Ticket& ticket, const session::RetainedVersion& version);
  // See OtherSections.
  void TakePage(std::uint32_t scan, std::span<const session::MessageRef> messages,
                const std::optional<std::string>& next);
  // Whether this node is to serve all others.
  void SetMayLead(bool may_lead);
  // All that is awaited has been resumed; until then, in a cluster, claims wait.
  void OpenDoors();
  [[nodiscard]] NodeLives& lives() { return parts_.lives; }
  // A node's life is over: its connections end as if they had been cut off.
  void LoseNode(NodeNumber node, Incarnation incarnation);
  // That takes several turns. Until then the node's next incarnation must not be served.
  [[nodiscard]] bool IsLosing(NodeNumber node) const { return parts_.lost_nodes.Contains(node); }
  // For tests.
  [[nodiscard]] SubscriberLists& lists() { return parts_.lists; }

  // Time goes on: wills and expiries that are due happen. `now_ms` is the loop's, never goes back.
  void Advance(std::int64_t now_ms);
  // When Advance() has something to do next; nothing if never.
  [[nodiscard]] std::optional<std::int64_t> NextDeadline() const;
  // The end of a turn: feeds clients and proposes what has come up.
  void Flush();
  // After it: lets queued messages go that are too much for the memory and that the tables have.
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
    is_stopping_ = true;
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
  // For this turn. Nothing: the session is not a bridge's, or this node does not serve it now.
  [[nodiscard]] std::optional<BridgeQueueEditor> EditBridgeQueue(std::string_view client_id);

  // session::Store
  void Claim(session::ClaimRequest request) override;
  void End(const session::EndRequest& request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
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
                    std::string_view cursor, std::uint32_t count) override;
  // Reactors call these only on a single node, whose format is set before they start.
  [[nodiscard]] bool OrdersRetained() const override { return parts_.orders_retained; }
  [[nodiscard]] bool NeedsRetainedFloor() const override {
    return parts_.orders_retained && retaining_.has_written();
  }
  void AnnounceRetainedWrite() override { retaining_.MarkWritten(); }
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override;

  // Office
  void Resume(const ResumeRequest& request) override;
  void Resumed(NodeNumber node) override;
  void PublishUnmatched(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                        const session::Origin& origin, const Unmatched& unmatched,
                        session::Ticket ticket, RequestNumber number) override;
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              session::Ticket ticket, RequestNumber number) override;

  // session::Subscribers: a message for durable subscribers that this loop's publisher matched.
  void Deliver(session::Publication& publication, std::span<const session::SlotPick> slots,
               routing::Stamp stamp) override;

 private:
  // What it keeps beside the shards' states is made and taken apart in slices.
  enum class Stage : std::uint8_t { kOut, kRestoring, kInOffice, kAbandoning };

  // WorkerTarget
  void ElectionChanged() override;
  void RetainFor(std::uint32_t waiter, const Source& source, const mqtt::MessageView& message,
                 const SharedBytes& shared_payload) override;
  std::vector<ShardOutbox::Item::Pick> PickFor(const Source& source,
                                               const session::Publication& publication,
                                               const session::Subscription* group,
                                               std::span<const ShardOutbox::Item::Pick> before,
                                               bool again) override;
  void PublishFor(std::uint32_t waiter, const Source& source, session::Publication& publication,
                  std::string_view client_id, const session::Subscription* group,
                  std::span<const ShardOutbox::Item::Pick> picks) override;
  void Arrived(const Waiter& waiter) override;
  void OnReadConfirmed(raft::ReadId read) override {
    MarkActive();
    reads_.Confirm(read);
  }
  void RetainApplied(const RetainProposal& proposal, const Applied& applied,
                     const ShardLeader& shard) override;
  void Compared(std::uint32_t shard, raft::LogIndex index, const Applied& applied) override {
    if (observer_.compared) observer_.compared(shard, index, applied);
  }

  // Null: the connection owns nothing here (any more).
  [[nodiscard]] LedClient* OwnerOf(net::ConnectionHandle connection) const;
  [[nodiscard]] LedSession* SessionOf(net::ConnectionHandle connection) const;
  [[nodiscard]] std::vector<std::unique_ptr<ShardLeader>> MakeShards();
  [[nodiscard]] ShardLeader& ShardOfClient(std::string_view client_id) const;
  [[nodiscard]] Source SourceOf(const session::Ticket& ticket, RequestNumber number) const;
  // Groups that have a member for this message already.
  [[nodiscard]] std::vector<routing::Slot> Had(const Source& source,
                                               std::span<const ShardOutbox::Item::Pick> picks);
  [[nodiscard]] bool Elected() const;
  void LeaveOffice();
  // The next slice of kRestoring or kAbandoning, and what follows when that is over.
  void ChangeOffice();
  // Connections of lost nodes, or that nobody has resumed, are being ended a slice per turn. Claims
  // wait for the last slice (G5, G6).
  [[nodiscard]] bool HasStaleConnections() const {
    return closes_unresumed_ || !parts_.lost_nodes.empty();
  }
  void EndStaleConnections();
  [[nodiscard]] bool TakesClaim() const;
  void TakeClaim(session::ClaimRequest request);
  void TakeEarlyRequests();
  void CompareNextSlice();
  [[nodiscard]] session::RetainedFloor CollectFloor(std::span<const std::string> filters);
  // Runs the action if this leadership lasts until a quorum has confirmed it (rule 8).
  void RunConfirmed(std::function<void()> action);
  void AnswerUnloggedWrites();
  // False if the picked node has ended, and its members with it.
  bool PublishToEphemeralMember(const ShardOutbox::Item::Pick& pick,
                                session::Publication& publication, const Source& source,
                                const session::Ticket& ticket) const;
  void Close(std::uint32_t waiter);
  // Proposes as many chunks of large payloads as may be in flight. False if none.
  bool ProposeChunks();
  // Returns the bytes that the cache of bodies keeps.
  std::uint64_t EvictBodies(std::uint64_t bytes_max);
  void UpdateChunkLoad();

  WorkerParts parts_;
  std::vector<std::unique_ptr<ShardLeader>> shards_;
  Publishing publishing_;
  Retaining retaining_;
  ReadIndexQueue reads_;
  Observer observer_;
  bool may_lead_ = true;
  std::size_t slice_items_;
  Stage stage_ = Stage::kOut;
  bool doors_open_ = true;
  bool closes_unresumed_ = false;
  ClaimQueue queued_claims_{parts_.store_counters.claims_queued};
  std::size_t claims_in_turn_ = 0;
  // The last claim that came before the doors opened, until it has been taken.
  std::optional<std::uint64_t> last_early_claim_;
  // Changes of subscriptions, until the doors are open.
  std::vector<std::pair<net::ConnectionHandle, std::vector<session::Subscription>>>
      early_subscribes_;
  std::vector<std::pair<net::ConnectionHandle, std::vector<std::string>>> early_unsubscribes_;
  bool is_stopping_ = false;         // chunks are no longer paced
  std::size_t uploading_shard_ = 0;  // the last one to propose a chunk
  std::int64_t swept_ms_ = 0;
  std::int64_t compared_ms_ = 0;
  std::size_t compared_ = 0;  // the shard that was last
};

}  // namespace tern::replica
