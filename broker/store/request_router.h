// Sends each request of this node to the shard or node that it is for, and the events back to the
// client or the local leader that asked.
//
//   reactors, local leaders -> RequestRouter -> ShardReplica  -> the shard's leader, on any node
//                                            -> RouteExchange -> ephemeral subscribers elsewhere
//
// Used on the store thread.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "broker/store/leader/node_context.h"
#include "broker/store/partition_flags.h"
#include "broker/store/protocol/connection_map.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"
#include "broker/store/retained/floor_reader.h"
#include "broker/store/retained/retained_scanner.h"
#include "broker/store/routes/route_exchange.h"

namespace tern::replica {

class ShardReplica;
using ShardReplicas = std::vector<std::unique_ptr<ShardReplica>>;

class RequestRouter final : public RequestSink {
 public:
  // `shards` is filled before the first request.
  RequestRouter(NodeContext& node, const ShardReplicas& shards, RouteExchange& routes,
                EventSink& clients);

  // From a reactor.
  void Submit(Request&& request) override;
  // From the LeaderOutput of a local leader.
  void SubmitFromLeader(std::uint32_t shard, Request&& request);
  // From a shard or another node.
  void Deliver(Event&& event);
  // Sends the reads of floors that have gathered.
  void Flush(std::uint64_t now_ms);
  // This node's incarnation has ended, and with it all connections.
  void DropRequests();
  // The shard of the connection's client ID; the first one before its claim.
  [[nodiscard]] std::uint32_t FindHome(net::ConnectionHandle connection) const;

  // Any thread.
  [[nodiscard]] bool NeedsRetainedFloor() const override {
    return !node_.nodes.is_standalone() || node_.has_versioned_writes.Value() != 0;
  }
  void AnnounceRetainedWrite() override { node_.NoteVersionedWrite(); }
  [[nodiscard]] tenancy::Ledger* GetLedger() const override { return &node_.ledger; }
  [[nodiscard]] const streams::CatalogSource* GetCatalog() const override {
    return &node_.catalog_source;
  }

 private:
  // A connection from its claim until it has ended.
  struct Client {
    static constexpr std::uint32_t kUsedBits = 48;

    std::uint64_t home : 16;         // the shard of its client ID
    std::uint64_t used : kUsedBits;  // the first shards that it has written to; see `high_used_`
  };
  struct LeaderTicket {
    std::uint32_t shard;
    std::uint64_t number;
  };

  // The shard that gets the request now; kNoShard if it has gone elsewhere or waits.
  using Target = std::uint32_t;
  static constexpr Target kNoShard = UINT32_MAX;

  void Forward(Request&& request);
  [[nodiscard]] Target Route(request::Claim& request);
  [[nodiscard]] Target Route(request::End& request);
  [[nodiscard]] Target Route(request::Subscribe& request);
  [[nodiscard]] Target Route(request::Unsubscribe& request);
  [[nodiscard]] Target Route(request::Publish& request);
  [[nodiscard]] Target Route(request::ReceiveQos2& request) const {
    return FindHome(request.origin.connection);
  }
  [[nodiscard]] Target Route(request::SetRetained& request);
  [[nodiscard]] Target Route(request::ScanRetained& request);
  [[nodiscard]] Target Route(request::ReadRetainedFloor& request);
  [[nodiscard]] static Target Route(request::ReadPicks& request) { return request.shard; }
  [[nodiscard]] Target Route(request::Append& request);
  [[nodiscard]] Target Route(request::StreamCall& request) const;
  // Only a proxy makes these two.
  [[nodiscard]] static Target Route(request::Resume& /*request*/) { return kNoShard; }
  [[nodiscard]] static Target Route(request::Resumed& /*request*/) { return kNoShard; }
  template <typename Acknowledgement>
  [[nodiscard]] Target Route(Acknowledgement& request) const {
    return FindHome(request.connection);
  }

  void SubmitTo(std::uint32_t shard, Request&& request);
  // Returns the shard of its client ID.
  std::uint32_t AddConnection(const session::ClaimRequest& claim);
  // The connection's end has to follow its writes in this shard. False if it has made no claim.
  bool NoteWrite(net::ConnectionHandle connection, std::uint32_t shard);
  // Returns the number of those shards that have not responded yet, or null if there are none.
  [[nodiscard]] std::shared_ptr<std::size_t> EndInOtherShards(net::ConnectionHandle connection);
  void NameRecipients(request::Publish& publish) const;

  // True if the event responds to a local leader or to the router itself, and not to a client.
  bool Intercept(Event& event, event::Ended& body);
  bool Intercept(Event& event, event::RetainedFloor& body);
  bool Intercept(Event& event, event::RetainedPage& body);
  bool Intercept(Event& event, event::StreamReply& body);
  template <typename Body>
  bool Intercept(Event& event, Body& body);

  NodeContext& node_;
  const ShardReplicas& shards_;
  RouteExchange& routes_;
  EventSink& clients_;
  const net::ConnectionHandle store_;  // StoreOf() this node
  EventHandler<RequestRouter, &RequestRouter::Deliver> scanned_pages_{*this};
  RetainedScanner scanner_;
  FloorReader floors_;
  PartitionFlags partition_flags_{*this, store_};
  ConnectionTree<Client> connections_;
  std::unordered_map<net::ConnectionHandle, std::set<std::uint32_t>> high_used_;
  ConnectionTree<Client> orphans_;  // those of the previous incarnation, until they have ended
  ConnectionMap<std::shared_ptr<std::size_t>> ending_;  // see EndInOtherShards()
  // A local leader's request carries a ticket of this node instead of its own.
  absl::flat_hash_map<std::uint64_t, LeaderTicket> leader_tickets_;
  std::uint64_t last_ticket_ = 0;
};

}  // namespace tern::replica
