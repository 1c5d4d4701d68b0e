#include "broker/store/loop/event_link.h"

#include <utility>

#include "broker/store/loop/batches.h"

namespace tern::replica {

void EventLink::AddReactor(net::Loop& loop, session::StoreEvents& events) {
  if (peers_.empty()) first_ = loop.id();
  peers_.push_back({&loop, &events, {}});
}

void EventLink::Flush() {
  for (Peer& peer : peers_) {
    if (peer.batch.empty()) continue;
    UnshareMessages(peer.batch);
    peer.loop->PostCall([events = peer.events, batch = TakeBatch(peer.batch)]() mutable {
      VisitBatch(batch, [events](Event& event) { DispatchEvent(event, *events); });
    });
  }
}

void EventLink::WakeReactors() {
  for (Peer& peer : peers_) peer.loop->PostCall([] {});
}

void EventLink::Submit(Event&& event) {
  PeerOf(event.connection).batch.push_back(std::move(event));
}

}  // namespace tern::replica
