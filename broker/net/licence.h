// May this node serve its clients now? Until a time that somebody else moves on (the node's lease),
// and never by a clock that was read earlier.
//
// One writer, any number of readers. Time is milliseconds of CLOCK_BOOTTIME, which goes on while a
// machine sleeps; tests put their own clock here.
#pragma once

#include <time.h>

#include <atomic>
#include <cstdint>

namespace tern::net {

class Licence {
 public:
  using Clock = std::uint64_t (*)() noexcept;
  [[nodiscard]] static std::uint64_t BootTimeMs() noexcept {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return static_cast<std::uint64_t>(now.tv_sec) * 1000U +
           static_cast<std::uint64_t>(now.tv_nsec) / 1'000'000U;
  }

  explicit Licence(Clock clock_ms = &BootTimeMs) noexcept : clock_ms_(clock_ms) {}

  [[nodiscard]] std::uint64_t NowMs() const noexcept { return clock_ms_(); }

  // Good before this time; 0: not now. A reader that sees the lease also sees what the writer
  // published before it, such as the current users and bans.
  void SetUntil(std::uint64_t until_ms) noexcept {
    until_ms_.store(until_ms, std::memory_order_release);
  }
  [[nodiscard]] std::uint64_t until_ms() const noexcept {
    return until_ms_.load(std::memory_order_acquire);
  }
  [[nodiscard]] bool Good() const noexcept { return NowMs() < until_ms(); }

 private:
  const Clock clock_ms_;
  std::atomic<std::uint64_t> until_ms_{0};
};

}  // namespace tern::net
