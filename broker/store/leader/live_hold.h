// Holds back live QoS 0 messages of durable sessions while a retained replay is being sent, so that
// the retained messages arrive first. The bounds are in broker/session/subscribe/replay_limits.h.
//
// QoS 1 and 2 messages cannot be held: they join the session's replicated queue in the order of the
// log. The first of them ends the hold, so that it overtakes no older value of its topic (G7).
// Held messages are not replicated.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/session/observe/counters.h"
#include "broker/session/store.h"
#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/led_session.h"

namespace tern::replica {

class LiveHold {
 public:
  explicit LiveHold(LeaderContext& context) : context_(context) {}

  // Holds the session's QoS 0 messages from now on.
  static void Begin(LedSession& session) { session.feed.holds_live = true; }
  // Sends a QoS 0 delivery to the connected client, now or when the hold ends.
  void Deliver(LedSession& session, const session::Delivery& delivery) {
    if (session.feed.holds_live) [[unlikely]] {
      return Hold(session, delivery);
    }
    context_.events.OnDelivery(session.client.owner, delivery);
  }
  // A retained publish to this topic is held. The stored value must not overtake it (G4).
  [[nodiscard]] bool HoldsUpdateOf(const LedSession& session, std::string_view topic) const;
  // Ends the hold and sends what is held.
  void Release(LedSession& session);
  // Ends the hold and counts what is held as dropped.
  void Discard(LedSession& session, session::DropReason reason);
  // Releases every hold that has reached its time limit.
  void ReleaseDue();
  [[nodiscard]] bool empty() const { return held_.empty(); }
  // In the loop's time; INT64_MAX if there is none.
  [[nodiscard]] std::int64_t GetNextDeadline() const;

 private:
  struct Message {
    session::Delivery delivery;  // its span of identifiers is set when it is sent
    std::vector<std::uint32_t> identifiers;
  };
  struct Held {
    LedSession* session = nullptr;
    std::vector<Message> messages;
    std::size_t bytes = 0;
  };

  void Hold(LedSession& session, const session::Delivery& delivery);
  std::vector<Message> EndHold(LedSession& session);

  LeaderContext& context_;
  std::map<std::pair<std::int64_t, SessionId>, Held> held_;  // by deadline
};

}  // namespace tern::replica
