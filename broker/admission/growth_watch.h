// Decides when to trim the heap after the process has grown.
//
// A burst of new state, such as subscriptions, also fills the Raft log and the buffers of a
// checkpoint. Those are freed soon after, but the allocator keeps their pages. Only a new maximum
// counts as growth, so a steady load causes no repeated trimming, which would lock the allocator.
#pragma once

#include <algorithm>
#include <cstdint>

namespace tern::admission {

class GrowthWatch {
 public:
  // Takes a sample of resident memory. True once after each period of significant growth.
  [[nodiscard]] bool IsTrimDue(std::uint64_t used_bytes, std::uint64_t now_ms) {
    if (trimmed_at_bytes_ == 0) trimmed_at_bytes_ = used_bytes;
    if (used_bytes >= peak_bytes_ + kStepBytes) {
      peak_bytes_ = used_bytes;
      peak_ms_ = now_ms;
    }
    const std::uint64_t significant = std::max(kGrowthBytesMin, trimmed_at_bytes_ / 8);
    if (peak_bytes_ < trimmed_at_bytes_ + significant || now_ms - peak_ms_ < kSettleMs) {
      return false;
    }
    trimmed_at_bytes_ = peak_bytes_;
    return true;
  }

 private:
  static constexpr std::uint64_t kStepBytes = std::uint64_t{1} << 20U;
  static constexpr std::uint64_t kGrowthBytesMin = std::uint64_t{16} << 20U;
  static constexpr std::uint64_t kSettleMs = 4000;

  std::uint64_t trimmed_at_bytes_ = 0;  // the peak before the last trim, or the first sample
  std::uint64_t peak_bytes_ = 0;
  std::uint64_t peak_ms_ = 0;
};

}  // namespace tern::admission
