#include "broker/admission/disk_plan.h"

#include <algorithm>

namespace tern::admission {

void DiskPlan::FitJournal(std::uint64_t capacity_bytes) {
  const auto share = [capacity_bytes](std::uint64_t divisor, std::uint64_t min_mib) {
    return std::max((capacity_bytes >> 20U) / divisor, min_mib) << 20U;
  };
  segment_bytes = std::min(segment_bytes, share(64, 8));
  journal_bytes = std::min(journal_bytes, share(64, 4));
  stall_bytes = std::min(stall_bytes, share(48, 6));
}

std::uint64_t DiskPlan::GetWorkingBytes(std::uint64_t log_bytes,
                                        std::uint64_t compaction_bytes) const {
  return segment_bytes + 2 * log_bytes + compaction_bytes;
}

// The bounds of the log and of its segments are those of group::CheckpointPolicy.
std::uint64_t DiskPlan::GetUsableBytes(std::uint64_t capacity_bytes,
                                       std::uint64_t compaction_bytes) const {
  const std::uint64_t log_bytes = stall_bytes / 2 * 3;
  const std::uint64_t journal = std::max(2 * journal_bytes, log_bytes) + 5 * segment_bytes;
  const std::uint64_t reserve =
      std::max(free_bytes_min, GetWorkingBytes(log_bytes, compaction_bytes)) + free_bytes_min / 4;
  return capacity_bytes - std::min(capacity_bytes, journal + reserve);
}

}  // namespace tern::admission
