#include "broker/net/peer_deadlines.h"

#include <algorithm>

namespace tern::net {

void PeerDeadlines::RecordPoll(std::uint64_t start_ms, std::size_t polls_needed) noexcept {
  if (sweep_polls_++ == 0) sweep_start_ms_ = start_ms;
  if (sweep_polls_ < polls_needed) return;
  read_until_ms_ = polls_needed == 1 ? start_ms : sweep_start_ms_;
  sweep_polls_ = 0;
}

void PeerDeadlines::StartGrace(std::uint64_t now_ms, std::uint64_t stall_ms) noexcept {
  grace_until_ms_ = std::max(grace_until_ms_, now_ms + std::min(stall_ms, kGraceMsMax));
}

bool PeerDeadlines::FireDue(std::size_t max_timers) {
  return read_until_ms_ < grace_until_ms_ || wheel_.Advance(read_until_ms_, max_timers);
}

std::optional<std::uint64_t> PeerDeadlines::NextWork() noexcept {
  const std::optional<std::uint64_t> next_ms = wheel_.NextWork();
  if (!next_ms) return std::nullopt;
  return std::max(*next_ms, grace_until_ms_);
}

}  // namespace tern::net
