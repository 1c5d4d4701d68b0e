#include "broker/store/protocol/event.h"

namespace tern::replica {
namespace {

struct EventDispatcher {
  void operator()(event::Claimed& e) const { events.OnClaimed(connection, e.answer); }
  void operator()(event::TakenOver&) const { events.OnTakenOver(connection); }
  void operator()(event::Picks&) const {}
  void operator()(event::Ended&) const { events.OnEnded(connection); }
  void operator()(event::Subscribed& e) const { events.OnSubscribed(connection, e.codes); }
  void operator()(event::Unsubscribed& e) const { events.OnUnsubscribed(connection, e.codes); }
  void operator()(event::Published& e) const {
    events.OnPublished({connection, e.ticket}, e.matched);
  }
  void operator()(event::RetainedSet& e) const {
    events.OnRetainedSet({connection, e.ticket}, e.reason);
  }
  void operator()(event::RetainedStored& e) const {
    events.OnRetainedStored({connection, e.ticket}, e.version);
  }
  void operator()(event::RetainedFloor& e) const {
    events.OnRetainedFloor({connection, e.ticket}, e.floor);
  }
  void operator()(event::Qos2Released& e) const {
    events.OnQos2Released(connection, e.packet_id, e.reason);
  }
  void operator()(event::Delivery& e) const {
    e.delivery.subscription_identifiers = e.subscription_identifiers;
    events.OnDelivery(connection, e.delivery);
  }
  void operator()(event::Release& e) const { events.OnRelease(connection, e.sequence); }
  void operator()(event::RetainedPage& e) const {
    events.OnRetainedPage(connection, e.scan, e.messages, e.next);
  }

  net::ConnectionHandle connection;
  session::StoreEvents& events;
};

}  // namespace

void DispatchEvent(Event& event, session::StoreEvents& events) {
  std::visit(EventDispatcher{event.connection, events}, event.body);
}

void EventSink::OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) {
  Submit({connection, event::Claimed{answer}});
}

void EventSink::OnTakenOver(net::ConnectionHandle connection) {
  Submit({connection, event::TakenOver{}});
}

void EventSink::OnEnded(net::ConnectionHandle connection) {
  Submit({connection, event::Ended{}});
}

void EventSink::OnSubscribed(net::ConnectionHandle connection,
                             std::span<const mqtt::Reason> codes) {
  Submit({connection, event::Subscribed{{codes.begin(), codes.end()}}});
}

void EventSink::OnUnsubscribed(net::ConnectionHandle connection,
                               std::span<const mqtt::Reason> codes) {
  Submit({connection, event::Unsubscribed{{codes.begin(), codes.end()}}});
}

void EventSink::OnPublished(session::Ticket ticket, bool matched) {
  Submit({ticket.connection, event::Published{ticket.number, matched}});
}

void EventSink::OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) {
  Submit({ticket.connection, event::RetainedSet{ticket.number, reason}});
}

void EventSink::OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) {
  Submit({ticket.connection, event::RetainedStored{ticket.number, version}});
}

void EventSink::OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) {
  Submit({ticket.connection, event::RetainedFloor{ticket.number, floor}});
}

void EventSink::OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                               mqtt::Reason reason) {
  Submit({connection, event::Qos2Released{packet_id, reason}});
}

void EventSink::OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) {
  const std::span<const std::uint32_t> identifiers = delivery.subscription_identifiers;
  Submit({connection, event::Delivery{delivery, {identifiers.begin(), identifiers.end()}}});
}

void EventSink::OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) {
  Submit({connection, event::Release{sequence}});
}

void EventSink::OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                               std::span<const session::MessageRef> messages,
                               const std::optional<std::string>& next) {
  Submit({connection, event::RetainedPage{scan, {messages.begin(), messages.end()}, next}});
}

}  // namespace tern::replica
