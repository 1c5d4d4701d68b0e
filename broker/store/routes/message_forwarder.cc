#include "broker/store/routes/message_forwarder.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "broker/store/body/operation_writer.h"
#include "broker/store/protocol/backlog.h"

namespace tern::replica {
namespace {

// An outbox's items are deduplicated by their highest number, so they keep their order.
constexpr BodySender::Key kOutboxKeys = std::uint64_t{1} << 32U;

}  // namespace

void MessageForwarder::AddPeer(NodeNumber node, PeerStream& stream) {
  peers_.try_emplace(node, stream, environment_.bodies);
}

void MessageForwarder::RemovePeer(NodeNumber node) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) return;
  found->second.sender.Close();
  for (const Unacknowledged& message : found->second.unacknowledged) CompleteMessage(message);
  peers_.erase(found);
}

void MessageForwarder::Forward(const request::Publish& publish) {
  const RequestNumber& number = publish.number;
  Envelope envelope{{number.source, number.number, number.oldest}, publish.origin, false, {}};
  if (publish.recipients != nullptr) {
    envelope.groups = publish.recipients->groups;
    envelope.is_logged_pick = true;
  }
  for (const session::SlotPick& pick : publish.slots) {
    if (!pick.shared()) {
      envelope.plain = true;
    } else if (std::string group = environment_.index.GroupAt(pick.slot, publish.stamp);
               !group.empty()) {
      envelope.groups.push_back(std::move(group));
    }
  }
  const NodeNumber node(publish.to.number());
  const session::StoredMessage& message = *publish.message.get();
  if (node != environment_.self)
    return Send(node, envelope, message.view(), message.shared_payload(), publish.ticket);
  Deliver(envelope, message.view(), message.shared_payload());
  environment_.published(publish.ticket);
}

void MessageForwarder::Send(NodeNumber node, const Envelope& envelope,
                            const mqtt::MessageView& message, const SharedBytes& shared_payload,
                            const session::Ticket& ticket) {
  const auto found = peers_.find(node);
  if (found == peers_.end()) {
    // It was declared down after the match.
    if (ticket.number != 0) environment_.published(ticket);
    return;
  }
  Peer& peer = found->second;
  if (message.qos == mqtt::QoS::k0 && peer.sender.GetBacklog(shared_payload) > kBacklogMax) {
    environment_.counters.Drop(session::DropReason::kHandoffFull);
    if (ticket.number != 0) environment_.published(ticket);  // An outbox would wait for ever.
    return;
  }
  const Source& item = envelope.item;
  const session::Origin& origin = envelope.origin;
  const std::size_t inline_max = environment_.bodies.limits.chunk_bytes;
  const BodySender::Key key =
      item.oldest == 0 ? BodySender::GetKey(origin.connection) : kOutboxKeys + item.id.raw();
  if (message.payload.size() <= inline_max && !peer.sender.IsHeld(key)) {
    EncodeEnvelope(peer.stream.out(), envelope);
    Write(peer.stream.out(), message);
    TrackMessage(peer, ticket, origin.connection, message.qos);
    return peer.stream.Operation();
  }
  OperationWriter held;
  EncodeEnvelope(held, envelope);
  held.DetachAbove(inline_max);
  held.PutMessage(message, shared_payload);
  peer.sender.Hold(key, held.TakeOperation(),
                   [&peer, ticket, publisher = origin.connection,
                    qos = message.qos](const Operation& operation) {
                     TrackMessage(peer, ticket, publisher, qos);
                     peer.sender.Write(operation);
                   });
}

void MessageForwarder::TrackMessage(Peer& peer, const session::Ticket& ticket,
                                    net::ConnectionHandle publisher, mqtt::QoS qos) {
  const std::uint64_t record = peer.stream.next();
  std::deque<Unacknowledged>& messages = peer.unacknowledged;
  if (ticket.number != 0) {
    messages.push_back({record, ticket});
    if (qos == mqtt::QoS::k0) peer.stream.RequestAcknowledgement();
    return;
  }
  const bool is_tracked = !messages.empty() && messages.back().record == record &&
                          messages.back().ticket.connection == publisher;
  if (publisher && !is_tracked) messages.push_back({record, {publisher, 0}});
}

void MessageForwarder::Deliver(const Envelope& envelope, const mqtt::MessageView& message,
                               const SharedBytes& shared_payload) {
  std::vector<routing::Slot> groups;
  for (const std::string_view group : envelope.groups) {
    if (envelope.is_logged_pick && !environment_.delivered.Insert(envelope.item, group)) continue;
    const std::size_t slash = group.find('/');
    environment_.index.Look(
        group.substr(0, slash), group.substr(slash + 1),
        [&groups](const routing::EnumeratedFilter& found) { groups.push_back(found.slot); });
  }
  session::Publisher::Share share{routing::Destination::Kind::kReactor, false, groups};
  if (!envelope.is_logged_pick)
    share.plain = environment_.delivered.Insert(envelope.item) && envelope.plain;
  // If its last member has left, this node picks again, unless a new leader may do that too.
  if (envelope.is_logged_pick || envelope.item.oldest == 0) {
    share.fallback = routing::Destination::Reactor(FirstReactorOf(environment_.self));
  }
  session::Publication publication(message, shared_payload, envelope.origin, environment_.frames);
  environment_.publisher.PublishShare(publication, share, {});
}

void MessageForwarder::AwaitMessages(net::ConnectionHandle connection, std::function<void()> done) {
  PendingEnd end{{}, {}, std::move(done)};
  for (auto& [node, peer] : peers_) {
    if (peer.sender.IsHeld(BodySender::GetKey(connection))) {
      end.countdowns.push_back(AwaitHeldMessages(peer, connection));
      continue;
    }
    const auto last = std::find_if(
        peer.unacknowledged.rbegin(), peer.unacknowledged.rend(),
        [connection](const Unacknowledged& each) { return each.ticket.connection == connection; });
    if (last == peer.unacknowledged.rend()) continue;
    end.receipts.push_back({node, peer.stream.epoch(), last->record});
    if (last->ticket.number == 0) peer.stream.RequestAcknowledgement();
  }
  if (IsReady(end)) return end.done();
  ends_.push_back(std::move(end));
}

MessageForwarder::Countdown MessageForwarder::AwaitHeldMessages(Peer& peer,
                                                                net::ConnectionHandle connection) {
  const auto countdown = std::make_shared<std::size_t>(1);
  peer.sender.Hold(BodySender::GetKey(connection), {}, [&peer, countdown](const Operation&) {
    peer.stream.RequestAcknowledgement();
    peer.unacknowledged.push_back({peer.stream.last(), {}, countdown});
  });
  return countdown;
}

bool MessageForwarder::IsReady(const PendingEnd& end) const {
  const auto is_pending = [this](const PeerStream::Receipt& receipt) {
    const auto peer = peers_.find(receipt.node);
    return peer != peers_.end() && peer->second.stream.IsPending(receipt);
  };
  return std::ranges::all_of(end.countdowns, [](const Countdown& left) { return *left == 0; }) &&
         std::ranges::none_of(end.receipts, is_pending);
}

void MessageForwarder::CompleteMessage(const Unacknowledged& message) const {
  if (message.ticket.number != 0) environment_.published(message.ticket);
  if (message.countdown != nullptr) *message.countdown = 0;
}

void MessageForwarder::Flush(std::uint64_t now_ms) {
  for (auto& [node, peer] : peers_) peer.sender.Flush(now_ms);
}

void MessageForwarder::ReleaseWaiters() {
  for (auto& [node, peer] : peers_) {
    while (!peer.unacknowledged.empty() &&
           peer.unacknowledged.front().record <= peer.stream.answered()) {
      CompleteMessage(peer.unacknowledged.front());
      peer.unacknowledged.pop_front();
    }
  }
  if (ends_.empty()) return;
  const auto first_ready = std::stable_partition(
      ends_.begin(), ends_.end(), [this](const PendingEnd& end) { return !IsReady(end); });
  const std::vector<PendingEnd> ready(std::make_move_iterator(first_ready),
                                      std::make_move_iterator(ends_.end()));
  ends_.erase(first_ready, ends_.end());
  for (const PendingEnd& end : ready) end.done();
}

}  // namespace tern::replica
