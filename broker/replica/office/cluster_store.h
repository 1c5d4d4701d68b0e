// The store's worker as a node of a cluster: who leads which section of the store, and the ways of
// messages and clients to and from them.
//
//   reactors -> ClusterStore -> Neighbours (messages for clients of other nodes)
//                            -> Section -> its leader's node: the StoreLeader, here or there
//
// One node serves all others at a time in each section. The first one is led by the leader of the
// directory, and most stores have no other; the others are led by nodes that keep them, as many
// different ones as possible (HomeOf). Who leads a section has the groups of its shards handed to
// it, serves publishes at once, and claims when every node that is up has told it its connections
// (DESIGN, rule 9).
//
// Turns (by StoreWorker): Receive() after the host has received, Flush() after the store's, Send()
// last. Home: the worker.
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
#include "broker/replica/leader/store_leader.h"
#include "broker/replica/office/neighbours.h"
#include "broker/replica/office/retained_scanner.h"
#include "broker/replica/office/retained_usage_exchange.h"
#include "broker/replica/office/section.h"
#include "cluster/group/host.h"
#include "cluster/life/campaigns.h"
#include "cluster/life/member.h"
#include "cluster/snapshot/transfers.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/out_stream.h"

namespace tern::replica {

// A node's place among those of the cluster.
[[nodiscard]] NodeNumber NumberOf(directory::NodeId node);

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
  // What the leader of a section answers, whosever client it is.
  [[nodiscard]] session::StoreEvents& answers(std::uint32_t section) {
    return sections_[section]->answers();
  }
  // Before the first turn. One leader for each section; they and `host` outlive the last turn.
  void Attach(const std::vector<StoreLeader*>& leaders, group::Host& host);
  // The way of messages that nobody answers for; before the first turn.
  void AddNodesTo(session::Outbox& outbox);

  void Receive();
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
                 std::vector<session::Subscription> subscriptions) override {
    ProxyOf(connection).Subscribe(connection, std::move(subscriptions));
  }
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override {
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
  // Of the section that the client of this connection belongs to; the first one if it has none.
  [[nodiscard]] StoreProxy& ProxyOf(net::ConnectionHandle connection) const;
  // What a store asks another section with this ticket is asked in the name of this node.
  [[nodiscard]] session::Ticket AskFor(const session::Ticket& ticket);
  void TakeAnswer(std::uint64_t number);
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

  void OnOffice(std::uint32_t section, bool begun);
  void SetPeers();
  void Align();
  void AlignGroups(std::uint32_t section);
  // Who is to lead a section, as far as this node sees; 0: nobody that is known. The first one is
  // where the directory is, which is brought to its place when all is quiet.
  [[nodiscard]] directory::NodeId HomeOf(std::uint32_t section) const;
  [[nodiscard]] directory::NodeId PlaceOf(std::uint32_t section) const;
  void BringDirectoryHome();
  [[nodiscard]] bool SomebodyHasToCampaign(std::uint32_t section) const;
  void SeekOffice();
  // Nothing comes from that node any more; it may live all the same.
  void PeerDown(const std::string& node);
  void TakeSecondLooks();
  // `led`: the directory, and no election has begun since.
  void Suspect(const directory::Node& node, bool led);
  // In each `step`th group from this one on that it leads, as far as this node knows.
  void HastenElections(directory::NodeId node, std::uint64_t first_group, std::uint64_t step);
  // kNoReplica: it has none in that group.
  [[nodiscard]] raft::ReplicaId SeatOf(directory::NodeId node, raft::GroupId group) const;
  void GoOnLeaving();
  // Groups that somebody else could lead.
  [[nodiscard]] bool LeadsOthers() const;

  const ClusterEnvironment environment_;
  const Parts parts_;
  const NodeNumber self_;
  group::Host* host_ = nullptr;
  std::unique_ptr<wire::GroupTransport> transport_;
  std::unique_ptr<snapshot::Transfers> transfers_;
  wire::StreamPort port_;
  life::Member member_;
  BodyEnvironment bodies_;
  std::unique_ptr<Neighbours> neighbours_;
  std::vector<session::Ticket> reached_;  // of stores that lead here: others have that
  const std::unique_ptr<session::StoreEvents> clients_;  // before what the stores ask themselves
  RetainedScanner scanner_{
      self_, [this](std::uint32_t set) -> StoreProxy& { return sections_[set]->proxy(); },
      *clients_};
  RetainedUsageExchange retained_usage_;
  std::vector<std::unique_ptr<Section>> sections_;
  std::map<std::uint64_t, session::Ticket> asked_;  // of stores that lead here, by AskFor()
  std::uint64_t last_asked_ = 0;
  // Connections that end in other sections first, and in how many they have not.
  std::unordered_map<net::ConnectionHandle, std::shared_ptr<std::size_t>> ending_;
  std::vector<std::unique_ptr<Messages>> messages_;  // by number, whether there is a node or not
  std::map<NodeNumber, Node> nodes_;                 // that live, this one too
  directory::NodeId led_by_;                         // the last one that led the directory
  // For each section who is to lead it, in this order; empty until the directory is known.
  std::vector<std::vector<directory::NodeId>> leaders_;
  // Since when the home of each section could win its groups; 0: it has them, or is not known.
  std::vector<std::uint64_t> vacant_since_ms_;
  std::map<raft::GroupId, life::Campaigns> campaigns_;
  struct SecondLook {
    std::uint64_t at_ms;
    std::optional<raft::Term> led_in;  // the directory
  };
  std::map<directory::NodeId, SecondLook> second_looks_;
  directory::Node::Duty duty_ = directory::Node::Duty::kFull;  // as told
  bool leaving_ = false;
  raft::Term led_in_;          // in which it first led the directory since then
  bool last_ = false;          // and nobody is there to lead after this node
  std::uint64_t over_ms_ = 0;  // since when its life is over; 0: it is not
  std::uint64_t aligned_ms_ = 0;
  std::uint64_t away_since_ms_ = 0;  // the directory, which this node leads; 0: it is not
  Gauge leads_;
  std::map<directory::NodeId, life::Founder> heard_of_;  // and not in the directory here yet
};

}  // namespace tern::replica
