// Sends each store request of this node to the shard set or node that it is for, and the events
// back to the client or the local leader that asked.
//
//   reactors, local leaders -> RequestRouter -> ShardSet -> its leader, on any node
//                                            -> Neighbours -> ephemeral subscribers elsewhere
//
// A single node has no Neighbours. Used on the store thread.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/replica/leader/other_sections.h"
#include "broker/replica/office/floor_reader.h"
#include "broker/replica/office/neighbours.h"
#include "broker/replica/office/retained_scanner.h"
#include "broker/replica/office/section.h"

namespace tern::replica {

class RequestRouter final : public RequestSink, public OtherSections, private EventSink {
 public:
  struct Environment {
    NodeNumber self;
    const routing::Index& index;
    session::Counters& counters;
    EventSink& clients;  // of this node
  };
  using Sections = std::span<const std::unique_ptr<Section>>;

  explicit RequestRouter(const Environment& environment);

  // Where the sets send their events.
  [[nodiscard]] EventSink& events() { return *this; }
  // Before the first turn: on a single node, or in a cluster.
  void Attach(std::vector<ShardSet*> sets, const ShardLayout& layout);
  void Attach(Neighbours& neighbours, Sections sections, const ShardLayout& layout);
  // Another node has acknowledged a message for its ephemeral subscribers.
  void CompleteForwarded(const session::Ticket& ticket);
  // Once per turn, before the sets flush.
  void Flush(std::uint64_t now_ms);
  // The part of Flush() that answers the local leaders' requests to other sets and nodes.
  void CompleteLeaderRequests();
  [[nodiscard]] bool has_completed() const { return !completed_.empty(); }
  // This node's incarnation has ended, and with it all connections.
  void DropRequests();

  void Submit(StoreRequest&& request) override;
  // For local leaders, without a copy of the message.
  void Publish(routing::Destination to, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket) override;
  [[nodiscard]] bool OrdersRetained() const override { return true; }
  [[nodiscard]] bool NeedsRetainedFloor() const override;
  void AnnounceRetainedWrite() override;
  using RequestSink::ScanRetained;

  // OtherSections
  void PublishToGroups(std::uint32_t section, const mqtt::MessageView& message,
                       const SharedBytes& shared_payload, const session::Origin& origin,
                       std::span<const std::string_view> groups, const Source& source,
                       const session::Ticket& ticket) override;
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              const Source& source, const session::Ticket& ticket) override;
  void ScanRetained(std::uint32_t scan, std::string_view filter, std::string_view cursor,
                    std::uint32_t count) override;

  void ReadPicks(std::uint32_t shard, std::uint32_t asker) override;

 private:
  struct Names;

  void Route(request::Claim& request);
  void Route(request::End& request);
  void Route(request::Subscribe& request);
  void Route(request::Unsubscribe& request);
  void Route(request::Publish& request);
  void Route(request::ReceiveQos2& request);
  void Route(request::SetRetained& request);
  void Route(request::ScanRetained& request);
  void Route(request::ReadRetainedFloor& request);
  template <typename Acknowledgement>
  void Route(Acknowledgement& request) {
    GetHomeSet(request.connection).Submit(request, RequestSender::kThisSet);
  }

  // EventSink
  void Submit(StoreEvent&& event) override;
  [[nodiscard]] Relay ChooseRelay(const StoreEvent& event) const override;
  void SubmitBatch(std::vector<StoreEvent> events) override {
    environment_.clients.SubmitBatch(std::move(events));
  }
  // True if the event responds to a local leader or to the router itself, and not to a client.
  bool Intercept(net::ConnectionHandle connection, event::Ended& event);
  bool Intercept(net::ConnectionHandle connection, event::Published& event);
  bool Intercept(net::ConnectionHandle connection, event::RetainedSet& event);
  bool Intercept(net::ConnectionHandle connection, event::RetainedStored& event);
  bool Intercept(net::ConnectionHandle connection, event::RetainedFloor& event);
  bool Intercept(net::ConnectionHandle connection, event::RetainedPage& event);
  bool Intercept(net::ConnectionHandle connection, event::Picks& event);
  template <typename Other>
  static bool Intercept(net::ConnectionHandle /*connection*/, Other& /*event*/) {
    return false;
  }

  [[nodiscard]] bool is_clustered() const { return neighbours_ != nullptr; }
  // Then the leader needs no help from the router.
  [[nodiscard]] bool has_only_local_leader() const { return !is_clustered() && sets_.size() == 1; }
  void PassClaim(request::Claim request);
  // The home set is that of the connection's client ID, or the first one before its claim.
  [[nodiscard]] std::uint32_t FindHome(net::ConnectionHandle connection) const;
  [[nodiscard]] ShardSet& GetHomeSet(net::ConnectionHandle connection) const {
    return *sets_[FindHome(connection)];
  }
  [[nodiscard]] RequestSender ClassifySender(net::ConnectionHandle connection,
                                             std::uint32_t to) const;
  // A local leader's request to another set carries a ticket of this node instead of its own.
  [[nodiscard]] session::Ticket WrapTicket(const session::Ticket& ticket);
  // False if the ticket is a client's.
  bool CompleteWrapped(const session::Ticket& wrapped,
                       const session::RetainedVersion& version = {});
  void ReadFloor(net::ConnectionHandle connection, std::vector<std::string> filters,
                 FloorReader::Done done);
  void FlushFloorReads(std::uint64_t now_ms);
  template <typename IsWanted>
  [[nodiscard]] Names NameGroups(std::span<const session::SlotPick> slots, routing::Stamp stamp,
                                 const IsWanted& is_wanted) const;
  // Ends a connection in the other sets that it has used. Returns the number that have not
  // responded yet, or null if there are none.
  [[nodiscard]] std::shared_ptr<std::size_t> EndInOtherSets(net::ConnectionHandle connection);

  const Environment environment_;
  Neighbours* neighbours_ = nullptr;
  std::vector<ShardSet*> sets_;
  Sections sections_;  // the same sets, in a cluster
  ShardLayout layout_{};
  RetainedScanner scanner_;
  FloorReader floors_;
  absl::flat_hash_map<net::ConnectionHandle, std::uint32_t> home_sets_;
  // The connections of the previous incarnation, until they have ended.
  decltype(home_sets_) orphans_;
  // The results of EndInOtherSets() that are not 0 yet.
  std::unordered_map<net::ConnectionHandle, std::shared_ptr<std::size_t>> ending_;
  absl::flat_hash_map<std::uint64_t, session::Ticket> wrapped_;
  std::uint64_t last_wrapped_ = 0;
  // Tickets of local leaders. They wait for Flush(), because the leader may be publishing.
  std::vector<session::Ticket> completed_;
};

}  // namespace tern::replica
