#include "broker/admission/disk_watch.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::admission {

DiskWatch::DiskWatch(net::Loop& home, std::uint64_t free_bytes_min, DiskGauge& gauge, Device device)
    : home_(home),
      free_bytes_min_(free_bytes_min),
      gauge_(gauge),
      device_(std::move(device)),
      timer_(*this) {}

void DiskWatch::Begin() {
  Look();
  home_.ArmAfter(timer_, kPeriodMs);
}

void DiskWatch::OnTimer(net::Timer& timer, std::uint64_t now_ms) {
  (void)now_ms;
  Look();
  home_.ArmAfter(timer, ChoosePeriodMs());
}

std::uint64_t DiskWatch::ChoosePeriodMs() const {
  constexpr std::uint64_t kWrittenBytesPerMsMax = std::uint64_t{8} << 20U;
  const auto free = static_cast<std::uint64_t>(free_bytes_.Value());
  if (gauge_.full() || free <= free_bytes_min_) return kPeriodMs;
  return std::clamp<std::uint64_t>((free - free_bytes_min_) / kWrittenBytesPerMsMax, kPeriodMs,
                                   kPeriodMsMax);
}

void DiskWatch::Look() {
  const std::optional<std::uint64_t> free = device_.free_bytes();
  if (free) free_bytes_.Set(static_cast<std::int64_t>(*free));
  const std::uint64_t enough = gauge_.full() ? free_bytes_min_ / 4 * 5 : free_bytes_min_;
  const bool full = device_.stuck() || (free && *free < enough);
  if (full == gauge_.full()) return;
  gauge_.Set(full);
  if (full) {
    times_full_.Add();
    log::Error(
        "disk full: rejecting QoS 1 and 2 publishes until space is freed on the file system of "
        "node.data_dir",
        {{"free_bytes", free.value_or(0)}, {"free_bytes_min", free_bytes_min_}});
  } else {
    log::Info("disk space is available again", {{"free_bytes", free.value_or(0)}});
  }
}

}  // namespace tern::admission
