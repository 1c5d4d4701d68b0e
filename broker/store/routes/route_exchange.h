// The facade of everything that nodes exchange beside the store: routes, and messages for ephemeral
// clients. It owns one numbered stream to and from each peer, so a route arrives before a message
// that was sent after it, and a broken connection loses nothing.
//
//   index changed          -> RouteAdvertiser  -> stream -> the peer's RouteTable -> its index
//   publish matched a peer -> MessageForwarder -> stream -> the peer's reactors
//
// Records with only messages of QoS 0 are acknowledged in bulk, because an acknowledgement costs
// both nodes about as much as the record. Used on the first shard thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "broker/store/protocol/live_nodes.h"
#include "broker/store/protocol/slice.h"
#include "broker/store/routes/message_forwarder.h"
#include "broker/store/routes/route_advertiser.h"
#include "broker/store/routes/route_table.h"

namespace tern::replica {

class RouteExchange final : private wire::Taker {
 public:
  struct Environment {
    NodeNumber self;
    wire::StreamPort* port;  // null on a standalone node
    routing::Index& index;
    RouteTable& table;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
    BodyEnvironment& bodies;
    DeliveredItems& delivered;
    // Answers a ticket of Publish(), perhaps from within it.
    std::function<void(const session::Ticket& ticket)> published;
    // A peer has announced that it leads a shard, in the newest known term.
    std::function<void(std::uint32_t shard, const std::string& node, std::uint64_t term)> led = {};
    std::size_t slice_items = kSliceItems;
  };

  explicit RouteExchange(const Environment& environment);
  ~RouteExchange() override;

  // A new incarnation of this node. Removes all peers.
  void Begin(std::uint64_t incarnation);
  // `up`: it may accept publishes already.
  void Add(NodeNumber node, const std::string& name, std::uint64_t incarnation, bool up);
  // A peer, or this node.
  void SetUp(NodeNumber node);
  void Remove(NodeNumber node);
  // Any thread, as of the last turn. This node has the routes of the peer's clients.
  [[nodiscard]] bool Heard(NodeNumber node) const {
    return states_[node.raw()] >= PeerState::kHeard;
  }
  // And the peer has this node's.
  [[nodiscard]] bool IsSynced(NodeNumber node) const {
    return states_[node.raw()] == PeerState::kSynced;
  }
  // Null if the node is not a peer.
  [[nodiscard]] const PeerStream* FindStream(NodeNumber node) const {
    return forwarder_.FindStream(node);
  }

  // Routes; see RouteAdvertiser.
  void BecomeLeader(std::uint32_t shard, std::uint64_t term, std::uint64_t step_downs) {
    advertiser_.BecomeLeader(shard, term, step_downs);
  }
  void RouteChanged(std::string_view share, std::string_view filter) {
    advertiser_.AdvertiseChange(RouteOwner::Node(), {share, filter});
  }
  void StoreRouteChanged(std::uint32_t shard, const RouteKey& key) {
    advertiser_.AdvertiseChange(RouteOwner::Shard(shard), key);
  }
  void RepeatRoute(std::uint32_t shard, const RouteKey& key) {
    advertiser_.RepeatRoute(shard, key);
  }
  void Await(std::function<void()> done) { advertiser_.AwaitRoutes(std::move(done)); }
  // See RouteAdvertiser.
  [[nodiscard]] bool HasSentAll(std::uint32_t shard) const { return advertiser_.HasSentAll(shard); }
  [[nodiscard]] const Histogram& barrier_seconds() const { return advertiser_.barrier_seconds(); }
  [[nodiscard]] const Counter& routes_sent() const { return advertiser_.routes_sent(); }
  [[nodiscard]] std::uint64_t CountScanned() const { return environment_.index.Stats().enumerated; }

  // Messages; see MessageForwarder.
  void Publish(const request::Publish& publish) { forwarder_.Forward(publish); }
  void AwaitMessagesOf(net::ConnectionHandle connection, std::function<void()> done) {
    forwarder_.AwaitMessages(connection, std::move(done));
  }

  // Answers tickets, and calls those of Await() and AwaitMessagesOf() that have waited long enough.
  void ReleaseWaiters(std::uint64_t now_ms);
  // At the end of a turn.
  void Flush(std::uint64_t now_ms);
  // Work is left for the next turn, which should come at once.
  [[nodiscard]] bool busy() const { return table_.busy() || advertiser_.busy(); }

 private:
  class Peer;
  enum class PeerState : std::uint8_t { kUnheard, kHeard, kSynced };

  void Take(const std::string& name, const stream::Record& record) override;

  const Environment environment_;
  std::map<NodeNumber, std::unique_ptr<Peer>> peers_;  // The parts below refer to their streams.
  RouteTable& table_;
  std::array<std::atomic<PeerState>, kNodesMax> states_{};
  RouteAdvertiser advertiser_;
  MessageForwarder forwarder_;
  std::uint64_t incarnation_ = 0;
  std::uint64_t last_epoch_ = 0;
  std::uint64_t now_ms_ = 0;
};

}  // namespace tern::replica
