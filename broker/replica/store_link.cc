#include "broker/replica/store_link.h"

#include <optional>
#include <utility>

#include "broker/net/task.h"

namespace tern::replica {

namespace {

using session::MessageRef;

// So many the reactor carries out itself while the store sleeps. A CONNECT then costs no wake-up:
// measured, 58 us instead of 67, and 93 instead of 151 when clients come one by one.
constexpr std::size_t kBriefRequests = 4;

// A batch of calls on one receiver.
template <typename Receiver, typename Call>
class Batch final : public net::Task {
 public:
  Batch(Receiver& receiver, std::vector<Call> calls)
      : receiver_(receiver), calls_(std::move(calls)) {}
  void Run() override {
    for (Call& call : calls_) call(receiver_);
  }

 private:
  Receiver& receiver_;
  std::vector<Call> calls_;
};

}  // namespace

StoreLink::StoreLink(net::Loop& reactor, net::Loop& worker, session::Store& store,
                     admission::PressureGauge* pressure)
    : worker_(worker), store_(store), pressure_(pressure) {
  reactor.AddTurnHook(*this);
}

bool StoreLink::OnTurn(std::uint64_t now_ms) {
  (void)now_ms;
  Post();
  return false;
}

void StoreLink::Post() {
  if (requests_.empty()) return;
  const bool brief = requests_.size() <= kBriefRequests;
  if (const std::int64_t bytes = std::exchange(retained_bytes_, 0); bytes != 0) {
    pressure_->AddRetainedInTransit(bytes);
    requests_.emplace_back(
        [pressure = pressure_, bytes](session::Store&) { pressure->AddRetainedInTransit(-bytes); });
  }
  auto batch =
      std::make_unique<Batch<session::Store, Request>>(store_, std::exchange(requests_, {}));
  if (brief) {
    worker_.PostBrief(std::move(batch));
  } else {
    worker_.Post(std::move(batch));
  }
}

void StoreLink::Claim(session::ClaimRequest request) {
  requests_.emplace_back([request = std::move(request)](session::Store& store) mutable {
    store.Claim(std::move(request));
  });
}

void StoreLink::End(const session::EndRequest& request) {
  requests_.emplace_back([request](session::Store& store) { store.End(request); });
}

void StoreLink::Subscribe(net::ConnectionHandle connection,
                          std::vector<session::Subscription> subscriptions) {
  requests_.emplace_back(
      [connection, subscriptions = std::move(subscriptions)](session::Store& store) mutable {
        store.Subscribe(connection, std::move(subscriptions));
      });
}

void StoreLink::Unsubscribe(net::ConnectionHandle connection, std::vector<std::string> filters) {
  requests_.emplace_back([connection, filters = std::move(filters)](session::Store& store) mutable {
    store.Unsubscribe(connection, std::move(filters));
  });
}

void StoreLink::Publish(routing::Destination shard, const mqtt::MessageView& message,
                        const SharedBytes& shared_payload, const session::Origin& origin,
                        std::span<const session::SlotPick> slots, routing::Stamp stamp,
                        session::Ticket ticket) {
  requests_.emplace_back([=, copy = MessageRef(message, shared_payload),
                          picks = std::vector(slots.begin(), slots.end())](session::Store& store) {
    store.Publish(shard, copy->view(), copy->shared_payload(), origin, picks, stamp, ticket);
  });
}

void StoreLink::ReceiveQos2(const session::Origin& origin, std::uint16_t packet_id,
                            const mqtt::MessageView& message, const SharedBytes& shared_payload,
                            session::Ticket ticket) {
  requests_.emplace_back([=, copy = MessageRef(message, shared_payload)](session::Store& store) {
    store.ReceiveQos2(origin, packet_id, copy->view(), copy->shared_payload(), ticket);
  });
}

void StoreLink::ReleaseQos2(net::ConnectionHandle connection, std::uint16_t packet_id) {
  requests_.emplace_back([=](session::Store& store) { store.ReleaseQos2(connection, packet_id); });
}

void StoreLink::Finished(net::ConnectionHandle connection, std::uint64_t sequence) {
  requests_.emplace_back([=](session::Store& store) { store.Finished(connection, sequence); });
}

void StoreLink::Received(net::ConnectionHandle connection, std::uint64_t sequence) {
  requests_.emplace_back([=](session::Store& store) { store.Received(connection, sequence); });
}

void StoreLink::SetRetained(const mqtt::MessageView& message, const SharedBytes& shared_payload,
                            session::Ticket ticket) {
  if (ticket.number != 0) store_.AnnounceRetainedWrite();
  if (message.qos == mqtt::QoS::k0 && pressure_ != nullptr) {
    retained_bytes_ +=
        static_cast<std::int64_t>(sizeof(Request) + message.topic.size() + message.payload.size());
  }
  requests_.emplace_back([=, copy = MessageRef(message, shared_payload)](session::Store& store) {
    store.SetRetained(copy->view(), copy->shared_payload(), ticket);
  });
}

void StoreLink::ScanRetained(net::ConnectionHandle connection, std::uint32_t scan,
                             std::string_view filter, std::string_view cursor,
                             std::uint32_t count) {
  requests_.emplace_back(
      [=, filter = std::string(filter), cursor = std::string(cursor)](session::Store& store) {
        store.ScanRetained(connection, scan, filter, cursor, count);
      });
}

void StoreLink::ReadRetainedFloor(session::Ticket ticket, std::span<const std::string> filters) {
  requests_.emplace_back([ticket, copy = std::vector(filters.begin(), filters.end())](
                             session::Store& store) { store.ReadRetainedFloor(ticket, copy); });
}

void EventLink::AddReactor(net::Loop& loop, session::StoreEvents& events) {
  if (peers_.empty()) first_ = loop.id();
  peers_.push_back({&loop, &events, {}, {}, {}});
}

void EventLink::Flush() {
  for (Peer& peer : peers_) {
    peer.last_original = {};
    peer.last_copy = {};  // From here on only the receiver counts its holders.
    if (peer.open.empty()) continue;
    peer.loop->Post(std::make_unique<Batch<session::StoreEvents, Event>>(
        *peer.events, std::exchange(peer.open, {})));
  }
}

void EventLink::OnClaimed(net::ConnectionHandle connection, const session::ClaimAnswer& answer) {
  Add(connection, [=](session::StoreEvents& events) { events.OnClaimed(connection, answer); });
}

void EventLink::OnTakenOver(net::ConnectionHandle connection) {
  Add(connection, [=](session::StoreEvents& events) { events.OnTakenOver(connection); });
}

void EventLink::OnEnded(net::ConnectionHandle connection) {
  Add(connection, [=](session::StoreEvents& events) { events.OnEnded(connection); });
}

void EventLink::OnSubscribed(net::ConnectionHandle connection,
                             std::span<const mqtt::Reason> codes) {
  Add(connection, [=, copy = std::vector(codes.begin(), codes.end())](
                      session::StoreEvents& events) { events.OnSubscribed(connection, copy); });
}

void EventLink::OnUnsubscribed(net::ConnectionHandle connection,
                               std::span<const mqtt::Reason> codes) {
  Add(connection, [=, copy = std::vector(codes.begin(), codes.end())](
                      session::StoreEvents& events) { events.OnUnsubscribed(connection, copy); });
}

void EventLink::OnPublished(session::Ticket ticket, bool matched) {
  Add(ticket.connection,
      [=](session::StoreEvents& events) { events.OnPublished(ticket, matched); });
}

void EventLink::OnRetainedSet(session::Ticket ticket, mqtt::Reason reason) {
  Add(ticket.connection,
      [=](session::StoreEvents& events) { events.OnRetainedSet(ticket, reason); });
}

void EventLink::OnRetainedStored(session::Ticket ticket, const session::RetainedVersion& version) {
  Add(ticket.connection,
      [=](session::StoreEvents& events) { events.OnRetainedStored(ticket, version); });
}

void EventLink::OnRetainedFloor(session::Ticket ticket, const session::RetainedFloor& floor) {
  Add(ticket.connection,
      [=](session::StoreEvents& events) { events.OnRetainedFloor(ticket, floor); });
}

void EventLink::OnQos2Released(net::ConnectionHandle connection, std::uint16_t packet_id,
                               mqtt::Reason reason) {
  Add(connection,
      [=](session::StoreEvents& events) { events.OnQos2Released(connection, packet_id, reason); });
}

void EventLink::OnDelivery(net::ConnectionHandle connection, const session::Delivery& delivery) {
  Peer& peer = PeerOf(connection);
  if (peer.last_original.get() != delivery.message.get()) {
    peer.last_original = delivery.message;
    peer.last_copy = delivery.message.Clone();
  }
  session::Delivery copy = delivery;
  copy.message = peer.last_copy;
  copy.subscription_identifiers = {};
  Add(connection, [connection, copy = std::move(copy),
                   identifiers = std::vector(delivery.subscription_identifiers.begin(),
                                             delivery.subscription_identifiers.end())](
                      session::StoreEvents& events) mutable {
    copy.subscription_identifiers = identifiers;
    events.OnDelivery(connection, copy);
  });
}

void EventLink::OnRelease(net::ConnectionHandle connection, std::uint64_t sequence) {
  Add(connection, [=](session::StoreEvents& events) { events.OnRelease(connection, sequence); });
}

void EventLink::OnRetainedPage(net::ConnectionHandle connection, std::uint32_t scan,
                               std::span<const MessageRef> messages,
                               const std::optional<std::string>& next) {
  std::vector<MessageRef> copies;
  copies.reserve(messages.size());
  for (const MessageRef& message : messages) copies.push_back(message.Clone());
  Add(connection, [=, copies = std::move(copies)](session::StoreEvents& events) {
    events.OnRetainedPage(connection, scan, copies, next);
  });
}

}  // namespace tern::replica
