// Time as a shard has it: milliseconds that its entries carry and that never go back.
#pragma once

#include <cstdint>

namespace tern::replica {

inline constexpr std::uint64_t kNeverMs = UINT64_MAX;

inline constexpr std::uint64_t kDowntimeMsMax = std::uint64_t{1} << 60U;

// What a shard keeps of its last ClockEntry.
struct LoggedClock {
  std::uint64_t shard_ms = 0;
  std::uint64_t wall_ms = 0;  // at `shard_ms`; 0: unknown
  std::uint64_t downtime_ms = 0;

  friend bool operator==(const LoggedClock&, const LoggedClock&) = default;
};

// So many seconds after `now_ms`; kNeverMs for `never_s`, and for what is past all time.
[[nodiscard]] constexpr std::uint64_t SecondsAfter(std::uint64_t now_ms, std::uint32_t seconds,
                                                   std::uint32_t never_s) {
  const std::uint64_t more_ms = std::uint64_t{seconds} * 1000;
  return seconds == never_s || now_ms > kNeverMs - more_ms ? kNeverMs : now_ms + more_ms;
}

}  // namespace tern::replica
