// Keeps a shard's message time running while the shard has no leader. See "Shard time" in
// README.md.
//
// Message time is shard time plus the downtime that leaders have logged (ClockEntry). Only a new
// leader adds downtime, so a wall clock that jumps while it leads expires nothing.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/proposals.h"

namespace tern::replica {

class MessageClock {
 public:
  MessageClock(LeaderContext& context, Proposals& proposals)
      : context_(context), proposals_(proposals) {}

  // After each applied entry, and when the state is replaced, on every replica.
  void ObserveLog();
  // The shard has a leader now, and that leader will log its clock.
  void ExpectClockEntry();

  // This node begins to lead, with shard time where the log left it.
  void CountDowntime();
  // Makes the next Update() log the clock, for a node that has begun to follow this leader.
  void RequestEntry() { is_entry_due_ = context_.node.options.wall_offset_ms != nullptr; }
  // While this node leads: logs the clock if that is due, or if the wall clock has jumped.
  void Update(std::uint64_t shard_ms);
  // Loop time of the next Update() that matters; INT64_MAX if there is none.
  [[nodiscard]] std::int64_t GetNextDeadline() const;

  // While this node leads; it may be ahead of the log.
  [[nodiscard]] std::uint64_t downtime_ms() const { return proposed_.downtime_ms; }

 private:
  // 0 if the clock is not set.
  [[nodiscard]] std::uint64_t ReadWallClock() const;
  [[nodiscard]] bool HasExpiringMessages() const;

  LeaderContext& context_;
  Proposals& proposals_;

  // Of the leader.
  LoggedClock proposed_;
  bool is_entry_due_ = false;
  bool has_proposed_ = false;
  std::int64_t next_check_ms_ = 0;

  // Of any replica. A clock that differs from `before_leader_` was logged while this process ran.
  std::optional<LoggedClock> before_leader_;
  LoggedClock observed_;
  // The highest message time less loop time at which an entry was applied since `observed_`.
  std::optional<std::int64_t> observed_offset_ms_;
};

}  // namespace tern::replica
