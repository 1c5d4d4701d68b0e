// What a reactor tells the store so that a client's connects and disconnects are published.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "broker/mqtt/protocol.h"
#include "broker/tenancy/names.h"

namespace tern::session {

// Followed by the encoded client ID.
inline constexpr std::string_view kPresenceTopicPrefix = "$events/clients/";

[[nodiscard]] inline bool IsPresenceTopic(std::string_view topic) noexcept {
  return topic.starts_with('$') &&
         tenancy::SplitTopic(topic).local.starts_with(kPresenceTopicPrefix);
}

struct PresenceClaim {
  std::string address;  // of the client, with its port
  bool retain = false;
  bool has_tenant = false;  // the client ID is qualified, and the events are its tenant's

  bool operator==(const PresenceClaim&) const = default;
};

// The numbers are stored and sent between nodes.
enum class DisconnectReason : std::uint8_t {
  kUnknown = 0,
  kDisconnect = 1,
  kConnectionLost = 2,
  kKeepAliveTimeout = 3,
  kTakenOver = 4,
  kNodeLost = 5,
  kServerShutdown = 6,
  kKicked = 7,
  kNotAuthorized = 8,
  kProtocolError = 9,
  kServerError = 10,
};
inline constexpr DisconnectReason kLastDisconnectReason = DisconnectReason::kServerError;

// As in the `reason` field of an event.
[[nodiscard]] std::string_view GetReasonName(DisconnectReason reason);

// For a connection that ended without the client's DISCONNECT, with this MQTT reason code.
[[nodiscard]] DisconnectReason ClassifyClose(mqtt::Reason reason);

// In a pattern, * matches any text and every other character only itself.
[[nodiscard]] bool MatchesAnyPattern(std::span<const std::string> patterns,
                                     std::string_view client_id);

}  // namespace tern::session
