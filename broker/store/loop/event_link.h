// Carries events from a shard thread to the reactors: one batch per reactor and turn. A message
// that several events of a batch carry is copied once, and consecutive acknowledgements for one
// connection travel as one event.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/net/loop.h"
#include "broker/store/protocol/event.h"

namespace tern::replica {

class EventLink final : public EventSink {
 public:
  // Reactors in the order of their numbers, which follow each other; wired once, before the first
  // answer.
  void AddReactor(net::Loop& loop, session::StoreEvents& events);
  // Posts what has gathered; at the end of a turn.
  void Flush();
  // Gives each reactor a turn.
  void WakeReactors();

  void Submit(Event&& event) override;

 private:
  struct Peer {
    // A message's holders are counted by one thread. Deliveries in a row share one copy.
    void Unshare(session::MessageRef& message);

    net::Loop* loop;
    session::StoreEvents* events;
    std::vector<Event> batch;
    session::MessageRef original = {};  // of the last copy in the batch
    session::MessageRef copy = {};
  };

  [[nodiscard]] Peer& PeerOf(net::ConnectionHandle connection) {
    return peers_[connection.reactor() - first_];
  }

  std::uint32_t first_ = 0;  // the number of the first reactor
  std::vector<Peer> peers_;
  std::size_t unposted_ = 0;
};

}  // namespace tern::replica
