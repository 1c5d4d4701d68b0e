// The end of a connection: every complete packet that was read before it takes effect.
//
// A client may publish and leave without waiting for an answer. Its packets may then still wait
// behind a pause, and its retained publishes for their commit. So the connection is not reported
// closed, and the store is not told of the end, until those are done. A client that reconnects is
// let in after that, which keeps its messages in order (G4).

#include <cstdint>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {

bool Client::DelaysClose(net::Connection& connection) {
  if (!accepted_) return false;
  EndSubscriptions();
  const bool waits_for_store = durable_ && pending_ack_ != nullptr;
  if (state_ == State::kConnected && (waits_for_store || connection.input_waits())) return true;
  return !inbound_.idle() || inbound_.holds();
}

void Client::ContinueEnding() {
  if (!inbound_.idle()) return;
  if (state_ == State::kEnding) SendToStoreThatItEnded();
  connection_.RetryClose();
}

// Shared groups must pick another member while this one finishes.
void Client::EndSubscriptions() {
  if (subscriptions_ == nullptr) return;
  sessions_.counters().subscriptions.Add(-static_cast<std::int64_t>(subscriptions_->size()));
  subscriptions_.reset();
  SettleSubscriptions();
  replay_.reset();
}

void Client::CountUnprocessedPublishes() {
  if (!accepted_) return;
  std::uint64_t publishes = 0;
  mqtt::Frame frame;
  for (auto rest = connection_.undelivered_input();
       mqtt::NextFrame(rest, mqtt::kMaxPacketSize, &frame) == mqtt::FrameStatus::kComplete;
       rest = rest.subspan(frame.size)) {
    if (frame.type() == mqtt::PacketType::kPublish) ++publishes;
    if (meter() != nullptr && frame.type() == mqtt::PacketType::kDisconnect) {
      // It has waited behind publishes that the tenant's rate held back.
      const auto disconnect = mqtt::DecodeDisconnect(frame, terms_.version);
      if (disconnect && disconnect->reason == mqtt::Reason::kSuccess) publish_will_ = false;
    }
  }
  sessions_.counters().Drop(DropReason::kUnprocessed, publishes);
  sessions_.RecordDrop(handle(), Direction::kFromClient, DropReason::kUnprocessed, {}, publishes);
}

}  // namespace tern::session
