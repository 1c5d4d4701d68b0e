#include "broker/replica/office/request_gate.h"

#include <utility>

#include "broker/replica/office/backlog.h"
#include "broker/session/message.h"

namespace tern::replica {

void RequestGate::Hold(std::function<void()> pass, std::size_t bytes) {
  held_.push_back({std::move(pass), bytes});
  held_bytes_ += bytes;
  if (!is_closed_) ++queued_while_open_;
  held_count_.Add(1);
}

void RequestGate::HoldMessage(const mqtt::MessageView& message, const session::Ticket& ticket,
                              std::function<void()> pass) {
  if (ticket.number == 0 && held_bytes_ > kBacklogMax) {
    return counters_.Drop(session::DropReason::kHandoffFull);
  }
  constexpr std::size_t kOverheadBytes = 256;
  Hold(std::move(pass), kOverheadBytes + message.topic.size() + message.payload.size());
}

void RequestGate::Release(std::size_t items) {
  if (is_closed_) return;
  for (items += std::exchange(queued_while_open_, 0); items > 0 && !held_.empty(); --items) {
    const Held first = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= first.bytes;
    held_count_.Add(-1);
    first.pass();
  }
}

void RequestGate::Clear() {
  held_.clear();
  held_bytes_ = queued_while_open_ = 0;
  held_count_.Set(0);
}

void RequestGate::Claim(session::ClaimRequest request) {
  if (Passes()) return store_.Claim(std::move(request));
  Hold([this, claim = std::move(request)]() mutable { store_.Claim(std::move(claim)); });
}

void RequestGate::End(const session::EndRequest& request) {
  if (Passes()) return store_.End(request);
  Hold([this, request] { store_.End(request); });
}

void RequestGate::Subscribe(net::ConnectionHandle connection,
                            std::vector<session::Subscription> subscriptions) {
  if (Passes()) return store_.Subscribe(connection, std::move(subscriptions));
  Hold([this, connection, list = std::move(subscriptions)]() mutable {
    store_.Subscribe(connection, std::move(list));
  });
}

void RequestGate::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  if (Passes()) return store_.Unsubscribe(connection, std::move(filters));
  Hold([this, connection, list = std::move(filters)]() mutable {
    store_.Unsubscribe(connection, std::move(list));
  });
}

void RequestGate::Publish(routing::Destination to, const mqtt::MessageView& message,
                          const SharedBytes& shared_payload, const session::Origin& origin,
                          std::span<const session::SlotPick> slots, routing::Stamp stamp,
                          session::Ticket ticket) {
  if (to.kind() == routing::Destination::Kind::kNode) {
    return store_.Publish(to, message, shared_payload, origin, slots, stamp, ticket);
  }
  if (Passes()) return splitter_.Publish(to, message, shared_payload, origin, slots, stamp, ticket);
  HoldMessage(message, ticket,
              [this, to, origin, stamp, ticket, copy = session::MessageRef(message, shared_payload),
               picks = std::vector<session::SlotPick>(slots.begin(), slots.end()),
               groups = splitter_.NameGroups(slots, stamp)] {
                splitter_.PublishByName(to, copy->view(), copy->shared_payload(), origin, picks,
                                        groups, stamp, ticket);
              });
}

void RequestGate::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                              const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  if (Passes()) return store_.ReceiveQos2(origin, packet_id, message, shared_payload, ticket);
  HoldMessage(
      message, ticket,
      [this, origin, packet_id, ticket, copy = session::MessageRef(message, shared_payload)] {
        store_.ReceiveQos2(origin, packet_id, copy->view(), copy->shared_payload(), ticket);
      });
}

void RequestGate::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  if (Passes()) return store_.ReleaseQos2(connection, packet_id);
  Hold([this, connection, packet_id] { store_.ReleaseQos2(connection, packet_id); });
}

void RequestGate::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                              session::Ticket ticket) {
  if (Passes()) return store_.SetRetained(message, shared_payload, ticket);
  HoldMessage(message, ticket, [this, ticket, copy = session::MessageRef(message, shared_payload)] {
    store_.SetRetained(copy->view(), copy->shared_payload(), ticket);
  });
}

void RequestGate::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                               std::string_view filter, std::string_view cursor,
                               std::uint32_t count) {
  if (Passes()) return store_.ScanRetained(connection, scan, filter, cursor, count);
  Hold([this, connection, scan, count, text = std::string(filter), from = std::string(cursor)] {
    store_.ScanRetained(connection, scan, text, from, count);
  });
}

}  // namespace tern::replica
