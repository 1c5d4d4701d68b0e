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
  Look();
  if (gauge_.full() && now_ms >= next_reclaim_ms_) {
    next_reclaim_ms_ = now_ms + kReclaimPeriodMs;
    device_.reclaim();
  }
  home_.ArmAfter(timer, ChoosePeriodMs());
}

std::uint64_t DiskWatch::ChoosePeriodMs() const {
  constexpr std::uint64_t kWrittenBytesPerMsMax = std::uint64_t{8} << 20U;
  constexpr std::uint64_t kLittleBytes = std::uint64_t{256} << 20U;
  const auto free = static_cast<std::uint64_t>(free_bytes_.Value());
  if (gauge_.full() || free <= reserve_bytes_) return kPeriodMs;
  if (free - reserve_bytes_ < kLittleBytes) return kPeriodMsMin;
  return std::clamp<std::uint64_t>((free - reserve_bytes_) / kWrittenBytesPerMsMax, kPeriodMs,
                                   kPeriodMsMax);
}

void DiskWatch::Look() {
  const std::optional<std::uint64_t> free = device_.free_bytes();
  if (free) free_bytes_.Set(static_cast<std::int64_t>(*free));
  if (free_bytes_min_ != 0) {
    reserve_bytes_ = std::max(free_bytes_min_, device_.working_bytes());
    // A payload is written to the journal, by a checkpoint, and by a compaction.
    gauge_.LimitPayloads(free.value_or(UINT64_MAX) / 4);
  }
  const std::uint64_t enough = reserve_bytes_ + (gauge_.full() ? free_bytes_min_ / 4 : 0);
  const bool full = device_.stuck() || (free && *free < enough);
  gauge_.SetLimitsCluster(full && device_.limits_cluster(free.value_or(0)));
  if (full == gauge_.full()) return;
  gauge_.Set(full);
  if (full) {
    times_full_.Add();
    log::Error(
        "disk full: rejecting QoS 1 and 2 publishes until stored messages are consumed or deleted, "
        "or the file system of node.data_dir gets more space",
        {{"free_bytes", free.value_or(0)},
         {"free_bytes_min", free_bytes_min_},
         {"reserve_bytes", reserve_bytes_}});
  } else {
    log::Info("disk space is available again", {{"free_bytes", free.value_or(0)}});
  }
}

}  // namespace tern::admission
