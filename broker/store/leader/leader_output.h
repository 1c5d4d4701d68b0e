// What a ShardLeader wants done, as values. Its owner acts on them in the order of the members.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/protocol/event.h"
#include "broker/store/protocol/request.h"
#include "broker/store/state/message_page.h"
#include "storage/base/prefetch.h"

namespace tern::replica {

// Moves all items to the end of `to`. An empty `to` trades buffers, so neither allocates again.
template <typename Item>
void MoveItems(std::vector<Item>& from, std::vector<Item>& to) {
  if (to.empty()) return to.swap(from);
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
  from.clear();
}

struct LeaderOutput {
  struct RouteChange {
    std::string share;  // empty: not a shared group
    std::string filter;
    bool is_repeat = false;  // see RouteAdvertiser::RepeatRoute()
    std::uint8_t id_level = 0;
  };

  // For the clients of any node.
  std::vector<Event> events;
  // For the peers. The index has the routes' current state.
  std::vector<RouteChange> route_changes;
  // If not 0: goes to ConfirmRoutes() when all peers have the routes so far.
  std::uint64_t route_barrier = 0;
  // For other shards and nodes. The responses go to Receive().
  std::vector<Request> requests;
  // The pages go to TakePage().
  std::vector<PageWanted> page_reads;
  // If not 0: goes to ConfirmRead() when a Raft read index has proved the leadership.
  std::uint64_t read_index = 0;
  bool wants_checkpoint = false;

  void MoveTo(LeaderOutput& to) {
    MoveItems(events, to.events);
    MoveItems(route_changes, to.route_changes);
    MoveItems(requests, to.requests);
    MoveItems(page_reads, to.page_reads);
    if (route_barrier != 0) to.route_barrier = std::exchange(route_barrier, 0);
    if (read_index != 0) to.read_index = std::exchange(read_index, 0);
    to.wants_checkpoint |= std::exchange(wants_checkpoint, false);
  }
};

// Turns calls into the values of a LeaderOutput.
class OutputEvents final : public EventSink {
 public:
  explicit OutputEvents(LeaderOutput& output) : output_(output) {}
  void Submit(Event&& event) override { output_.events.push_back(std::move(event)); }
  // These come with every message, so they are made in place.
  void OnPublished(session::Ticket ticket, bool matched) override {
    Append<event::Published>(ticket.connection) = {ticket.number, matched};
  }
  void OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) override {
    AppendDelivery(connection, delivery.subscription_identifiers) = delivery;
  }
  [[nodiscard]] session::Delivery& AppendDelivery(net::ConnectionHandle connection,
                                                  std::span<const std::uint32_t> identifiers) {
    auto& sent = Append<event::Delivery>(connection);
    if (!identifiers.empty()) {
      sent.subscription_identifiers.assign(identifiers.begin(), identifiers.end());
    }
    return sent.delivery;
  }
  template <typename Body>
  [[nodiscard]] Body& Append(net::ConnectionHandle connection) {
    PrefetchAppend(output_.events);
    return std::get<Body>(output_.events.emplace_back(connection, std::in_place_type<Body>).body);
  }

 private:
  LeaderOutput& output_;
};

}  // namespace tern::replica
