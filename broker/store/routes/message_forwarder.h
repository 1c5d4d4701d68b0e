// Forwards messages to the ephemeral clients of other nodes, and delivers theirs to this node's.
//
// A publish of QoS 1 or 2 is answered when the peer has the message or is down, however long that
// takes: after an earlier answer the client could continue on another node and overtake it, and it
// would be lost if this node died (G3, G4). For the same reason the end of a connection waits for
// its messages. Only the directory says that a peer is down: a firewall can refuse connections to a
// node that goes on serving its subscribers.
//
// A message with a large payload waits in the BodySender, with the later messages of its publisher
// or outbox.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/routing/index.h"
#include "broker/session/route/publisher.h"
#include "broker/session/store.h"
#include "broker/store/body/body_sender.h"
#include "broker/store/protocol/delivered_items.h"
#include "broker/store/protocol/request.h"
#include "broker/store/routes/peer_stream.h"

namespace tern::replica {

class MessageForwarder {
 public:
  struct Environment {
    const routing::Index& index;
    session::Publisher& publisher;
    mqtt::FrameBuilder& frames;
    session::Counters& counters;
    BodyEnvironment& bodies;
    DeliveredItems& delivered;
    // Answers a ticket of Forward(), perhaps from within it.
    std::function<void(const session::Ticket& ticket)> published;
    NodeNumber self = {};
  };

  explicit MessageForwarder(Environment environment) : environment_(std::move(environment)) {}

  // `stream` is valid until RemovePeer(), which answers all tickets.
  void AddPeer(NodeNumber node, PeerStream& stream);
  void RemovePeer(NodeNumber node);
  [[nodiscard]] const PeerStream* FindStream(NodeNumber node) const {
    const auto found = peers_.find(node);
    return found == peers_.end() ? nullptr : &found->second.stream;
  }

  // To the node that `publish.to` names. With `recipients` it is an outbox item for one ephemeral
  // member of a group, and that node may be this one.
  void Forward(const request::Publish& publish);
  // A message from a peer.
  void Deliver(const Envelope& envelope, const mqtt::MessageView& message,
               const SharedBytes& shared_payload);

  // Calls `done`, perhaps at once, when the connection's messages have reached their peers.
  void AwaitMessages(net::ConnectionHandle connection, std::function<void()> done);

  // Once per turn.
  void Flush(std::uint64_t now_ms);
  // Answers tickets, and calls those of AwaitMessages() that have waited long enough.
  void ReleaseWaiters();

 private:
  using Countdown = std::shared_ptr<const std::size_t>;
  struct Unacknowledged {
    std::uint64_t record = 0;
    session::Ticket ticket;                       // number 0: no answer is wanted
    std::shared_ptr<std::size_t> countdown = {};  // set to 0 by the acknowledgement
  };
  struct Peer {
    Peer(PeerStream& to, BodyEnvironment& bodies) : stream(to), sender(to, bodies) {}

    PeerStream& stream;
    BodySender sender;
    std::deque<Unacknowledged> unacknowledged;
  };
  struct PendingEnd {
    std::vector<PeerStream::Receipt> receipts;
    std::vector<Countdown> countdowns;
    std::function<void()> done;
  };

  void Send(NodeNumber node, const Envelope& envelope, const mqtt::MessageView& message,
            const SharedBytes& shared_payload, const session::Ticket& ticket);
  // Notes that the stream's open record has a message.
  static void TrackMessage(Peer& peer, const session::Ticket& ticket,
                           net::ConnectionHandle publisher, mqtt::QoS qos);
  [[nodiscard]] static Countdown AwaitHeldMessages(Peer& peer, net::ConnectionHandle connection);
  void CompleteMessage(const Unacknowledged& message) const;
  [[nodiscard]] bool IsReady(const PendingEnd& end) const;

  const Environment environment_;
  std::map<NodeNumber, Peer> peers_;
  std::vector<PendingEnd> ends_;
};

}  // namespace tern::replica
