// Shard time, by which wills and sessions expire, and the entries that let it pass.
//
// It continues from the last entry's time when this node begins to lead, runs by the loop's clock,
// and stands still while nobody leads. Messages expire by another time (MessageClock).
#pragma once

#include <cstdint>

#include "broker/store/leader/leader_context.h"
#include "broker/store/leader/message_clock.h"
#include "broker/store/leader/proposals.h"

namespace tern::replica {

class ShardClock {
 public:
  ShardClock(LeaderContext& context, Proposals& proposals, MessageClock& message_clock)
      : context_(context), proposals_(proposals), message_clock_(message_clock) {}

  void Start();
  void Stop() { is_running_ = is_entry_in_log_ = false; }
  [[nodiscard]] std::uint64_t now_ms() const {
    return static_cast<std::uint64_t>(context_.now_ms + offset_ms_);
  }

  // Proposes a PassTimeEntry if one is due.
  void MaybePassTime();
  void OnApplied(const Applied& applied);
  // The loop time at which one is due; INT64_MAX if never.
  [[nodiscard]] std::int64_t GetNextDeadline() const;

  // From shard time to loop time; INT64_MAX: never. An estimate while another node leads.
  [[nodiscard]] std::int64_t LoopTime(std::uint64_t shard_ms) const;
  // The same from message time.
  [[nodiscard]] std::int64_t MessageLoopTime(std::uint64_t message_ms) const;

 private:
  [[nodiscard]] std::uint64_t GetFirstExpiryMs() const;

  LeaderContext& context_;
  Proposals& proposals_;
  MessageClock& message_clock_;
  bool is_running_ = false;
  bool is_entry_in_log_ = false;
  std::int64_t offset_ms_ = 0;  // shard time less loop time
};

}  // namespace tern::replica
