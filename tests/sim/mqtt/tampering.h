// Between the store and the sessions: passes everything on, or plants a fault in what clients are
// sent.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/session/store.h"
#include "tests/sim/mqtt/fault.h"

namespace tern::sim::mqtt {

class Tampering final : public session::StoreEvents {
 public:
  Tampering(session::StoreEvents& events, Fault fault) : events_(events), fault_(fault) {}

  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) override;
  void OnTakenOver(net::ConnectionHandle connection) override;
  void OnEnded(net::ConnectionHandle connection) override;
  void OnSubscribed(net::ConnectionHandle connection,
                    std::span<const tern::mqtt::Reason> codes) override;
  void OnUnsubscribed(net::ConnectionHandle connection,
                      std::span<const tern::mqtt::Reason> codes) override;
  void OnPublished(session::Ticket ticket, bool matched) override;
  void OnRetainedSet(session::Ticket ticket, tern::mqtt::Reason reason) override;
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override {
    events_.OnRetainedStored(ticket, version);
  }
  void OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) override {
    events_.OnRetainedFloor(ticket, floor);
  }
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      tern::mqtt::Reason reason) override;
  void OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) override;
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override;

 private:
  session::StoreEvents& events_;
  const Fault fault_;
  std::uint64_t deliveries_ = 0;
  std::uint64_t last_sequence_ = 0;
  std::map<std::string, session::MessageRef> first_pages_;  // topic -> an older retained value
};

}  // namespace tern::sim::mqtt
