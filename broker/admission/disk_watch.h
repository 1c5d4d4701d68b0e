// Looks how much room the device of the data directory has, and says when nothing more may be
// taken that has to be stored.
//
// It says so early, while there is still room for what was taken before: entries that remove
// something, the next segment of the journal, a checkpoint, a compaction. It takes it back only
// when there is more than that, so that it does not flutter. A device that is full although there
// seems to be room (a quota) is told by the journal itself.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "broker/admission/disk_gauge.h"
#include "broker/net/loop.h"
#include "broker/net/timer_wheel.h"
#include "storage/base/counter.h"

namespace tern::admission {

class DiskWatch final : private net::TimerOwner {
 public:
  // The period grows with the free space, as far as a fast device could not use that up meanwhile.
  static constexpr std::uint32_t kPeriodMs = 200;
  static constexpr std::uint32_t kPeriodMsMax = 1000;
  // While little space is left above the reserve.
  static constexpr std::uint32_t kPeriodMsMin = 20;
  static constexpr std::uint32_t kReclaimPeriodMs = 1000;

  // All are called on `home`.
  struct Device {
    std::function<std::optional<std::uint64_t>()> free_bytes;  // nothing: it cannot be asked
    std::function<bool()> stuck;                               // something waits for room already
    std::function<std::uint64_t()> working_bytes;              // see DiskPlan::GetWorkingBytes()
    std::function<void()> reclaim;  // called periodically while the disk is full
    // Asked while the disk is full: whether the other nodes must reject messages too.
    std::function<bool(std::uint64_t free_bytes)> limits_cluster;
  };

  // `home` and `gauge` outlive this. Starts when Begin() is called, before `home` runs or on its
  // thread. With a `free_bytes_min` of 0 there is no reserve.
  DiskWatch(net::Loop& home, std::uint64_t free_bytes_min, DiskGauge& gauge, Device device);

  void Begin();
  void Look();

  // Any thread.
  [[nodiscard]] const Gauge& free_bytes() const noexcept { return free_bytes_; }
  [[nodiscard]] const Counter& times_full() const noexcept { return times_full_; }

 private:
  void OnTimer(net::Timer& timer, std::uint64_t now_ms) override;
  [[nodiscard]] std::uint64_t ChoosePeriodMs() const;

  net::Loop& home_;
  const std::uint64_t free_bytes_min_;
  DiskGauge& gauge_;
  const Device device_;
  net::Timer timer_;
  std::uint64_t reserve_bytes_ = 0;
  std::uint64_t next_reclaim_ms_ = 0;
  Gauge free_bytes_;
  Counter times_full_;
};

}  // namespace tern::admission
