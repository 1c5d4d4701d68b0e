#include "broker/session/deliver/qos0_pacer.h"

#include <algorithm>

#include "broker/session/client.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

bool IsBusy(const Client& client) {
  const DeliveryQueue* const queue = client.outbound.queue();
  // With large messages the store uses no more than max_inflight of a wider window.
  const std::uint32_t window =
      std::min<std::uint32_t>(client.terms.send_window, client.sessions.settings().max_inflight);
  return (queue != nullptr && queue->size() > queue->live_qos0()) ||
         2 * client.outbound.window()->in_flight() >= window;
}

}  // namespace

bool Qos0Pacer::IsNeeded(const Client& client) {
  // A bridge would drop QoS 0 instead of holding it.
  return client.mount.empty() && !client.is_own_bridge && IsBusy(client);
}

void Qos0Pacer::Update() {
  Outbound& outbound = client_.outbound;
  const bool was_holding = holds_qos0();
  turns_.Update(
      outbound.window()->in_flight(), IsBusy(client_),
      [this] { return client_.connection.HasUnsentOutput(); }, client_.sessions.now_ms());
  if (was_holding && !holds_qos0()) outbound.ReleaseHeld();
  DeliveryQueue* const queue = outbound.queue();
  if (!was_holding && holds_qos0()) {
    // What the socket has taken cannot be passed.
    queue == nullptr || queue->HoldLiveQos0() ? client_.connection.KeepOutputShort()
                                              : turns_.EndTurn();
  }
  // A client that lags may cause no other event for seconds.
  if ((holds_qos0() || (queue != nullptr && queue->live_qos0() > 0)) &&
      turns_.GetDeadlineMs() != UINT64_MAX) {
    client_.sessions.Arm(timer_, turns_.GetDeadlineMs());
  }
}

void Qos0Pacer::OnAcknowledged() {
  turns_.OnAcknowledged(client_.sessions.now_ms());
  Update();
}

void Qos0Pacer::EndTurn() {
  turns_.EndTurn();
  client_.outbound.ReleaseHeld();
}

void Qos0Pacer::OnTimer(net::Timer& /*timer*/, std::uint64_t /*now_ms*/) {
  // The store may already have been told what was sent.
  if (!client_.is_ending()) Update();
}

}  // namespace tern::session
