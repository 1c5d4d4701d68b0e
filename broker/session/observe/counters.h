// What one loop's sessions count. Written by the loop, read by anybody (see
// storage/base/counter.h).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "storage/base/counter.h"
#include "storage/base/histogram.h"

namespace tern::session {

// Why a message, or one subscriber's copy of it, came to nothing. Every drop has exactly one.
enum class DropReason : std::uint8_t {
  kNoSubscriber,      // nobody wanted it
  kNotAuthorized,     // the publisher, or the subscriber, may not
  kSlowSubscriber,    // QoS 0, and the subscriber's output is full
  kQueueFull,         // the session's queue is full
  kExpired,           // message expiry interval
  kTooLarge,          // above the subscriber's maximum packet size
  kOffline,           // QoS 0, and the durable subscriber is away
  kSessionEnded,      // queued for a session that ended
  kHandoffFull,       // QoS 0, and another loop is behind
  kQuota,             // too many user properties, retained store full
  kDiskFull,          // refused: the node has no room to store it
  kLeaderChanged,     // unanswered when its connection had ended and the store's leader changed
  kUnprocessed,       // read, but its connection was aborted before it could be routed
  kHookDropped,       // an interceptor dropped it
  kHookRefused,       // an interceptor refused it
  kHookFailed,        // refused, because a hook failed
  kStreamFull,        // refused, or not kept, by a stream with `full: refuse`
  kTenantFull,        // refused, or not queued: its tenant has reached max_stored_bytes
  kUnacknowledged,    // sent, but the subscriber acknowledges only later ones
  kControlCharacter,  // see mqtt.reject_control_characters
};
inline constexpr std::size_t kDropReasons = 20;
[[nodiscard]] std::string_view ToString(DropReason reason) noexcept;

// Why a new subscription may get a live copy that is older than its retained replay (G7).
enum class UnorderedCause : std::uint8_t {
  kWrite,      // a retained message was routed before the store had answered
  kSubscribe,  // a subscription was made before all shards had told their floors
  kEvicted,    // a shard had no room to keep a floor for its next leader
};
inline constexpr std::array<std::string_view, 3> kUnorderedCauses = {"write", "subscribe",
                                                                     "evicted"};

// 5 us to 10 s.
inline constexpr double kPublishAckBounds[] = {5e-6, 1e-5,   2.5e-5, 5e-5, 1e-4,  2.5e-4, 5e-4,
                                               1e-3, 2.5e-3, 5e-3,   0.01, 0.025, 0.05,   0.1,
                                               0.25, 0.5,    1.0,    2.5,  5.0,   10.0};

struct Counters {
  std::array<Counter, 3> received;  // PUBLISH from clients, by QoS
  std::array<Counter, 3> sent;      // PUBLISH to clients, by QoS
  Counter packets_received;         // of all types
  Counter payload_bytes_received;
  Counter payload_bytes_sent;
  std::array<Counter, kDropReasons> dropped;
  // The drops for kSessionEnded and kNotAuthorized that lose an acknowledged message.
  Counter discarded_with_session;
  Counter discarded_denied;
  std::array<Counter, kUnorderedCauses.size()> unordered;

  // From the turn that read a PUBLISH of QoS > 0 to its PUBACK or PUBREC: with the answer of a
  // shard or the retained store (durable), or without (direct).
  Histogram publish_ack_direct{kPublishAckBounds};
  Histogram publish_ack_durable{kPublishAckBounds};

  Gauge connected;      // clients that have their CONNACK
  Gauge ephemeral;      // of these, clients whose session ends with the connection
  Gauge subscriptions;  // of ephemeral sessions on this loop
  Gauge queued;         // messages that wait on this loop for room in a window
  Gauge queued_bytes;
  Gauge inflight;  // deliveries of QoS > 0 that await acknowledgement
  Counter connect_accepted;
  Counter connect_refused;
  Counter connect_timeouts;
  Counter keep_alive_timeouts;
  Counter progress_timeouts;
  Counter taken_over;
  Counter outside_mount;                  // deliveries whose topic lacks the client's prefix
  Counter malformed;                      // connections that ended because of what they sent
  std::array<Counter, 256> disconnected;  // by reason code, whoever said it

  void Drop(DropReason reason, std::uint64_t n = 1) {
    dropped[static_cast<std::size_t>(reason)].Add(n);
  }
  void CountUnordered(UnorderedCause cause, std::uint64_t n = 1) {
    unordered[static_cast<std::size_t>(cause)].Add(n);
  }
};

}  // namespace tern::session
