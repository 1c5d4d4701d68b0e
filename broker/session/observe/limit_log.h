// Rate-limited warnings about messages and subscriptions that a limit has dropped or refused.
//
// One instance per event loop. It reads no clock and arms no timer, so drops that follow a line are
// reported with the next line; the metrics always have the exact counts.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "broker/auth/access_rule.h"
#include "broker/session/observe/counters.h"
#include "storage/base/line_limit.h"

namespace tern::session {

// The drops of one subscriber, by reason. Allocated at its first drop.
struct SubscriberDrops {
  struct Count {
    std::uint64_t total = 0;
    std::uint64_t logged = 0;  // `total` at the last line
    std::uint64_t next_line_ms = 0;
  };
  std::array<Count, kDropReasons> by_reason;
};

class LimitLog {
 public:
  // Minimum time between two lines with the same client and reason.
  static constexpr std::uint64_t kIntervalMs = 10'000;
  // Maximum per loop for full queues, for replaced sessions, for denied publishes, and for all
  // other lines that name a client.
  static constexpr std::uint32_t kLinesPerSecond = 5;

  // Counts and logs messages that `client_id` does not get. Ignores reasons that are not limits of
  // the subscriber.
  void RecordDrop(std::unique_ptr<SubscriberDrops>& drops, DropReason reason, std::uint64_t count,
                  std::string_view client_id, std::uint64_t now_ms);
  void RecordControlCharacter(std::string_view client_id, std::string_view topic,
                              std::uint64_t now_ms);
  void RecordRefusedSubscription(std::string_view client_id, std::uint64_t now_ms);
  void RecordRefusedStream(const auth::Names& names, std::string_view filter, std::string_view why,
                           std::uint64_t now_ms);
  // `explain` names the rule. It is called only if a line is written.
  void RecordDeniedPublish(const auth::Names& names, std::string_view topic,
                           const std::function<std::string()>& explain, std::uint64_t now_ms);
  void RecordDeniedStateWill(const auth::Names& names, std::uint64_t now_ms);
  void RecordDeniedWill(const auth::Names& names, std::string_view topic, std::uint64_t now_ms);
  // A client of `new_user` has ended the durable session of `old_user`, with its `lost` messages.
  void RecordReplacedSession(std::string_view client_id, std::string_view old_user,
                             std::string_view new_user, std::uint64_t lost, std::uint64_t now_ms);
  // Logs new drops in the loop's `counters` that no single subscriber causes. Called every turn.
  void ReportLoopDrops(const Counters& counters, std::uint64_t now_ms);

 private:
  log::LineLimit queue_lines_{kLinesPerSecond};
  log::LineLimit other_lines_{kLinesPerSecond};
  log::LineLimit session_lines_{kLinesPerSecond};
  log::LineLimit denial_lines_{kLinesPerSecond};
  std::array<SubscriberDrops::Count, kDropReasons> loop_drops_;
  std::array<SubscriberDrops::Count, kUnorderedCauses.size()> unordered_;
};

}  // namespace tern::session
