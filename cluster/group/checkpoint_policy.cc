#include "cluster/group/checkpoint_policy.h"

#include <algorithm>
#include <utility>

#include "storage/base/log.h"

namespace tern::group {
namespace {

constexpr std::uint64_t kStallLineMs = 60'000;

}  // namespace

bool CheckpointPolicy::SetReclaimBytes(std::uint64_t bytes) {
  return std::exchange(reclaim_bytes_, bytes) != bytes && bytes != 0;
}

bool CheckpointPolicy::MustReclaim(std::uint64_t log_bytes, std::uint64_t dirty_bytes) const {
  // Twice reclaim_bytes_ of the logs may be kept for members that lag.
  return reclaim_bytes_ != 0 && (dirty_bytes >= reclaim_bytes_ || log_bytes >= 3 * reclaim_bytes_);
}

bool CheckpointPolicy::IsCheap(std::uint64_t log_bytes, std::uint64_t dirty_bytes,
                               std::uint64_t table_bytes) const {
  constexpr std::uint64_t kLogBytesPerDirtyByte = 16;
  // Every few checkpoints cause a compaction, which may rewrite all table files.
  return log_bytes >= log_baseline_ + std::max({options_.early_log_bytes,
                                                kLogBytesPerDirtyByte * dirty_bytes, table_bytes});
}

std::uint64_t CheckpointPolicy::GetKeepBytes(std::uint64_t segments,
                                             std::uint64_t segment_bytes) const {
  // An entry that is kept for an absent member pins all later segments, whichever group wrote them.
  // Once they take twice the limit, no member is waited for.
  if (segments > 4 && (segments - 4) * segment_bytes / 2 > options_.log_bytes_max) return 0;
  const std::uint64_t keep = std::min(options_.keep_bytes_max, options_.log_bytes_max / 4);
  return reclaim_bytes_ == 0 ? keep : std::min(keep, 2 * reclaim_bytes_);
}

bool CheckpointPolicy::StallWrite(std::uint64_t log_bytes, std::uint64_t dirty_bytes, bool is_large,
                                  std::uint64_t now_ms) {
  const bool stalls = is_large ? MayStall(log_bytes, dirty_bytes)
                               : MayStall(log_bytes / 3 * 2, dirty_bytes / 3 * 2);
  if (!stalls) return false;
  if (std::exchange(stalled_, true)) return true;
  stalls_.Add();
  if (now_ms >= next_log_line_ms_) {
    next_log_line_ms_ = now_ms + kStallLineMs;
    log::Info(
        "writes wait for a checkpoint, because they arrive faster than the tables take them; a "
        "faster disk or a larger node.memory shortens the waits",
        {{"log_bytes", log_bytes}, {"dirty_bytes", dirty_bytes}});
  }
  return true;
}

bool CheckpointPolicy::EndStall() {
  return std::exchange(stalled_, false);
}

}  // namespace tern::group
