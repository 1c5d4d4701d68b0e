// The events of session::StoreEvents as values that own their data, so that they can move to
// another thread.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "broker/session/store.h"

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
struct Qos2Released {
  std::uint16_t packet_id = 0;
  mqtt::Reason reason = mqtt::Reason::kSuccess;
};
struct Delivery {
  session::Delivery delivery;  // Its span of subscription identifiers is set when it is dispatched.
  absl::InlinedVector<std::uint32_t, 4> subscription_identifiers;
};
struct Release {
  std::uint64_t sequence = 0;
};
struct RetainedPage {
  std::uint32_t scan = 0;
  std::vector<session::MessageRef> messages;
  std::optional<std::string> next;
};

}  // namespace event

struct StoreEvent {
  net::ConnectionHandle connection;
  std::variant<event::Claimed, event::TakenOver, event::Ended, event::Subscribed,
               event::Unsubscribed, event::Published, event::RetainedSet, event::RetainedStored,
               event::RetainedFloor, event::Qos2Released, event::Delivery, event::Release,
               event::RetainedPage>
      body;
};

// Makes the call that `event` stands for.
void DispatchEvent(StoreEvent& event, session::StoreEvents& events);

}  // namespace tern::replica
