// Hands each event of the store to the part of the client that awaits it. An event for a client
// that has gone is ignored.
#pragma once

#include <cstdint>
#include <map>

#include "broker/session/handshake/bridge_login.h"
#include "broker/session/store.h"

namespace tern::session {

class Client;
class FilterRequest;
class Sessions;

class StoreDispatcher final : public StoreEvents {
 public:
  explicit StoreDispatcher(Sessions& sessions) : sessions_(sessions) {}

  void OnClaimed(net::ConnectionHandle connection, const ClaimAnswer& answer) override;
  void OnTakenOver(net::ConnectionHandle connection) override;
  void OnEnded(net::ConnectionHandle connection) override;
  void OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnUnsubscribed(net::ConnectionHandle connection,
                      std::span<const mqtt::Reason> codes) override;
  void OnPublished(Ticket ticket, bool matched) override;
  void OnRetainedSet(Ticket ticket, mqtt::Reason reason) override;
  void OnRetainedStored(Ticket ticket, const RetainedVersion& version) override;
  void OnRetainedFloor(Ticket ticket, const RetainedFloor& floor) override;
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) override;
  void OnDelivery(net::ConnectionHandle connection, const Delivery& delivery) override;
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const MessageRef> messages,
                      const std::optional<std::string>& next) override;
  void OnStreamReply(net::ConnectionHandle connection,
                     const std::shared_ptr<const streams::Reply>& reply) override;
  // The reply to RouteFeed::Await().
  void OnRoutesKnown(net::ConnectionHandle connection);

  // Sends a bridge the events of its client's connection; null ends that.
  void SetBridgeObserver(net::ConnectionHandle handle, BridgeObserver* observer);
  [[nodiscard]] BridgeObserver* FindBridgeObserver(net::ConnectionHandle handle) const;
  [[nodiscard]] const auto& bridge_observers() const noexcept { return bridge_observers_; }

  // For a page of a retained scan: from 1 to 2^31 - 1. A cancelled page may arrive after its replay
  // has gone, so replays cannot count for themselves.
  [[nodiscard]] std::uint32_t TakeScanNumber() {
    return last_scan_ = last_scan_ % 0x7FFF'FFFFU + 1;
  }

 private:
  [[nodiscard]] Client* FindConnected(net::ConnectionHandle connection) const;
  [[nodiscard]] FilterRequest* FindRequest(net::ConnectionHandle connection) const;
  void FinishRetained(Ticket ticket, mqtt::Reason reason, const RetainedVersion& version);

  Sessions& sessions_;
  std::map<std::uint64_t, BridgeObserver*> bridge_observers_;  // by raw handle
  std::uint32_t last_scan_ = 0;
};

}  // namespace tern::session
