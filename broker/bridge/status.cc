#include "broker/bridge/status.h"

namespace tern::bridge {

std::string_view ToString(Phase phase) noexcept {
  switch (phase) {
    case Phase::kBlocked:
      return "blocked";
    case Phase::kStandby:
      return "standby";
    case Phase::kDisconnected:
      return "disconnected";
    case Phase::kConnecting:
      return "connecting";
    case Phase::kConnected:
      return "connected";
  }
  return "unknown";
}

std::string_view ToString(Drop drop) noexcept {
  switch (drop) {
    case Drop::kNoRule:
      return "no_rule";
    case Drop::kLoop:
      return "loop";
    case Drop::kTooLarge:
      return "too_large";
    case Drop::kRefused:
      return "refused";
    case Drop::kInvalid:
      return "invalid";
  }
  return "unknown";
}

// Without a lease the bridge reads nothing, so it does not learn that it has lost its connection or
// that another node runs it.
Status Monitor::status() const {
  const std::scoped_lock lock(mutex_);
  Status status = status_;
  if (status.phase != Phase::kBlocked && lease_ != nullptr && !lease_->Good()) {
    status.phase = Phase::kBlocked;
    status.last_error = "this node is without a serving lease";
  }
  return status;
}

}  // namespace tern::bridge
