// The events of session::StoreEvents as values that own their data, so that they can be queued or
// moved to another thread. A relay derives from EventSink and implements one function.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/session/store.h"
#include "broker/store/upgrade/shard_upgrade.h"

namespace tern::replica {

// session::StoreEvents documents each of them.
namespace event {

struct Claimed {
  session::ClaimAnswer answer;
};
struct TakenOver {};
struct Ended {};
struct Subscribed {
  std::vector<mqtt::Reason> codes;
};
struct Unsubscribed {
  std::vector<mqtt::Reason> codes;
};
struct Published {
  std::uint64_t ticket = 0;
  bool matched = false;
  std::uint32_t count = 1;  // of consecutive numbers; more than 1 only behind an EventLink
};
// Becomes OnPublished() too. A message may have both requests in one shard, with the same ticket.
struct Appended {
  std::uint64_t ticket = 0;
};
struct StreamReply {
  std::shared_ptr<const streams::Reply> reply;
};
struct RetainedSet {
  std::uint64_t ticket = 0;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
};
struct RetainedStored {
  std::uint64_t ticket = 0;
  session::RetainedVersion version;
};
struct RetainedFloor {
  std::uint64_t ticket = 0;
  session::RetainedFloor floor;
};
// The response to request::ReadPicks. No client gets it.
struct Picks {
  std::uint64_t ticket = 0;
  std::vector<TakenPick> picks;
};

struct Qos2Released {
  std::uint16_t packet_id = 0;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
  std::uint32_t count = 1;  // of consecutive identifiers; always 1 on the wire
};
struct Delivery {
  session::Delivery delivery;  // Its span of subscription identifiers is set when it is dispatched.
  absl::InlinedVector<std::uint32_t, 4> subscription_identifiers;
};
struct Release {
  std::uint64_t sequence = 0;
  std::uint32_t count = 1;  // as in Published
};
struct RetainedPage {
  std::uint32_t scan = 0;
  std::vector<session::MessageRef> messages;
  std::optional<std::string> next;

  // Before another thread gets them.
  void UnshareMessages() {
    for (session::MessageRef& message : messages) {
      if (!message.is_unique()) message = message.Clone();
    }
  }
};

}  // namespace event

struct Event {
  Event() = default;
  template <typename Body>
  Event(net::ConnectionHandle to, Body&& kind) : connection(to), body(std::forward<Body>(kind)) {}

  net::ConnectionHandle connection;
  std::variant<event::Claimed, event::TakenOver, event::Ended, event::Subscribed,
               event::Unsubscribed, event::Published, event::RetainedSet, event::RetainedStored,
               event::RetainedFloor, event::Qos2Released, event::Delivery, event::Release,
               event::RetainedPage, event::Picks, event::Appended, event::StreamReply>
      body;
};

// Makes the call that `event` stands for.
void DispatchEvent(Event& event, session::StoreEvents& events);

// StoreEvents that turn each call into a value.
class EventSink : public session::StoreEvents {
 public:
  virtual void Submit(Event&& event) = 0;

  void OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) final {
    Submit({connection, event::Claimed{answer}});
  }
  void OnTakenOver(net::ConnectionHandle connection) final {
    Submit({connection, event::TakenOver{}});
  }
  void OnEnded(net::ConnectionHandle connection) final { Submit({connection, event::Ended{}}); }
  void OnSubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) final {
    Submit({connection, event::Subscribed{{codes.begin(), codes.end()}}});
  }
  void OnUnsubscribed(net::ConnectionHandle connection, std::span<const mqtt::Reason> codes) final {
    Submit({connection, event::Unsubscribed{{codes.begin(), codes.end()}}});
  }
  void OnPublished(session::Ticket ticket, bool matched) override {
    Submit({ticket.connection, event::Published{ticket.number, matched}});
  }
  void OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) final {
    Submit({ticket.connection, event::RetainedSet{ticket.number, reason}});
  }
  void OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) final {
    Submit({ticket.connection, event::RetainedStored{ticket.number, version}});
  }
  void OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) final {
    Submit({ticket.connection, event::RetainedFloor{ticket.number, floor}});
  }
  void OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                      mqtt::Reason reason) final {
    Submit({connection, event::Qos2Released{packet_id, reason}});
  }
  void OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) override {
    const std::span<const std::uint32_t> identifiers = delivery.subscription_identifiers;
    Submit({connection, event::Delivery{delivery, {identifiers.begin(), identifiers.end()}}});
  }
  void OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) final {
    Submit({connection, event::Release{sequence}});
  }
  void OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                      std::span<const session::MessageRef> messages,
                      const std::optional<std::string>& next) final {
    Submit({connection, event::RetainedPage{scan, {messages.begin(), messages.end()}, next}});
  }
  void OnStreamReply(net::ConnectionHandle connection,
                     const std::shared_ptr<const streams::Reply>& reply) final {
    Submit({connection, event::StreamReply{reply}});
  }
};

// Submits events to a member function.
template <typename Owner, void (Owner::*Handle)(Event&&)>
class EventHandler final : public EventSink {
 public:
  explicit EventHandler(Owner& owner) : owner_(owner) {}
  void Submit(Event&& event) override { (owner_.*Handle)(std::move(event)); }

 private:
  Owner& owner_;
};

}  // namespace tern::replica
