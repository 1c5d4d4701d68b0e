// The part of Outbound that shares a connection between a retained replay and live messages. See
// replay_limits.h.

#include <algorithm>
#include <utility>

#include "broker/session/outbound.h"
#include "broker/session/replay_limits.h"
#include "broker/session/sessions.h"

namespace tern::session {

bool Outbound::CanHold(std::size_t cost) const noexcept {
  if (holds_qos0()) return true;  // What is held now is released first.
  // Half of the queue stays free for the replay.
  const config::Mqtt& settings = sessions_.settings();
  const auto messages_max =
      std::min<std::uint64_t>(kHeldMessagesMax, settings.max_queued_messages / 2);
  const auto bytes_max = std::min<std::uint64_t>(kHeldBytesMax, settings.max_queued_bytes / 2);
  const std::uint64_t held_bytes = state_ == nullptr ? 0 : state_->held_bytes;
  return held() < messages_max && held_bytes + cost <= bytes_max;
}

void Outbound::ReleaseHeld() {
  if (state_ == nullptr) return;
  state_->held_bytes = 0;  // It still counts those that have expired or were dropped.
  if (std::exchange(state_->held, 0) > 0) Pump();
}

bool Outbound::WantsReplayPage() const noexcept {
  if (!has_backlog()) return !connection_.congested();
  // A flood of QoS 0 must not starve the replay either: the next page waits behind it.
  return held() == 0 && queued() == state_->waiting_qos0;
}

void Outbound::OnDrained() {
  if (qos0_waits() && sessions_.uses_tenants()) PaceQos0();
  Pump();
  if (state_ != nullptr && !has_backlog() && !connection_.congested()) {
    state_->replay_backlog = false;
  }
}

void Outbound::NoteReplayBacklog() {
  // A replay that the client takes at once costs an otherwise idle connection no State.
  const bool backlog = connection_.output_bytes() >= sessions_.settings().output_high_water / 4;
  if (backlog || state_ != nullptr) state().replay_backlog = true;
}

// QoS 0 needs no place in the window, so it goes ahead of messages that wait for one.
std::optional<std::size_t> Outbound::FindWaitingQos0() const {
  if (!qos0_waits()) return std::nullopt;
  for (std::size_t position = 0; position < queued() - held(); ++position) {
    if ((*state_->queue)[position].live_qos0) return position;
  }
  return std::nullopt;
}

}  // namespace tern::session
