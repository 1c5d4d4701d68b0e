#include "broker/session/reactor/store_dispatcher.h"

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

using mqtt::Reason;
using net::ConnectionHandle;

Client* StoreDispatcher::FindConnected(ConnectionHandle connection) const {
  Client* const client = sessions_.Find(connection);
  return client != nullptr && client->phase == Phase::kConnected ? client : nullptr;
}

FilterRequest* StoreDispatcher::FindRequest(ConnectionHandle connection) const {
  const Client* const client = FindConnected(connection);
  return client == nullptr ? nullptr : client->request();
}

void StoreDispatcher::OnClaimed(ConnectionHandle connection, const ClaimAnswer& answer) {
  Client* const client = sessions_.Find(connection);
  if (client != nullptr && client->phase == Phase::kClaiming)
    client->handshake()->OnClaimed(answer);
}

void StoreDispatcher::OnTakenOver(ConnectionHandle connection) {
  Client* const client = sessions_.Find(connection);
  if (client == nullptr) return;
  if (!client->is_own_bridge && !client->connection.half_closed()) {
    sessions_.counters().taken_over.Add();
  }
  client->ending().Close(Reason::kSessionTakenOver,
                         "another client connected with the same client identifier [MQTT-3.1.4-3]",
                         net::CloseCause::kTakenOver);
}

void StoreDispatcher::OnEnded(ConnectionHandle connection) {
  Client* const client = sessions_.Find(connection);
  if (client != nullptr && client->phase == Phase::kEnding) client->ending().CloseAfterDisconnect();
}

void StoreDispatcher::OnSubscribed(ConnectionHandle connection, std::span<const Reason> codes) {
  if (BridgeObserver* bridge = FindBridgeObserver(connection)) return bridge->OnSubscribed(codes);
  if (FilterRequest* request = FindRequest(connection)) request->OnSubscribed(codes);
}

void StoreDispatcher::OnUnsubscribed(ConnectionHandle connection, std::span<const Reason> codes) {
  if (FilterRequest* request = FindRequest(connection)) request->SendUnsuback(codes);
}

void StoreDispatcher::OnRoutesKnown(ConnectionHandle connection) {
  if (FilterRequest* request = FindRequest(connection)) request->OnRoutesKnown();
}

void StoreDispatcher::OnRetainedFloor(Ticket ticket, const RetainedFloor& floor) {
  if (FilterRequest* request = FindRequest(ticket.connection)) request->OnRetainedFloor(floor);
}

void StoreDispatcher::OnPublished(Ticket ticket, bool matched) {
  Client* const client = sessions_.Find(ticket.connection);
  if (client == nullptr || client->inbound.pending() == nullptr) return;
  client->inbound.pending()->OnPublished(ticket.number, matched);
  client->ContinueEnding();
}

void StoreDispatcher::OnRetainedSet(Ticket ticket, Reason reason) {
  FinishRetained(ticket, reason, {});
}

void StoreDispatcher::OnRetainedStored(Ticket ticket, const RetainedVersion& version) {
  FinishRetained(ticket, Reason::kSuccess, version);
}

void StoreDispatcher::FinishRetained(Ticket ticket, Reason reason, const RetainedVersion& version) {
  Client* const client = sessions_.Find(ticket.connection);
  if (client == nullptr || client->inbound.pending() == nullptr) return;
  client->inbound.pending()->OnRetainedSet(ticket.number, reason, version);
  client->ContinueEnding();
}

void StoreDispatcher::OnQos2Released(ConnectionHandle connection, std::uint16_t packet_id,
                                     Reason reason) {
  if (Client* client = sessions_.Find(connection)) client->inbound.OnReleased(packet_id, reason);
}

// A bridge has no window while its remote broker is away. The store then sends it only QoS 0 and
// the PUBRELs that it owes.
void StoreDispatcher::OnDelivery(ConnectionHandle connection, const Delivery& delivery) {
  Client* const client = FindConnected(connection);
  if (client == nullptr) return;
  if (client->terms.send_window != 0) return client->outbound.DeliverDurable(delivery);
  sessions_.recorder().CountDrop(*client, Direction::kToClient, DropReason::kOffline,
                                 delivery.message->view().topic);
}

void StoreDispatcher::OnRelease(ConnectionHandle connection, std::uint64_t sequence) {
  Client* const client = FindConnected(connection);
  if (client != nullptr && client->terms.send_window != 0) client->outbound.Release(sequence);
}

void StoreDispatcher::OnRetainedPage(ConnectionHandle connection, std::uint32_t scan,
                                     std::span<const MessageRef> messages,
                                     const std::optional<std::string>& next) {
  if (BridgeObserver* bridge = FindBridgeObserver(connection)) {
    return bridge->OnRetainedPage(messages, next);
  }
  const Client* const client = FindConnected(connection);
  if (client != nullptr && client->is_replaying) client->replay()->OnPage(scan, messages, next);
}

void StoreDispatcher::OnStreamReply(ConnectionHandle connection,
                                    const std::shared_ptr<const streams::Reply>& reply) {
  Client* const client = sessions_.Find(connection);
  if (client == nullptr || client->outbound.streams() == nullptr) return;
  client->outbound.streams()->TakeReply(reply);
  client->PumpStreams();
}

void StoreDispatcher::SetBridgeObserver(ConnectionHandle handle, BridgeObserver* observer) {
  if (observer == nullptr) {
    bridge_observers_.erase(handle.raw());
  } else {
    bridge_observers_[handle.raw()] = observer;
  }
}

BridgeObserver* StoreDispatcher::FindBridgeObserver(ConnectionHandle handle) const {
  const auto found = bridge_observers_.find(handle.raw());
  return found == bridge_observers_.end() ? nullptr : found->second;
}

}  // namespace tern::session
