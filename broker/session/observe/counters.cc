#include "broker/session/observe/counters.h"

namespace tern::session {

std::string_view ToString(DropReason reason) noexcept {
  switch (reason) {
    case DropReason::kNoSubscriber:
      return "no_subscriber";
    case DropReason::kNotAuthorized:
      return "not_authorized";
    case DropReason::kSlowSubscriber:
      return "slow_subscriber";
    case DropReason::kQueueFull:
      return "queue_full";
    case DropReason::kExpired:
      return "expired";
    case DropReason::kTooLarge:
      return "too_large";
    case DropReason::kOffline:
      return "offline_qos0";
    case DropReason::kSessionEnded:
      return "session_ended";
    case DropReason::kHandoffFull:
      return "handoff_full";
    case DropReason::kDiskFull:
      return "disk_full";
    case DropReason::kQuota:
      return "quota";
    case DropReason::kLeaderChanged:
      return "leader_changed";
    case DropReason::kUnprocessed:
      return "unprocessed";
    case DropReason::kHookDropped:
      return "hook_dropped";
    case DropReason::kHookRefused:
      return "hook_refused";
    case DropReason::kHookFailed:
      return "hook_failed";
    case DropReason::kStreamFull:
      return "stream_full";
    case DropReason::kTenantFull:
      return "tenant_full";
    case DropReason::kUnacknowledged:
      return "unacknowledged";
    case DropReason::kControlCharacter:
      return "control_character";
  }
  return "unknown";
}

}  // namespace tern::session
