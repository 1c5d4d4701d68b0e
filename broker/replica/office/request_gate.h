// The store as the reactors of a cluster node see it: passes their requests on, or holds them in
// order while the layout changes (layout_migration.h).
//
// Acknowledgements of deliveries and messages for other nodes' ephemeral subscribers are never
// held: neither depends on which set a shard belongs to. Nor are reads of floors, whose wait is
// bounded and which are repeated after the change.
//
// Bounded by the clients' windows, and by kBacklogMax for what nobody waits for. Home: the worker.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/replica/office/publish_splitter.h"
#include "broker/session/counters.h"
#include "broker/session/store.h"
#include "storage/base/counter.h"

namespace tern::replica {

class RequestGate final : public session::Store {
 public:
  // Messages for shard sets go through `splitter`, all else straight to `store`.
  RequestGate(session::Store& store, PublishSplitter& splitter, session::Counters& counters)
      : store_(store), splitter_(splitter), counters_(counters) {}

  void SetClosed(bool closed) { is_closed_ = closed; }
  // Unless closed: passes on `items` more requests than have been queued since the last call.
  void Release(std::size_t items);
  // This node's incarnation has ended, and with it all connections.
  void Clear();
  [[nodiscard]] bool busy() const { return !is_closed_ && !held_.empty(); }
  // Any thread.
  [[nodiscard]] const Gauge& held() const { return held_count_; }

  // session::Store
  void Claim(session::ClaimRequest request) override;
  void End(const session::EndRequest& request) override;
  void Subscribe(net::ConnectionHandle connection,
                 std::vector<session::Subscription> subscriptions) override;
  void Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) override;
  void Publish(routing::Destination to, const mqtt::MessageView& message,
               const SharedBytes& shared_payload, const session::Origin& origin,
               std::span<const session::SlotPick> slots, routing::Stamp stamp,
               session::Ticket ticket) override;
  void ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                   const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) override;
  void Finished(net::ConnectionHandle connection, std::uint64_t sequence) override {
    store_.Finished(connection, sequence);
  }
  void Received(net::ConnectionHandle connection, std::uint64_t sequence) override {
    store_.Received(connection, sequence);
  }
  void SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                   session::Ticket ticket) override;
  void ScanRetained(net::ConnectionHandle connection, std::uint32_t scan, std::string_view filter,
                    std::string_view cursor, std::uint32_t count) override;
  [[nodiscard]] bool OrdersRetained() const override { return store_.OrdersRetained(); }
  void ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) override {
    store_.ReadRetainedFloor(ticket, filters);
  }

 private:
  struct Held {
    std::function<void()> pass;
    std::size_t bytes = 0;
  };

  [[nodiscard]] bool Passes() const { return !is_closed_ && held_.empty(); }
  void Hold(std::function<void()> pass, std::size_t bytes = 0);
  // Drops the request if it has no ticket and too much is held.
  void HoldMessage(const mqtt::MessageView& message, const session::Ticket& ticket,
                   std::function<void()> pass);

  session::Store& store_;
  PublishSplitter& splitter_;
  session::Counters& counters_;
  bool is_closed_ = false;
  std::deque<Held> held_;
  std::size_t held_bytes_ = 0;
  std::size_t queued_while_open_ = 0;
  Gauge held_count_;
};

}  // namespace tern::replica
