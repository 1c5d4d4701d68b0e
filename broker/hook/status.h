// What one hook has done so far, for metrics and the admin API.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/base/histogram.h"

namespace tern::hook {

enum class CallKind : std::uint8_t { kAuthenticate, kAuthorize, kIntercept, kObserve };
inline constexpr std::array<std::string_view, 4> kCallKindNames = {"authenticate", "authorize",
                                                                   "intercept", "observe"};

// What became of one login, access request, message or event.
enum class ItemResult : std::uint8_t {
  kAllowed,  // also: a message passed, an event was received
  kDenied,   // also: a message was refused, or at least one filter of a SUBSCRIBE
  kNext,
  kReplaced,
  kDropped,
  kFailed,
};
inline constexpr std::array<std::string_view, 6> kItemResultNames = {
    "allowed", "denied", "next", "replaced", "dropped", "failed"};

// The first four equal Failure::Kind. The others never reached the service.
enum class FailureCause : std::uint8_t {
  kUnreachable,
  kTimeout,
  kServiceError,
  kInvalidResponse,
  kBreakerOpen,
  kQueueFull,  // logins and events only
};
inline constexpr std::array<std::string_view, 6> kFailureCauseNames = {
    "unreachable", "timeout", "service_error", "invalid_response", "breaker_open", "queue_full"};

// Each kind of call has its own queue and limit of calls in progress, and all but events have a
// circuit breaker.
struct CallStatus {
  bool used = false;  // the configuration asks for this kind
  bool breaker_open = false;
  std::uint32_t in_progress = 0;
  std::uint64_t calls = 0;                                          // started
  std::uint64_t cache_hits = 0;                                     // not counted in `items`
  std::array<std::uint64_t, kItemResultNames.size()> items{};       // by ItemResult
  std::array<std::uint64_t, kFailureCauseNames.size()> failures{};  // items, by FailureCause
  HistogramSnapshot seconds;  // per call, with the time in the queue; kSecondsBounds
};

struct Status {
  std::string name;
  std::array<CallStatus, kCallKindNames.size()> calls;  // by CallKind
  std::uint64_t queued_bytes = 0;  // of messages, logins and events, until they are answered
  std::uint64_t pauses = 0;        // times that a full queue paused reading from a connection
  std::uint64_t events_dropped = 0;
  bool breaker_open = false;  // of any kind of call
  std::string last_failure;   // "intercept: timeout: DETAIL"; empty: none yet
  std::int64_t last_failure_unix_ms = 0;
};

}  // namespace tern::hook
