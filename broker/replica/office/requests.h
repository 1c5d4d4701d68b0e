// Requests of a node to the store's leader as bytes (FORMAT.md): the same calls at both ends.
//
//   Office calls -> RequestWriter -> bytes ... ReadRequests -> Office calls
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/leader/office.h"
#include "broker/replica/office/operation_writer.h"

namespace tern::replica {

// Writes each call behind the others. No state but the bytes.
class RequestWriter final : public Office {
 public:
  [[nodiscard]] std::vector<std::uint8_t> Take() { return out_.Take(); }
  [[nodiscard]] Operation TakeOperation() { return out_.TakeOperation(); }
  void DetachAbove(std::size_t bytes) { out_.DetachAbove(bytes); }

  void Claim(session::ClaimRequest request) override;
  void End(const session::EndRequest& request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
  // Slots mean nothing to another node: see PublishUnmatched().
  void Publish(routing::Destination shard, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket) override;
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override;
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count) override;
  // Asks for all shards of the set, whatever the filters.
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override;
  void Resume(const ResumeRequest& request) override;
  void Resumed(NodeNumber node) override;
  void PublishUnmatched(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                        const session::Origin& origin, const Unmatched& unmatched,
                        session::Ticket ticket, RequestNumber number) override;
  void Retain(const mqtt::MessageView& message, const SharedBytes& shared_payload,
              session::Ticket ticket, RequestNumber number) override;

 private:
  OperationWriter out_;
};

// Carries out the requests in order. False: the bytes are no such row; what stood before is done.
[[nodiscard]] bool ReadRequests(std::span<const std::uint8_t> bytes, Office& office,
                                BodyReceiver* bodies = nullptr);

// Whether one encoded request concerns only its connection's session, and so only that shard.
[[nodiscard]] bool IsSessionRequest(std::span<const std::uint8_t> request);

// Replaces the number in one encoded publish or retain request that has a number.
void RenumberRequest(std::span<std::uint8_t> request, RequestNumber number);

}  // namespace tern::replica
