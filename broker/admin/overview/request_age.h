// Derives the age of a queue's oldest request from periodic samples of its consecutive request
// numbers, so that no request needs a timestamp. The result is never too high. Pure.
#pragma once

#include <cstdint>
#include <vector>

namespace tern::admin {

class RequestAge {
 public:
  // `oldest` equals `next` if the queue is empty. Returns the age in seconds.
  double Update(std::uint64_t oldest, std::uint64_t next, double now_s) {
    std::erase_if(samples_, [oldest](const Sample& sample) { return sample.next <= oldest; });
    if (oldest >= next) return 0;
    const double age_s = samples_.empty() ? 0 : now_s - samples_.front().time_s;
    // The spacing grows with the age, so a stall of a year keeps under 300 samples.
    if (samples_.empty() || now_s - samples_.back().time_s > age_s / 16) {
      samples_.push_back({next, now_s});
    }
    return age_s;
  }

 private:
  // All requests below `next` were made before `time_s`.
  struct Sample {
    std::uint64_t next;
    double time_s;
  };
  std::vector<Sample> samples_;
};

}  // namespace tern::admin
