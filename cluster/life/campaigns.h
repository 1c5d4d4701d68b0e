// When a node that does not wait for an election timeout may stand in a group without a leader.
//
// To stand again ends one's own candidacy, and to win a pre-vote ends anybody's. An election takes
// a round trip and two syncs; whoever stands more often than that never lets one come to its end.
// So the first try is made at once, and each election that is seen has twice the time of the one
// before, until the core's own timeouts come first. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "cluster/raft/types.h"

namespace tern::life {

class Campaigns {
 public:
  static constexpr std::uint64_t kFirstMs = 150;
  static constexpr std::uint64_t kLongestMs = 2400;

  // The group has a leader in this term.
  void Led(raft::Term term) {
    *this = {};
    term_ = term;
  }

  // It has none. Who is not `preferred` leaves the next try to the one who is.
  [[nodiscard]] bool MayStand(raft::Term term, bool preferred, std::uint64_t now_ms) {
    if (term != term_) {
      term_ = term;
      since_ms_ = now_ms;
      pause_ms_ = std::clamp(2 * pause_ms_, kFirstMs, kLongestMs);
    }
    return now_ms >= since_ms_ + (preferred ? 1 : 2) * pause_ms_;
  }

 private:
  raft::Term term_;
  std::uint64_t since_ms_ = 0;
  std::uint64_t pause_ms_ = 0;
};

}  // namespace tern::life
