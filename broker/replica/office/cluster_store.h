// The store's worker as a node of a cluster: who leads which section of the store, and the ways of
// messages and clients to and from them.
//
//   reactors -> ClusterStore -> Neighbours (messages for clients of other nodes)
//                            -> Section -> its leader's node: the StoreLeader, here or there
//
// One node serves all others at a time in each section (life::LeaderBalancer chooses it). It serves
// publishes at once, and claims when every node that is up has told it its connections (DESIGN,
// rule 9). The sections of the bootstrap may be replaced once, by one for each shard
// (LayoutMigration).
//
// Turns (by StoreWorker): Receive() after the host has received, RunSets() once the turn's sets are
// scheduled, Flush() after the store's, Send() last. Home: the worker.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <optional>
#include "broker/net/licence.h"
#include "broker/net/loop.h"
#include "broker/replica/leader/other_sections.h"
#include "broker/replica/leader/store_leaders.h"
#include "broker/replica/office/floor_reader.h"
#include "broker/replica/office/layout_migration.h"
#include "broker/replica/office/neighbours.h"
#include "broker/replica/office/retained_scanner.h"
#include "broker/replica/office/retained_usage_exchange.h"
#include "broker/replica/office/section.h"
#include "cluster/group/host.h"
#include "cluster/life/leader_balancer.h"
#include "cluster/life/member.h"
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
  std::function<void(std::uint64_t until_ms)> on_lease;  // see life::Member
  // This node was declared down: every connection has to go, at once.
  std::function<void()> on_end;
  std::function<void(net::ConnectionHandle)> routes_known;  // see session::RouteFeed
  life::FrontDesk* desk = nullptr;                          // see life::Member, as the next one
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
  // Whether this node agrees to change to one leader per shard. Null: it does not.
  std::function<bool()> wants_per_shard = {};
};

class ClusterStore final : public session::Store,
                           private life::Member::Listener,
                           private OtherSections {
 public:
  struct Parts {
    net::Loop& loop;
    routing::Index& index;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
    session::StoreEvents& clients;  // of this node
    std::size_t slice_items;
  };

  ClusterStore(const ClusterEnvironment& environment, const Parts& parts);
  ~ClusterStore() override;

  // For the host of the groups.
  [[nodiscard]] group::Transport& transport() { return *transport_; }
  [[nodiscard]] std::unique_ptr<group::Machine> MakeDirectory() { return member_.MakeMachine(); }
  // All groups are there, and have had no turn.
  void TakeSeats() { member_.TakeSeats(); }
  [[nodiscard]] std::uint32_t sections() const {
    return static_cast<std::uint32_t>(sections_.size());
  }
  [[nodiscard]] ShardLayout layout() const {
    return {environment_.record.shards, sections(), environment_.record.retained_stride()};
  }
  // What a leader answers, whosever client it is; by its position in StoreLeaders::all().
  [[nodiscard]] session::StoreEvents& answers(std::size_t position) {
    return all_sections_[position]->answers();
  }
  // Where the reactors send their requests.
  [[nodiscard]] session::Store& gate() { return migration_.gate(); }
  // Before the first turn. All outlive the last turn.
  void Attach(StoreLeaders& leaders, group::Host& host, SetScheduler& scheduler);
  // The way of messages that nobody answers for; before the first turn.
  void AddNodesTo(session::Outbox& outbox);

  void Receive();
  void RunSets();
  void Flush();
  void Send();
  // Something is left for the next turn, which should come at once.
  [[nodiscard]] bool busy() const;

  // Who belongs to the cluster, as another node says. One that has come while this one was away may
  // lead by now, and is the only one to send the log that tells of it.
  void HearOf(const life::Record& record);

  // Has a node drain, serve again, or leave for good. A sentence that says why not; empty: it was
  // asked to, and does it when the directory says so.
  [[nodiscard]] std::string Ask(std::string_view node, directory::Node::Duty duty);

  // This process ends: leaderships move away, then its life ends. Turns go on until Gone().
  void Leave();
  [[nodiscard]] bool Gone() const;

  // For metrics, any thread: how many sections are led here, and requests of this node's clients
  // that wait for an answer.
  [[nodiscard]] const Gauge& leads() const { return leads_; }
  [[nodiscard]] const Gauge& shard_sets() const { return shard_sets_; }
  [[nodiscard]] bool ServesPerShard() const { return migration_.is_complete(); }
  [[nodiscard]] std::int64_t unanswered() const;
  [[nodiscard]] const Neighbours& neighbours() const { return *neighbours_; }
  [[nodiscard]] const BodyCounters& body_counters() const { return bodies_.counters; }
  [[nodiscard]] const life::Member& member() const { return member_; }
  [[nodiscard]] const snapshot::Transfers& transfers() const { return *transfers_; }
  // The node that leads the section of this client; empty: none that is known.
  [[nodiscard]] std::string LeaderOf(std::string_view client_id) const;
  [[nodiscard]] std::string GetShardLeader(std::uint32_t shard) const;
  // Who is connected to this node with this identifier; nothing: nobody. Looks at every client.
  [[nodiscard]] net::ConnectionHandle ConnectionOf(std::string_view client_id) const;

  // session::RouteFeed, as posted by the reactors.
  void RouteChanged(std::string_view share, std::string_view filter) {
    neighbours_->RouteChanged(share, filter);
  }
  void AwaitRoutes(net::ConnectionHandle connection);

  // session::Store
  void Claim(session::ClaimRequest request) override;
  void End(const session::EndRequest& request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override {
    floors_.FinishNow(connection);
    ProxyOf(connection).Unsubscribe(connection, std::move(filters));
  }
  void Publish(routing::Destination to, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket) override;
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override {
    ProxyOf(origin.connection).ReceiveQos2(origin, packet_id, message, ticket, shared_payload);
  }
  [[nodiscard]] bool OrdersRetained() const override { return orders_retained_.Value() != 0; }
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override {
    ProxyOf(connection).ReleaseQos2(connection, packet_id);
  }
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override {
    ProxyOf(connection).Finished(connection, sequence);
  }
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override {
    ProxyOf(connection).Received(connection, sequence);
  }
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count) override {
    scanner_.Scan(layout(), connection, scan, filter, cursor, count);
  }

 private:
  class Clients;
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
  void OnLease(std::uint64_t until_ms) override { environment_.on_lease(until_ms); }
  // OtherSections
  void PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                       const SharedBytes& shared_payload, const session::Origin& origin,
                       std::span<const std::string_view> groups, const Source& source,
                       const session::Ticket& ticket) override;
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              const Source& source, const session::Ticket& ticket) override;
  void ScanRetained(std::uint32_t scan, std::string_view filter, std::string_view cursor,
                    std::uint32_t count) override;
  [[nodiscard]] std::string GroupName(routing::Slot group) const override;

  [[nodiscard]] Section& SectionOfClient(std::string_view client_id) const;
  [[nodiscard]] std::unique_ptr<session::StoreEvents> MakeClients();
  void PassClaim(session::ClaimRequest request);
  // Of the section that the client of this connection belongs to; the first one if it has none.
  [[nodiscard]] StoreProxy& ProxyOf(net::ConnectionHandle connection) const;
  // What a store asks another section with this ticket is asked in the name of this node.
  [[nodiscard]] session::Ticket AskFor(const session::Ticket& ticket);
  void TakeAnswer(std::uint64_t number, const session::RetainedVersion& version = {});
  void FlushFloorReads(std::uint64_t now_ms);
  // Groups as "share/filter".
  struct Names {
    void Add(std::vector<std::string> names) {
      std::ranges::move(names, std::back_inserter(texts));
      views.assign(texts.begin(), texts.end());
    }
    std::vector<std::string> texts;
    std::vector<std::string_view> views;  // of them
  };
  template <typename IsWanted>
  [[nodiscard]] Names NamesOf(std::span<const session::SlotPick> slots, routing::Stamp stamp,
                              const IsWanted& is_wanted) const;
  // Ends a connection in the sections that its client is not of, but that have something of it. How
  // many have not answered; null: there are none.
  [[nodiscard]] std::shared_ptr<std::size_t> EndElsewhere(net::ConnectionHandle connection);

  void ReportRetainedUsage(std::uint64_t now_ms);

  [[nodiscard]] life::LeaderBalancer MakeBalancer();
  [[nodiscard]] LayoutMigration MakeMigration();
  void MakeSections();
  // Connects the current sections with their leaders, from `first` on in StoreLeaders::all().
  void AttachSections(std::size_t first);
  void SwitchSections();
  void ApplyFormats();
  void OnOffice(std::uint32_t section, bool begun);
  void SeekOffice();
  void SetPeers();
  void Align();
  void GoOnLeaving();

  const ClusterEnvironment environment_;
  const Parts parts_;
  const NodeNumber self_;
  group::Host* host_ = nullptr;
  StoreLeaders* leaders_ = nullptr;
  SetScheduler* scheduler_ = nullptr;
  std::unique_ptr<wire::GroupTransport> transport_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  wire::StreamPort port_;
  life::Member member_;
  life::LeaderBalancer balancer_;
  BodyEnvironment bodies_;
  std::unique_ptr<Neighbours> neighbours_;
  std::vector<session::Ticket> reached_;  // of stores that lead here: others have that
  const std::unique_ptr<session::StoreEvents> clients_;  // before what the stores ask themselves
  RetainedScanner scanner_{
      self_, [this](std::uint32_t set) -> StoreProxy& { return sections_[set]->proxy(); },
      *clients_};
  RetainedUsageExchange retained_usage_;
  std::vector<std::unique_ptr<Section>> all_sections_;  // as StoreLeaders::all(); never changes
  std::span<const std::unique_ptr<Section>> sections_;  // those of the current layout
  LayoutMigration migration_;
  // The section of each connection's client, where there are several.
  std::unordered_map<net::ConnectionHandle, std::uint32_t> client_sections_;
  std::map<std::uint64_t, session::Ticket> asked_;  // of stores that lead here, by AskFor()
  std::uint64_t last_asked_ = 0;
  FloorReader floors_{parts_.counters};
  Gauge orders_retained_;  // 1: all nodes support it
  bool logs_ephemeral_picks_ = false;
  // Connections that end in other sections first, and in how many they have not.
  std::unordered_map<net::ConnectionHandle, std::shared_ptr<std::size_t>> ending_;
  std::vector<std::unique_ptr<Messages>> messages_;  // by number, whether there is a node or not
  std::map<NodeNumber, Node> nodes_;                 // that live, this one too
  directory::Node::Duty duty_ = directory::Node::Duty::kFull;  // as told
  bool leaving_ = false;
  raft::Term led_in_;          // in which it first led the directory since then
  bool last_ = false;          // and nobody is there to lead after this node
  std::uint64_t over_ms_ = 0;  // since when its life is over; 0: it is not
  std::uint64_t aligned_ms_ = 0;
  Gauge leads_;
  Gauge shard_sets_;
  std::map<directory::NodeId, life::Founder> heard_of_;  // and not in the directory here yet
};

}  // namespace tern::replica
