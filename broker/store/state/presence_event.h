// The message that announces a connect or disconnect, and the stored form of a presence claim.
//
// Pure functions; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/session/message.h"
#include "broker/session/presence.h"
#include "storage/base/fields.h"

namespace tern::replica {

// Longer client IDs and user names are truncated in the topic and the payload.
inline constexpr std::size_t kPresenceTextBytesMax = 1024;
// Of a retained disconnected event, so that IDs that never return do not accumulate.
inline constexpr std::uint32_t kDisconnectedExpiryS = 7 * 24 * 3600;
// The last millisecond of the year 9999.
inline constexpr std::uint64_t kWallTimeMsMax = 253'402'300'799'999;

struct PresenceEvent {
  std::string_view client_id;
  std::string_view user_name;
  const session::PresenceClaim& claim;
  std::optional<session::DisconnectReason> reason;  // nullopt: connected
  std::uint64_t wall_time_ms;                       // since 1970, at most kWallTimeMsMax
};

[[nodiscard]] session::MessageRef MakePresenceMessage(const PresenceEvent& event);

void Write(FieldWriter& out, const session::PresenceClaim& claim);
void Read(FieldReader& in, session::PresenceClaim& claim);
void Read(FieldReader& in, session::DisconnectReason& reason);

}  // namespace tern::replica
