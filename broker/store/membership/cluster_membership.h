// The membership of a cluster node: reads the cluster directory, and tells the Store which nodes
// are alive and which shards to lead (life::LeaderBalancer chooses). It also owns the thread's ends
// of the peer connections.
//
// Each shard thread has one. The first also acts for the node as a whole.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/net/licence.h"
#include "broker/net/loop.h"
#include "broker/store/membership/control_loop.h"
#include "broker/store/store.h"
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
  std::uint8_t replication_factor = 3;
  directory::FormatVersion formats = life::kUnderstood;  // that this node takes part in
  // What this node was asked to do, when that changes; and, over and over, that it was told to
  // leave and nobody lacks it any more. Null: neither ever happens.
  std::function<void(directory::Node::Duty)> on_duty;
  std::function<void()> on_left;
  BodyLimits body_limits = {};
  life::PlacementOptions placement = {};
  life::DiskAlarm disk_alarm = {};
};

[[nodiscard]] std::unique_ptr<ControlLoop> MakeControlLoop(
    const ClusterEnvironment& environment, const net::LoopOptions& options,
    const life::ShardRange& range, std::uint32_t stored_shards,
    std::function<void(std::uint32_t loop)> wake_store);

class ClusterMembership final : public Membership, private life::Member::Listener {
 public:
  ClusterMembership(const ClusterEnvironment& environment, ControlLoop& control, net::Loop& loop,
                    const life::ShardRange& range);
  ~ClusterMembership() override;

  [[nodiscard]] Setup GetSetup() override;
  void Attach(Store& store, ShardHosting& hosting) override;
  void Poll() override;
  void CatchUp() override {
    if (member_.has_new_view()) Poll();
  }
  [[nodiscard]] bool MayLead(std::uint32_t shard) override;
  void ReportSplit(std::uint32_t child, bool finishes) override;
  [[nodiscard]] raft::Membership GetFirstMembers(std::uint32_t child) const override;
  [[nodiscard]] std::uint64_t GetLeaderTerm(raft::Term term) const override;
  [[nodiscard]] bool HasLease() const override {
    return environment_.licence.NowMs() < environment_.licence.until_ms();
  }
  void ReportHash(std::uint32_t shard, raft::LogIndex index, std::uint64_t hash,
                  const std::string& part) override;
  void SendUsageReport(Incarnation to, std::span<const std::uint8_t> report) override;
  void Flush() override;

  // All groups have been added, and have had no turn.
  void Open();
  // Transfers the leaderships and deregisters. Turns must go on until Gone().
  void Leave() {
    departure_.Begin();
    balanced_ms_ = 0;
  }
  [[nodiscard]] bool Gone() const { return departure_.IsComplete(); }

  // The next five are for the first thread's.

  // For the messages to other nodes that nobody waits for.
  void AddNodesTo(session::Outbox& outbox);
  // Takes another node's list of the members. One that has joined while this node was away may lead
  // by now, and is the only one to send the log that tells of it.
  void HearOf(const life::Record& record);
  // Asks the directory to drain a node, to let it serve again, or to remove it. Returns why that is
  // refused, or an empty string.
  [[nodiscard]] std::string Ask(std::string_view node, directory::Node::Duty duty);
  // session::RouteFeed, as posted by the reactors.
  void RouteChanged(std::string_view share, std::string_view filter) {
    store_->routes().RouteChanged(share, filter);
  }
  void AwaitRoutes(net::ConnectionHandle connection);

  // The name of the node that leads a shard of this thread; empty if none is known.
  [[nodiscard]] std::string GetShardLeader(std::uint32_t shard) const;
  [[nodiscard]] std::string LeaderOf(std::string_view client_id) const {
    return GetShardLeader(store_->view().ShardOfClient(client_id));
  }
  [[nodiscard]] std::uint32_t shards() const { return store_->view().shards(); }
  // How many shards this thread leads. Any thread.
  [[nodiscard]] const Gauge& leads() const { return leads_; }
  [[nodiscard]] Store& store() const { return *store_; }
  [[nodiscard]] ControlLoop& control() { return control_; }
  [[nodiscard]] const ControlLoop& control() const { return control_; }
  [[nodiscard]] const life::Member& member() const { return member_; }
  [[nodiscard]] const snapshot::Transfers& transfers() const { return *transfers_; }

 private:
  class Messages;

  // life::Member::Listener
  void OnAlive(directory::NodeId node, const std::string& name,
               directory::Incarnation incarnation) override;
  void OnUp(directory::NodeId node) override;
  void OnEnded(directory::NodeId node, directory::Incarnation incarnation) override;
  void OnGeneration(std::uint64_t generation) override;
  void OnReportedDown() override;
  void OnNodes() override;
  [[nodiscard]] bool IsLinked(directory::NodeId node) const override;

  [[nodiscard]] life::LeaderBalancer MakeBalancer();
  [[nodiscard]] wire::GroupTransport::Options MakeTransportOptions();
  void SetReplica(raft::GroupId group, raft::ReplicaId replica, const std::string& node);
  void UpdatePeers();
  void FollowDirectoryLeader();
  void BalanceLeaders();
  void ReadNotice(const std::string& node, const SharedBytes& bytes);
  void ReportRetainedUsage(std::uint64_t now_ms);

  const ClusterEnvironment environment_;
  ControlLoop& control_;
  net::Loop& loop_;
  const life::ShardRange range_;
  peer::Channel& channel_;
  const NodeNumber self_;
  Store* store_ = nullptr;
  group::Host* host_ = nullptr;
  std::unique_ptr<wire::GroupTransport> transport_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  wire::StreamPort port_;
  life::Member member_;
  life::LeaderBalancer balancer_;
  life::Departure departure_{member_, balancer_};
  life::PeerRoster roster_{member_, environment_.record, environment_.name};
  std::vector<std::unique_ptr<Messages>> messages_;  // by number, whether there is a node or not
  directory::Node::Duty duty_ = directory::Node::Duty::kFull;  // as last reported
  std::uint64_t followed_term_ = 0;                            // of the directory
  std::uint64_t ranked_ms_ = 0;
  std::uint64_t balanced_ms_ = 0;
  std::uint64_t polled_ms_ = 0;
  mutable std::map<directory::NodeId, std::shared_ptr<peer::Link>> links_;  // a cache
  Gauge leads_;
};

}  // namespace tern::replica
