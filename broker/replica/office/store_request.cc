#include "broker/replica/office/store_request.h"

#include <utility>

namespace tern::replica {
namespace {

struct RequestDispatcher {
  void operator()(request::Claim& r) const { store.Claim(std::move(*r.claim)); }
  void operator()(request::End& r) const { store.End(r.end); }
  void operator()(request::Subscribe& r) const {
    store.Subscribe(r.connection, std::move(r.subscriptions));
  }
  void operator()(request::Unsubscribe& r) const {
    store.Unsubscribe(r.connection, std::move(r.filters));
  }
  void operator()(request::Publish& r) const {
    store.Publish(r.to, r.message->view(), r.message->shared_payload(), r.origin, r.slots, r.stamp,
                  r.ticket);
  }
  void operator()(request::ReceiveQos2& r) const {
    store.ReceiveQos2(r.origin, r.packet_id, r.message->view(), r.message->shared_payload(),
                      r.ticket);
  }
  void operator()(request::ReleaseQos2& r) const { store.ReleaseQos2(r.connection, r.packet_id); }
  void operator()(request::Finished& r) const { store.Finished(r.connection, r.sequence); }
  void operator()(request::Received& r) const { store.Received(r.connection, r.sequence); }
  void operator()(request::SetRetained& r) const {
    store.SetRetained(r.message->view(), r.message->shared_payload(), r.ticket);
  }
  void operator()(request::ScanRetained& r) const {
    store.ScanRetained(r.connection, r.scan, r.filter, r.cursor, r.count);
  }
  void operator()(request::ReadRetainedFloor& r) const {
    store.ReadRetainedFloor(r.ticket, r.filters);
  }

  session::Store& store;
};

}  // namespace

void DispatchRequest(StoreRequest&& request, session::Store& store) {
  std::visit(RequestDispatcher{store}, request);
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
