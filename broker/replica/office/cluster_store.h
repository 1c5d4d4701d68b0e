// Connects the store of a cluster node with its membership: builds the shard sets and the router,
// tells them which nodes are up and who leads, and runs their part of each turn.
//
// One node serves all others at a time in each section (life::LeaderBalancer chooses it). It serves
// publishes at once, and claims when every node that is up has told it its connections (DESIGN,
// rule 9).
//
// Home: the worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <deque>
#include <optional>
#include "broker/net/licence.h"
#include "broker/net/loop.h"
#include "broker/replica/leader/store_leaders.h"
#include "broker/replica/office/control_loop.h"
#include "broker/replica/office/neighbours.h"
#include "broker/replica/office/node_store.h"
#include "broker/replica/office/request_gate.h"
#include "broker/replica/office/request_router.h"
#include "broker/replica/office/retained_usage_exchange.h"
#include "broker/replica/office/section.h"
#include "broker/replica/office/shard_executor.h"
#include "broker/replica/office/shard_observer.h"
#include "cluster/group/host.h"
#include "cluster/life/departure.h"
#include "cluster/life/leader_balancer.h"
#include "cluster/life/member.h"
#include "cluster/life/peer_roster.h"
#include "cluster/snapshot/transfers.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

// A node's place among those of the cluster.
[[nodiscard]] NodeNumber NumberOf(directory::NodeId node);

// A life of a node as the logs of shards have it: unique in the cluster.
[[nodiscard]] Incarnation IncarnationOf(directory::NodeId node, directory::Incarnation incarnation);

// Which replica of a group a node of `record` has, as directory::Placement says it, if it has one.
[[nodiscard]] raft::ReplicaId ReplicaOf(directory::NodeId node, raft::GroupId group,
                                        const life::Record& record);

// What a node needs to be one of several. Outlives the worker.
struct ClusterEnvironment {
  peer::Channel& channel;  // not started
  life::Record record;
  std::string name;
  directory::BootId boot;
  const net::Licence& licence;                           // its clock is this node's
  std::function<void(std::uint64_t until_ms)> on_lease;  // on the control thread
  // This node was declared down: every connection has to go, at once.
  std::function<void()> on_end;
  std::function<void(net::ConnectionHandle)> routes_known;  // see session::RouteFeed
  life::FrontDesk* desk = nullptr;                          // see life::MemberOptions
  std::uint8_t keepers = 3;
  directory::FormatVersion formats = life::kUnderstood;  // that this node takes part in
  // What this node was asked to do, when that changes; and, over and over, that it was told to
  // leave and nobody lacks it any more. Null: neither ever happens.
  std::function<void(directory::Node::Duty)> on_duty;
  std::function<void()> on_left;
  // Calls `ended`, on any thread, when the process that listened there turns out to have ended;
  // perhaps never. Null: nobody finds out before it is declared down.
  std::function<void(const std::string& address, std::function<void()> ended)> find_end;
  BodyLimits body_limits = {};
  life::PlacementOptions placement = {};
};

class ClusterStore final : public NodeStore, private life::Member::Listener {
 public:
  struct Parts {
    net::Loop& loop;
    routing::Index& index;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
    EventSink& clients;  // of this node
    std::size_t slice_items;
    net::LoopOptions control_loop;
    WorkerOptions workers;
  };

  ClusterStore(const ClusterEnvironment& environment, const Parts& parts);
  ~ClusterStore() override;

  // For the host of the groups.
  [[nodiscard]] group::Transport& transport() { return *transport_; }
  [[nodiscard]] ControlLoop& control() { return control_; }
  [[nodiscard]] const ControlLoop& control() const { return control_; }
  // All groups are there, and have had no turn.
  void TakeSeats();
  [[nodiscard]] std::uint32_t founding_sets() const { return environment_.record.sections; }
  [[nodiscard]] std::uint32_t sections() const {
    return static_cast<std::uint32_t>(sections_.size());
  }
  [[nodiscard]] ShardLayout layout() const override {
    return {environment_.record.shards, sections(), environment_.record.retained_stride()};
  }
  [[nodiscard]] session::StoreEvents& answers(std::size_t position) override {
    return sections_[position]->answers();
  }
  [[nodiscard]] RequestSink& gate() override { return gate_; }
  [[nodiscard]] RequestSink& router() override { return router_; }
  // Before the first turn. All outlive the last turn.
  void Attach(StoreLeaders& leaders, ShardHosting& hosting);
  // The way of messages that nobody answers for; before the first turn.
  void AddNodesTo(session::Outbox& outbox);

  [[nodiscard]] ShardExecutor& executor() override { return executor_; }
  [[nodiscard]] bool MayFork() const override { return !gate_.busy(); }
  void Receive() override;
  void RunSets() override;
  void Flush() override;
  void Send() override;
  [[nodiscard]] bool busy() const override;

  // Who belongs to the cluster, as another node says. One that has come while this one was away may
  // lead by now, and is the only one to send the log that tells of it.
  void HearOf(const life::Record& record);

  // Has a node drain, serve again, or leave for good. A sentence that says why not; empty: it was
  // asked to, and does it when the directory says so.
  [[nodiscard]] std::string Ask(std::string_view node, directory::Node::Duty duty);

  // This process ends: leaderships move away, then its life ends. Turns go on until Gone().
  void Leave() { departure_.Begin(); }
  [[nodiscard]] bool Gone() const { return departure_.IsComplete(); }

  // For metrics, any thread: how many sections are led here, and requests of this node's clients
  // that wait for an answer.
  [[nodiscard]] const Gauge& leads() const { return leads_; }
  [[nodiscard]] std::int64_t unanswered() const;
  [[nodiscard]] const Neighbours& neighbours() const { return *neighbours_; }
  [[nodiscard]] const BodyCounters& body_counters() const { return bodies_.counters; }
  [[nodiscard]] const life::Member& member() const { return member_; }
  [[nodiscard]] const snapshot::Transfers& transfers() const { return *transfers_; }
  // The node that leads the section of this client; empty: none that is known.
  [[nodiscard]] std::string LeaderOf(std::string_view client_id) const;
  [[nodiscard]] std::string GetShardLeader(std::uint32_t shard) const;
  // Who is connected to this node with this identifier; nothing: nobody. Looks at every client.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const override;

  // session::RouteFeed, as posted by the reactors.
  void RouteChanged(std::string_view share, std::string_view filter) {
    neighbours_->RouteChanged(share, filter);
  }
  void AwaitRoutes(net::ConnectionHandle connection);

 private:
  class Messages;
  struct Node {
    directory::NodeId id;
    std::string name;
    std::uint64_t incarnation = 0;
    bool up = false;
  };

  // life::Member::Listener
  void OnAlive(directory::NodeId node, const std::string& name,
               directory::Incarnation incarnation) override;
  void OnUp(directory::NodeId node) override;
  void OnEnded(directory::NodeId node, directory::Incarnation incarnation) override;
  void OnNodes() override;
  [[nodiscard]] bool IsLinked(directory::NodeId node) const override;

  void ReportRetainedUsage(std::uint64_t now_ms);

  [[nodiscard]] life::LeaderBalancer MakeBalancer();
  void SetReplica(raft::GroupId group, raft::ReplicaId replica, const std::string& node);
  void MakeSections();
  void AttachSections();
  void UpdatePeers();
  void ApplyFormats();
  void OnOffice(std::uint32_t section, bool begun);
  void SeekOffice();
  void Align();

  const ClusterEnvironment environment_;
  const Parts parts_;
  const NodeNumber self_;
  group::Host* host_ = nullptr;
  StoreLeaders* leaders_ = nullptr;
  SetScheduler* scheduler_ = nullptr;
  std::unique_ptr<wire::GroupTransport> transport_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  wire::StreamPort port_;
  ControlLoop control_;
  life::Member member_;
  life::LeaderBalancer balancer_;
  life::Departure departure_{member_, balancer_};
  life::PeerRoster roster_{member_, environment_.record, environment_.name};
  BodyEnvironment bodies_;
  std::unique_ptr<Neighbours> neighbours_;
  RequestRouter router_;
  ShardExecutor executor_{parts_.workers, environment_.record.shards};
  std::deque<ShardObserver> observers_;
  RetainedUsageExchange retained_usage_;
  std::vector<std::unique_ptr<Section>> sections_;
  RequestGate gate_{router_, parts_.index, parts_.counters};
  std::vector<std::unique_ptr<Messages>> messages_;  // by number, whether there is a node or not
  std::map<NodeNumber, Node> nodes_;                 // that live, this one too
  directory::Node::Duty duty_ = directory::Node::Duty::kFull;  // as told
  std::uint64_t aligned_ms_ = 0;
  Gauge leads_;
};

}  // namespace tern::replica
