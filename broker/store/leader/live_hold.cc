#include "broker/store/leader/live_hold.h"

#include <algorithm>

#include "broker/session/subscribe/replay_limits.h"

namespace tern::replica {

void LiveHold::Hold(LedSession& session, const session::Delivery& delivery) {
  std::int64_t& deadline_ms = session.feed.held_until_ms;
  if (deadline_ms == 0) deadline_ms = context_.now_ms + session::kHeldMsMax;
  Held& held = held_[{deadline_ms, session.id}];
  held.session = &session;
  const auto identifiers = delivery.subscription_identifiers;
  held.messages.push_back({delivery, {identifiers.begin(), identifiers.end()}});
  held.bytes += delivery.message->cost();
  if (held.messages.size() > session::kHeldMessagesMax || held.bytes > session::kHeldBytesMax) {
    Release(session);
  }
}

bool LiveHold::HoldsUpdateOf(const LedSession& session, std::string_view topic) const {
  const auto held = held_.find({session.feed.held_until_ms, session.id});
  if (held == held_.end()) return false;
  return std::ranges::any_of(held->second.messages, [topic](const Message& message) {
    const mqtt::MessageView& view = message.delivery.message->view();
    return view.retain && view.topic == topic;
  });
}

std::vector<LiveHold::Message> LiveHold::EndHold(LedSession& session) {
  session.feed.holds_live = false;
  const std::int64_t deadline_ms = std::exchange(session.feed.held_until_ms, 0);
  if (deadline_ms == 0) return {};
  return std::move(held_.extract({deadline_ms, session.id}).mapped().messages);
}

void LiveHold::Release(LedSession& session) {
  for (Message& message : EndHold(session)) {
    message.delivery.subscription_identifiers = message.identifiers;
    context_.events.OnDelivery(session.client.owner, message.delivery);
  }
}

void LiveHold::Discard(LedSession& session, session::DropReason reason) {
  context_.counters.Drop(reason, EndHold(session).size());
}

void LiveHold::ReleaseDue() {
  while (!held_.empty() && held_.begin()->first.first <= context_.now_ms) {
    Release(*held_.begin()->second.session);
  }
}

std::int64_t LiveHold::GetNextDeadline() const {
  return held_.empty() ? INT64_MAX : held_.begin()->first.first;
}

}  // namespace tern::replica
