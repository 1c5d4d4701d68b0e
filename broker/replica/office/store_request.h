// The requests of session::Store as values that own their data, so that they can be queued or moved
// to another thread. A relay derives from RequestSink and implements one function.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "broker/session/store.h"

namespace tern::replica {

// session::Store documents each of them.
namespace request {

struct Claim {
  explicit Claim(session::ClaimRequest request)
      : claim(std::make_unique<session::ClaimRequest>(std::move(request))) {}

  std::unique_ptr<session::ClaimRequest> claim;  // Boxed, or it would triple every request's size.
};
struct End {
  session::EndRequest end;
};
struct Subscribe {
  net::ConnectionHandle connection;
  std::vector<session::Subscription> subscriptions;
};
struct Unsubscribe {
  net::ConnectionHandle connection;
  std::vector<std::string> filters;
};
struct Publish {
  routing::Destination to;
  routing::Stamp stamp;
  session::MessageRef message;
  session::Origin origin;
  absl::InlinedVector<session::SlotPick, 2> slots;
  session::Ticket ticket;
};
struct ReceiveQos2 {
  session::Origin origin;
  std::uint16_t packet_id = 0;
  session::MessageRef message;
  session::Ticket ticket;
};
struct ReleaseQos2 {
  net::ConnectionHandle connection;
  std::uint16_t packet_id = 0;
};
struct Finished {
  net::ConnectionHandle connection;
  std::uint64_t sequence = 0;
};
struct Received {
  net::ConnectionHandle connection;
  std::uint64_t sequence = 0;
};
struct SetRetained {
  session::MessageRef message;
  session::Ticket ticket;
};
struct ScanRetained {
  net::ConnectionHandle connection;
  std::uint32_t scan = 0;
  std::uint32_t count = 0;
  std::string filter;
  std::string cursor;
};
struct ReadRetainedFloor {
  session::Ticket ticket;
  std::vector<std::string> filters;
};

}  // namespace request

using StoreRequest =
    std::variant<request::Claim, request::End, request::Subscribe, request::Unsubscribe,
                 request::Publish, request::ReceiveQos2, request::ReleaseQos2, request::Finished,
                 request::Received, request::SetRetained, request::ScanRetained,
                 request::ReadRetainedFloor>;

// Makes the call that `request` stands for.
void DispatchRequest(StoreRequest&& request, session::Store& store);

// A Store that turns each call into a value.
class RequestSink : public session::Store {
 public:
  virtual void Submit(StoreRequest&& request) = 0;

  void Claim(session::ClaimRequest claim) override;
  void End(const session::EndRequest& end) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
  void Publish(routing::Destination to, const mqtt::MessageView& message,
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
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override;
};

}  // namespace tern::replica
