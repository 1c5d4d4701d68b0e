// Answers of the store's leader to another node as bytes (FORMAT.md): the same calls at both ends.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/replica/office/operation_writer.h"
#include "broker/session/store.h"

namespace tern::replica {

// Writes each call behind the others. A message that deliveries in a row carry is written once.
class EventWriter final : public session::StoreEvents {
 public:
  [[nodiscard]] bool empty() const { return out_.text().empty(); }
  [[nodiscard]] std::size_t bytes() const { return out_.text().size(); }
  [[nodiscard]] std::vector<std::uint8_t> Take() {
    ForgetMessage();
    return out_.Take();
  }
  // Unlike Take(), lets the next delivery refer to the message of the last one. Call
  // ForgetMessage() unless both go into the same record, in this order.
  [[nodiscard]] Operation TakeOperation() { return out_.TakeOperation(); }
  void ForgetMessage() { last_ = {}; }
  void DetachAbove(std::size_t bytes) { out_.DetachAbove(bytes); }

  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) override;
  void OnTakenOver(net::ConnectionHandle connection) override;
  void OnEnded(net::ConnectionHandle connection) override;
  void OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) override;
  void OnUnsubscribed(net::ConnectionHandle connection,
                      std::span<const mqtt::Reason> codes) override;
  void OnPublished(session::Ticket ticket, bool matched) override;
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) override;
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) override;
  void OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) override;
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) override;
  void OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) override;
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) override;

 private:
  OperationWriter out_;
  session::MessageRef last_;  // held, so that no other message gets its place in memory
};

// As ReadRequests().
[[nodiscard]] bool ReadEvents(std::span<const std::uint8_t> bytes, session::StoreEvents& events,
                              BodyReceiver* bodies = nullptr);

}  // namespace tern::replica
