#include "broker/net/causes.h"

namespace tern::net {

std::string_view ToString(CloseCause cause) noexcept {
  switch (cause) {
    case CloseCause::kPeerClosed:
      return "peer_closed";
    case CloseCause::kPeerReset:
      return "peer_reset";
    case CloseCause::kIoError:
      return "io_error";
    case CloseCause::kSlowConsumer:
      return "slow_consumer";
    case CloseCause::kUnitTooLarge:
      return "unit_too_large";
    case CloseCause::kShutdown:
      return "shutdown";
    case CloseCause::kProtocol:
      return "protocol";
    case CloseCause::kTimeout:
      return "timeout";
    case CloseCause::kTakenOver:
      return "taken_over";
    case CloseCause::kRequested:
      return "requested";
    case CloseCause::kNoLease:
      return "no_lease";
  }
  return "unknown";
}

std::string_view ToString(PauseCause cause) noexcept {
  switch (cause) {
    case PauseCause::kOutput:
      return "output";
    case PauseCause::kUnanswered:
      return "unanswered";
    case PauseCause::kAnswer:
      return "answer";
    case PauseCause::kOverload:
      return "overload";
    case PauseCause::kRate:
      return "rate";
  }
  return "unknown";
}

}  // namespace tern::net
