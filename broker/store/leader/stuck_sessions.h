// The sessions of one shard that keep losing their connection at the same message, for the log and
// the list of problems. Not replicated; times are the loop's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/store/leader/led_session.h"
#include "broker/store/state/shard.h"
#include "storage/base/line_limit.h"

namespace tern::replica {

struct StuckSession {
  SessionId session = {};
  std::uint64_t sequence = 0;
  std::int64_t until_ms = 0;
  std::string client_id = {};
  std::string topic = {};  // empty: not known
};

class StuckSessions {
 public:
  static constexpr std::uint8_t kConnectionsMin = 3;
  static constexpr std::size_t kSessionsMax = 4;
  // Longer than the default of mqtt.progress_timeout.
  static constexpr std::int64_t kListedMs = 600'000;

  // A client that fails at one message also loses its acknowledgements of those just before. So
  // after two such connections, the next gets one message at a time for this long.
  static constexpr std::int64_t kProbeMs = 3000;
  [[nodiscard]] static bool NeedsProbe(const Shard& state, const LedSession& session);

  [[nodiscard]] static bool IsStuckAt(const LedSession& session, std::uint64_t sequence) {
    return session.stuck_connections >= kConnectionsMin &&
           session.stuck_at == static_cast<std::uint32_t>(sequence);
  }

  // Before the session's feed is closed.
  void NoteConnectionEnd(const Shard& state, LedSession& session, std::int64_t now_ms);
  // Those whose message is still queued.
  [[nodiscard]] std::vector<StuckSession> List(const Shard& state, std::int64_t now_ms) const;

 private:
  std::vector<StuckSession> sessions_;
  log::LineLimit lines_{1};
};

}  // namespace tern::replica
