// Divides a reactor's memory for pages of streams among its readers (G9).
//
// The more readers there are, the smaller their pages. A record that exceeds such a page is read
// alone, and only when the node has memory for it: a slow client keeps it in its output for long.

#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "broker/admission/pressure.h"

namespace tern::session {

class PageBudget {
 public:
  // Counts as used while it lives.
  class Claim {
   public:
    Claim() = default;
    Claim(std::uint64_t& total, std::uint64_t amount) : total_(&total), amount_(amount) {
      total += amount;
    }
    Claim(Claim&& other) noexcept { *this = std::move(other); }
    Claim& operator=(Claim&& other) noexcept {
      std::swap(total_, other.total_);
      std::swap(amount_, other.amount_);
      return *this;
    }
    ~Claim() {
      if (total_ != nullptr) *total_ -= amount_;
    }

    explicit operator bool() const { return total_ != nullptr; }

   private:
    std::uint64_t* total_ = nullptr;
    std::uint64_t amount_ = 0;
  };

  // `pressure` may be null.
  PageBudget(std::uint64_t bytes, const admission::PressureGauge* pressure)
      : bytes_(bytes), pressure_(pressure) {}

  // For a reader that holds up to so many pages.
  [[nodiscard]] Claim AddReader(std::uint64_t pages) { return {pages_, pages}; }
  // For a record of this size, until it has arrived. Empty if the reader has to wait.
  [[nodiscard]] Claim ReserveRecord(std::uint64_t bytes, std::uint64_t now_ms) {
    if (reserved_bytes_ != 0 && reserved_bytes_ + bytes > bytes_) return {};
    if (is_memory_short()) {
      if (pressure_->level() != admission::Pressure::kNone || now_ms < next_record_ms_) return {};
      next_record_ms_ = now_ms + bytes * 1000 / bytes_;
    }
    return {reserved_bytes_, bytes};
  }

  // Half of an equal share, because earlier readers may still hold larger pages.
  [[nodiscard]] std::uint32_t GetPageBytes() const {
    const std::uint64_t share =
        is_memory_short() ? 0 : bytes_ / 2 / std::max<std::uint64_t>(pages_, 1);
    return static_cast<std::uint32_t>(std::clamp(share, kPageBytesMin, kPageBytesMax));
  }
  // A larger record needs ReserveRecord().
  [[nodiscard]] std::uint32_t GetRecordBytes() const {
    return std::max(GetPageBytes(), kRecordBytesMin);
  }
  [[nodiscard]] bool is_memory_short() const {
    return pressure_ != nullptr && pressure_->reclaim_bytes() != 0;
  }

 private:
  static constexpr std::uint64_t kPageBytesMin = 2048;
  static constexpr std::uint64_t kPageBytesMax = 256U << 10U;
  static constexpr std::uint32_t kRecordBytesMin = 8192;

  const std::uint64_t bytes_;
  const admission::PressureGauge* const pressure_;
  std::uint64_t pages_ = 0;
  std::uint64_t reserved_bytes_ = 0;
  std::uint64_t next_record_ms_ = 0;  // while memory is short
};

}  // namespace tern::session
