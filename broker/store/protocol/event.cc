#include "broker/store/protocol/event.h"

#include "broker/store/protocol/visit.h"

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
    for (std::uint32_t i = 0; i < e.count; ++i) {
      events.OnPublished({connection, e.ticket + i}, e.matched);
    }
  }
  void operator()(event::Appended& e) const { events.OnPublished({connection, e.ticket}, true); }
  void operator()(event::StreamReply& e) const { events.OnStreamReply(connection, e.reply); }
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
    for (std::uint32_t i = 0; i < e.count; ++i) {
      events.OnQos2Released(connection, static_cast<std::uint16_t>(e.packet_id + i), e.reason);
    }
  }
  void operator()(event::Delivery& e) const {
    e.delivery.subscription_identifiers = e.subscription_identifiers;
    events.OnDelivery(connection, e.delivery);
  }
  void operator()(event::Release& e) const {
    for (std::uint32_t i = 0; i < e.count; ++i) events.OnRelease(connection, e.sequence + i);
  }
  void operator()(event::RetainedPage& e) const {
    events.OnRetainedPage(connection, e.scan, e.messages, e.next);
  }

  net::ConnectionHandle connection;
  session::StoreEvents& events;
};

}  // namespace

void DispatchEvent(Event& event, session::StoreEvents& events) {
  Visit(EventDispatcher{event.connection, events}, event.body);
}

}  // namespace tern::replica
