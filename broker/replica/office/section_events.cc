// The part of Section that takes the events of its local leader to the client's node.
#include <utility>
#include <variant>

#include "broker/replica/office/section.h"

namespace tern::replica {

void Section::RouteEvent(StoreEvent&& event) {
  if (!std::holds_alternative<event::Subscribed>(event.body)) return DeliverEvent(event);
  // After the SUBACK, what is published on any node must reach the subscriber (G3).
  WorkerPool::RunSerially([this, event = std::move(event)]() mutable {
    neighbours_->Await([this, event = std::move(event)]() mutable { DeliverEvent(event); });
  });
}

void Section::DeliverEvent(StoreEvent& event) {
  store_->MarkActive();
  if (NodeOf(event.connection) == environment_.self) {
    if (there_ == nullptr) proxy_.Submit(std::move(event));
  } else if (serial_remote_events_.empty() &&
             !EventStream::MayUseBodies(event, environment_.bodies.limits)) {
    SendEvent(std::move(event));
  } else {
    serial_remote_events_.Submit(std::move(event));  // All sets share the bodies of a peer.
  }
}

void Section::SendEvent(StoreEvent&& event) {
  const auto node = nodes_.find(NodeOf(event.connection));
  // A node that is down has no clients, and one that follows another leader asks that one.
  if (node == nodes_.end() || node->second.events == nullptr) return;
  EventStream& stream = *node->second.events;
  if (const auto* const sent = std::get_if<event::Delivery>(&event.body)) {
    if (sent->delivery.sequence == 0 &&
        stream.GetBacklog(sent->delivery.message->shared_payload()) > environment_.backlog_max) {
      return environment_.counters.Drop(session::DropReason::kHandoffFull);
    }
  }
  stream.Submit(std::move(event));
}

}  // namespace tern::replica
