// The part of Outbound that decides how long to wait for a client that reads slowly or leaves a
// delivery unacknowledged.

#include <algorithm>

#include "broker/session/mount.h"
#include "broker/session/outbound.h"
#include "broker/session/replay_limits.h"
#include "broker/session/sessions.h"

namespace tern::session {
namespace {

// A fast client may only be late with one acknowledgement.
constexpr std::uint64_t kSkippedGraceMs = 3000;

}  // namespace

bool Outbound::CanQueueQos0(std::string_view topic) const noexcept {
  if (connection_.output_ended()) return false;
  const std::uint32_t messages = state_ == nullptr ? 0 : state_->waiting_qos0;
  const std::uint32_t bytes = state_ == nullptr ? 0 : state_->waiting_qos0_bytes;
  if (state_ != nullptr && state_->replay_backlog && bytes < kWaitingQos0BytesMax) return true;
  // A bridge's queue.keep_qos0 decides whether bursts are worth its link.
  if (is_own_bridge_) return messages > 0 && bytes < kWaitingQos0BytesMax;
  // Messages that may be dropped must not fill a quota, at which all others are rejected.
  const TenantMeter* const meter = mount_ == nullptr ? nullptr : mount_->quotas().meter;
  if (meter != nullptr && bytes >= meter->GetFreeBytes() / 4) return false;
  const config::Mqtt& settings = sessions_.settings();
  const std::string_view payer = FindPayer(topic);
  const tenancy::Amount own = CountQueued(payer, /*is_live_qos0=*/true);
  return own.messages < settings.max_queued_messages &&
         own.bytes <
             std::min<std::uint64_t>(settings.max_queued_bytes, settings.max_output_bytes) &&
         bytes < INT32_MAX && sessions_.HasMemoryForBursts(payer.empty() ? 0 : own.bytes);
}

// A bridge passes its packet identifiers on to the remote broker, and reconnects instead.
std::uint64_t Outbound::GetSkippedDeadlineMs() const noexcept {
  if (state_ == nullptr || is_own_bridge_ || !state_->inflight.IsOldestSkipped()) return UINT64_MAX;
  return state_->progress_ms + kSkippedGraceMs;
}

void Outbound::DropSkipped() {
  while (state_->inflight.IsOldestSkipped()) {
    Drop(DropReason::kUnacknowledged, {});
    Finish(state_->inflight.oldest(), mqtt::Reason::kUnspecifiedError);
  }
}

}  // namespace tern::session
