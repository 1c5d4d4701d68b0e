#include "broker/store/protocol/request.h"

#include <utility>

namespace tern::replica {

const session::MessageRef* FindMessage(const Request& request) {
  if (const auto* const publish = std::get_if<request::Publish>(&request)) return &publish->message;
  if (const auto* const qos2 = std::get_if<request::ReceiveQos2>(&request)) return &qos2->message;
  const auto* const write = std::get_if<request::SetRetained>(&request);
  return write == nullptr ? nullptr : &write->message;
}

session::MessageRef* FindMessage(Request& request) {
  return const_cast<session::MessageRef*>(FindMessage(std::as_const(request)));
}

void RequestSink::Claim(session::ClaimRequest claim) {
  request::Claim boxed(std::move(claim));
  Submit(std::move(boxed));
}

void RequestSink::End(const session::EndRequest& end) {
  Submit(request::End{end});
}

void RequestSink::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  Submit(request::Subscribe{connection, std::move(subscriptions)});
}

void RequestSink::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  Submit(request::Unsubscribe{connection, std::move(filters)});
}

void RequestSink::Publish(routing::Destination to, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload, const session::Origin& origin,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp,
                          session::Ticket ticket) {
  Submit(request::Publish{to,
                          stamp,
                          session::MessageRef(message, shared_payload),
                          origin,
                          {slots.begin(), slots.end()},
                          ticket});
}

void RequestSink::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                              const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  Submit(request::ReceiveQos2{origin, packet_id, session::MessageRef(message, shared_payload),
                              ticket});
}

void RequestSink::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  Submit(request::ReleaseQos2{connection, packet_id});
}

void RequestSink::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  Submit(request::Finished{connection, sequence});
}

void RequestSink::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  Submit(request::Received{connection, sequence});
}

void RequestSink::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  Submit(request::SetRetained{session::MessageRef(message, shared_payload), ticket});
}

void RequestSink::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                               std::string_view filter, std::string_view cursor,
                               std::uint32_t count) {
  Submit(request::ScanRetained{connection, scan, count, std::string(filter), std::string(cursor)});
}

void RequestSink::ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) {
  Submit(request::ReadRetainedFloor{ticket, {filters.begin(), filters.end()}});
}

}  // namespace tern::replica
