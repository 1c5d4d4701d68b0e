#include "broker/session/route/outbox.h"

#include <algorithm>
#include <utility>

#include "broker/net/task.h"

namespace tern::session {
namespace {

// What a few small messages take. A sleeping receiver's turn is then run here: measured, a message
// that comes alone costs 18 us instead of 25.
constexpr std::size_t kBriefBytes = 2048;

}  // namespace

class Outbox::Delivery final : public net::Task {
 public:
  Delivery(HandoffBatch batch, HandoffReceiver& receiver,
           std::shared_ptr<std::atomic<std::uint64_t>> taken)
      : batch_(std::move(batch)), receiver_(receiver), taken_(std::move(taken)) {}

  void Run() override {
    receiver_.Receive(batch_);
    taken_->fetch_add(batch_.cost(), std::memory_order_relaxed);
  }

 private:
  HandoffBatch batch_;
  HandoffReceiver& receiver_;
  std::shared_ptr<std::atomic<std::uint64_t>> taken_;
};

void Outbox::AddReactor(net::Loop& loop, HandoffReceiver& receiver) {
  if (reactors_ == 0) first_ = loop.id();
  const auto after_reactors = peers_.begin() + static_cast<std::ptrdiff_t>(reactors_++);
  peers_.insert(after_reactors, MakePeer(loop, receiver));
}

void Outbox::AddNode(net::Loop& loop, HandoffReceiver& receiver) {
  peers_.push_back(MakePeer(loop, receiver));
}

Outbox::Peer Outbox::MakePeer(net::Loop& loop, HandoffReceiver& receiver) {
  return {&loop, &receiver, {}, 0, std::make_shared<std::atomic<std::uint64_t>>(0)};
}

Outbox::Peer& Outbox::PeerOf(routing::Destination to) {
  return peers_[to.kind() == routing::Destination::Kind::kNode ? reactors_ + to.number()
                                                               : to.number() - first_];
}

bool Outbox::Append(routing::Destination to, const mqtt::MessageView& message,
                    const SharedBytes& shared_payload, const Origin& origin,
                    std::span<const SlotPick> slots, routing::Stamp stamp) {
  Peer& peer = PeerOf(to);
  if (message.qos == mqtt::QoS::k0 && peer.on_the_way() > bytes_max_) return false;
  has_open_batches_ = true;
  peer.open.stamp = stamp;
  for (; slots.size() > kHandoffSlotsMax; slots = slots.subspan(kHandoffSlotsMax)) {
    peer.open.Append(message, shared_payload, origin, slots.first(kHandoffSlotsMax));
  }
  peer.open.Append(message, shared_payload, origin, slots);
  return true;
}

void Outbox::Flush() {
  if (!has_open_batches()) return;
  has_open_batches_ = false;
  Post(peers_);
}

void Outbox::FlushReactors() {
  if (has_open_batches()) Post(std::span(peers_).first(reactors_));
}

void Outbox::Post(std::span<Peer> peers) {
  for (Peer& peer : peers) {
    if (peer.open.empty()) continue;
    const std::size_t cost = peer.open.cost();
    peer.posted += cost;
    auto delivery =
        std::make_unique<Delivery>(std::exchange(peer.open, {}), *peer.receiver, peer.taken);
    if (cost <= kBriefBytes) {
      peer.loop->PostBrief(std::move(delivery));
    } else {
      peer.loop->Post(std::move(delivery));
    }
  }
}

bool Outbox::over_limit() const noexcept {
  return std::any_of(peers_.begin(), peers_.end(),
                     [this](const Peer& peer) { return peer.on_the_way() > bytes_max_; });
}

}  // namespace tern::session
