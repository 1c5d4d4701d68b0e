// Measures for how long something has had work without making progress. Pure logic.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace tern::node {

class StallTimer {
 public:
  using Clock = std::chrono::steady_clock;

  // A longer gap between samples means that the whole process was paused or starved.
  static constexpr Clock::duration kGapMax = std::chrono::seconds(2);

  // Returns the length of the stall. Any change of `progress` ends it.
  Clock::duration Sample(Clock::time_point now, bool has_work, std::uint64_t progress) {
    const Clock::duration gap = std::min(now - std::exchange(sampled_, now), kGapMax);
    const bool had_work = std::exchange(has_work_, has_work);
    const bool has_progress = std::exchange(progress_, progress) != progress;
    length_ = had_work && has_work && !has_progress ? length_ + gap : Clock::duration();
    return length_;
  }

 private:
  Clock::time_point sampled_;
  Clock::duration length_{};
  std::uint64_t progress_ = 0;
  bool has_work_ = false;
};

}  // namespace tern::node
