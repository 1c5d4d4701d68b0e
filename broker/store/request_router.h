// Hands the requests that reach one shard thread to its shards, and their events back to the client
// or the local leader that asked. It also does what takes several shards, for the clients of its
// own: reading floors, scanning retained messages, and ending a connection.
//
//   reactors, leaders -> RequestRouter -> ShardReplica  -> the shard's leader, on any node
//                                      -> RouteExchange -> ephemeral subscribers elsewhere
//                                      -> ShardLinks    -> the router of another thread
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "broker/store/leader/node_context.h"
#include "broker/store/partition_flags.h"
#include "broker/store/protocol/connection_map.h"
#include "broker/store/protocol/event.h"
#include "broker/store/protocol/numbered_queue.h"
#include "broker/store/protocol/request.h"
#include "broker/store/retained/floor_reader.h"
#include "broker/store/retained/retained_scanner.h"
#include "broker/store/shard_links.h"
#include "broker/store/split/split_router.h"

namespace tern::replica {

class ShardReplica;
using ShardReplicas = std::vector<std::unique_ptr<ShardReplica>>;  // of one thread

class RequestRouter {
 public:
  // `store` is complete before the first request.
  RequestRouter(Store& store, NodeContext& node, ShardLinks& links, EventSink& clients);

  // From a reactor, with the result of its ShardChooser.
  void Submit(std::uint32_t shard, Request&& request);
  // From the LeaderOutput of a shard of this thread.
  void SubmitFromLeader(std::uint32_t shard, Request&& request);
  // As it is, to a shard of any thread or to kToPeers.
  void SubmitTo(std::uint32_t shard, Request&& request);
  void CallStream(net::ConnectionHandle sender, streams::Call&& call);
  // From a shard, another node or another thread.
  void Deliver(Event&& event);
  // See SplitRouter.
  void Divide(std::uint32_t child);

  // Sends the reads of floors that have gathered.
  void Flush(std::uint64_t now_ms);
  // This node's incarnation has ended, and with it all connections.
  void DropRequests();
  [[nodiscard]] std::size_t held_ends() const { return held_ends_.size(); }

 private:
  struct LeaderTicket {
    std::uint32_t shard;
    std::uint64_t number;
  };
  // A fence may pass on another thread before its End arrives here.
  struct HeldEnd {
    std::optional<request::End> request;
    std::uint32_t passed = 0;
  };
  struct OpenFences {
    std::uint32_t home = 0;
    std::uint32_t count = 0;
  };

  // True if the request goes to the shard now.
  bool Prepare(std::uint32_t shard, request::End& request);
  bool Prepare(std::uint32_t shard, request::Subscribe& request);
  bool Prepare(std::uint32_t shard, request::Unsubscribe& request);
  bool Prepare(std::uint32_t shard, request::Publish& request) const;
  bool Prepare(std::uint32_t shard, request::ScanRetained& request);
  bool Prepare(std::uint32_t shard, request::ReadRetainedFloor& request);
  template <typename Kind>
  static bool Prepare(std::uint32_t /*shard*/, Kind& /*request*/) {
    return true;
  }

  bool PrepareFence(std::uint32_t shard, net::ConnectionHandle connection, std::uint32_t home);
  void ReportFence(net::ConnectionHandle connection, std::uint32_t home);
  void MaybeReleaseEnd(net::ConnectionHandle connection);
  void NameRecipients(request::Publish& publish) const;
  // For a request in the name of this node. The remainder tells which thread has made it.
  [[nodiscard]] session::Ticket MakeTicket(std::uint64_t number) const {
    return {self_, number * range_.loops + range_.loop};
  }
  // False, and does nothing, if `loop` is this one.
  bool ForwardEvent(std::uint64_t loop, Event& event);

  // True if the event responds to a local leader or to a router, and not to a client.
  bool Intercept(Event& event, event::Ended& body);
  bool Intercept(Event& event, event::RetainedFloor& body);
  bool Intercept(Event& event, event::RetainedPage& body);
  bool Intercept(Event& event, event::StreamReply& body);
  template <typename Body>
  bool Intercept(Event& event, Body& body);

  Store& store_;
  NodeContext& node_;
  ShardLinks& links_;
  const life::ShardRange range_;
  EventSink& clients_;
  const net::ConnectionHandle self_;  // StoreOf() this node
  EventHandler<RequestRouter, &RequestRouter::Deliver> scanned_pages_{*this};
  RetainedScanner scanner_;
  FloorReader floors_;
  PartitionFlags partition_flags_;
  SplitRouter splits_{store_, node_};
  ConnectionMap<HeldEnd> held_ends_;
  ConnectionMap<OpenFences> fences_;  // in the shards of this thread
  // A local leader's request carries a ticket of this node instead of its own.
  NumberedQueue<LeaderTicket> leader_tickets_;
};

}  // namespace tern::replica
