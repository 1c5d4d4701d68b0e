// How often a full queue is searched for expired messages.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

namespace tern::session {

// A full queue of this length removes the messages that expired at or before the returned time.
// That time advances in steps of up to 1,024 ms, which grow with the queue, so that a long queue is
// not scanned for each arriving message. Shards apply entries by it: it is part of their format.
[[nodiscard]] constexpr std::uint64_t GetSweepCutoffMs(std::uint64_t now_ms,
                                                       std::uint64_t messages) {
  const std::uint64_t step_ms = std::bit_floor(std::clamp<std::uint64_t>(messages / 64, 1, 1024));
  return now_ms & ~(step_ms - 1);
}

}  // namespace tern::session
