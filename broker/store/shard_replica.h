// One shard on one node: connects its proxy with whichever node leads, and acts on the outputs of
// the local leader.
//
//   router -> ShardProxy -> ShardLeader                                   (local: values)
//                        -> RemoteLeader -> stream -> ShardServer -> ShardLeader  (remote: bytes)
#pragma once

#include <atomic>
#include <bitset>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/forward/remote_leader.h"
#include "broker/store/forward/shard_proxy.h"
#include "broker/store/forward/shard_server.h"
#include "broker/store/leader/shard_leader.h"
#include "broker/store/membership.h"
#include "broker/store/routes/route_table.h"
#include "broker/store/shard_host.h"
#include "broker/store/shard_links.h"
#include "broker/store/shard_scheduler.h"

namespace tern::replica {

class RequestRouter;
class RouteExchange;
class ShardSplitter;

class ShardReplica final : private ShardProxy::Transport, private wire::Taker, private PageTaker {
 public:
  // The same for all shards of a thread.
  struct Environment {
    NodeContext& node;
    Membership& membership;
    ShardHost& host;
    RequestRouter& router;
    RouteTable& routes;
    const RouteExchange& peers;  // of the first thread
    BodyEnvironment& bodies;
    ShardScheduler& scheduler;
    ShardLinks& links;
    const ShardSplitter& splitter;
    wire::StreamPort* port;
    // Lets a simulator plant faults.
    void (*edit_output)(LeaderOutput& output) = nullptr;
  };

  ShardReplica(const Environment& environment, std::uint32_t shard);

  // A request of this node.
  void Submit(Request&& request) {
    MarkDue();
    proxy_.Submit(std::move(request));
  }
  // The local leader has taken all requests of the connection, so it needs no End.
  [[nodiscard]] bool HasTakenAll(net::ConnectionHandle connection) const {
    return is_local() && proxy_.HasSentAll(connection);
  }
  // The response to a request of the local leader.
  void Receive(const Event& response) {
    leader_.Receive(response);
    MarkDue();
  }

  // The steps of a turn.
  void Run(bool has_lease);
  void FlushStreams(std::uint64_t now_ms);
  void Tick(std::int64_t now_ms);
  // Run() has left work for the next turn.
  [[nodiscard]] bool is_busy() const {
    return leader_.GetStatus().is_busy || proxy_.CanContinueResume();
  }
  void MarkDue() { environment_.scheduler.MarkDue(shard_); }
  void SetQueueMemory(std::uint64_t bytes) { queue_memory_ = bytes; }

  // Another node leads in this term. A term that is not the newest changes nothing.
  void Follow(const std::string& node, std::uint64_t term);
  // Of any node, this one too; after the LiveNodes have changed.
  void OnNodeAdded(NodeNumber node);
  void OnNodeRemoved(NodeNumber node, Incarnation incarnation);
  // After OnNodeRemoved() for this node: it has no connections, and knows no leader.
  void ForgetClients();
  // If this node may still lead, the next Run() begins a new leadership.
  void EndLeadership();

  // The shard has split, so every leadership before that is over. Its last answers may cause new
  // requests. Those must not reach the child yet, so this comes before NodeContext::shards rises.
  void PrepareSplit();
  // See ShardProxy::Split().
  void Split(ShardReplica& child, const ShardProxy::Division& division);

  // For the ShardMachine. SetRaftTerm() is empty while this node does not lead the group.
  void SetRaftTerm(std::optional<raft::Term> term);
  void ReportHash(raft::LogIndex index, const Applied& applied) {
    hashes_.push_back({index, *applied.hash, applied.slice});
  }
  // A payload of this size that a client or a peer has just sent to this node; null if none.
  [[nodiscard]] SharedBytes FindPayload(std::size_t size) const;

  // The other nodes have been told that this one leads.
  [[nodiscard]] bool leads() const { return is_announced_; }
  // It leads, and every node has resumed its connections.
  [[nodiscard]] bool has_finished_failover() const { return is_failover_finished_; }
  [[nodiscard]] const std::optional<raft::Term>& raft_term() const { return raft_term_; }
  // The proxy sends to the local leader. Any thread.
  [[nodiscard]] bool is_local() const { return is_local_; }
  // Empty if this node leads, or no leader is known.
  [[nodiscard]] std::string GetRemoteLeader() const {
    return remote_ == nullptr ? std::string() : remote_->node();
  }
  // The connection on this node that owns the client ID; null if there is none.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;
  [[nodiscard]] ShardLeader& leader() { return leader_; }
  [[nodiscard]] const ShardProxy& proxy() const { return proxy_; }

 private:
  struct Hash {
    raft::LogIndex index;
    std::uint64_t value;
    std::string part;
  };

  // To the local leader, from the proxy or a peer.
  void Send(const Request& request) override;
  void Take(const std::string& node, const stream::Record& record) override;
  void TakePage(const Status& status, const MessagePage& page) override;
  void ReadRecord(const std::string& node, const stream::Record& record);
  void AcceptRemoteEvent(Event&& event);

  [[nodiscard]] bool MayBeginLeading(bool has_lease) const;
  // A new shard elects a leader and advertises its routes before this.
  [[nodiscard]] bool exists() const { return shard_ < environment_.node.shards; }
  void UpdateRole();
  void Announce();
  void ServeNodes();
  void Resign();
  // To the remote leader, if there is one.
  void ConnectProxy();
  void LeaveRemoteLeader();
  [[nodiscard]] bool KnowsAllRoutes() const;
  [[nodiscard]] bool HaveAllNodesResumed() const;

  void Propose();
  // Takes the leader's output, and passes its events to the proxy and the server.
  void DispatchEvents();
  // The same, and acts on the rest. Calls nothing in the Raft host that could call back.
  void DrainOutput();
  void AdvertiseRoutes();
  void ConfirmRoutes(std::uint64_t barrier) {
    leader_.ConfirmRoutes(barrier);
    MarkDue();
  }

  const Environment& environment_;
  const LiveNodes& nodes_;
  const std::uint32_t shard_;
  ShardLeader leader_;
  LeaderOutput output_;
  std::vector<Event> client_events_;  // for the router
  std::vector<Event> delivering_;
  ShardProxy proxy_;
  ShardStreams streams_;
  ShardServer server_;
  std::unique_ptr<RemoteLeader> remote_;
  EventHandler<ShardReplica, &ShardReplica::AcceptRemoteEvent> remote_events_{*this};
  std::vector<Hash> hashes_;

  std::optional<raft::Term> raft_term_;
  std::uint64_t term_ = 0;  // of the newest known leader
  bool may_lead_ = false;
  bool is_elected_ = false;    // The leader has been told to lead.
  bool is_announced_ = false;  // It does, and the other nodes have been told.
  bool is_serving_ = false;    // It takes requests.
  std::atomic<bool> is_local_ = false;
  bool has_unserved_nodes_ = false;
  bool is_failover_finished_ = false;
  std::bitset<kNodesMax> resumed_;
  std::uint64_t queue_memory_ = UINT64_MAX;
  std::int64_t trimmed_ms_ = 0;
};

}  // namespace tern::replica
