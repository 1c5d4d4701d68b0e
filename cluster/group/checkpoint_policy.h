// Decides how much log and dirty state a host may hold: when memory pressure makes a checkpoint
// due, how much log stays for members that lag, and when writes must wait for a running checkpoint.
//
// Used on the host's thread only.
#pragma once

#include <cstdint>

#include "cluster/group/checkpoints.h"
#include "storage/base/counter.h"

namespace tern::group {

class CheckpointPolicy {
 public:
  explicit CheckpointPolicy(const CheckpointOptions& options) : options_(options) {}

  // Memory is short while `bytes` is not 0. Returns true if logs should be compacted now.
  [[nodiscard]] bool SetReclaimBytes(std::uint64_t bytes);
  // Whether memory pressure calls for a checkpoint before the configured limits are reached.
  [[nodiscard]] bool MustReclaim(std::uint64_t log_bytes, std::uint64_t dirty_bytes) const;
  // Whether a checkpoint would free much log for little I/O, as when subscribers keep up.
  [[nodiscard]] bool IsCheap(std::uint64_t log_bytes, std::uint64_t dirty_bytes,
                             std::uint64_t table_bytes) const;
  // The log that a checkpoint has left, which the next one may not free either.
  void SetLogBaseline(std::uint64_t log_bytes) { log_baseline_ = log_bytes; }
  // The checkpointed log that all groups together may keep, given the journal's present size.
  [[nodiscard]] std::uint64_t GetKeepBytes(std::uint64_t segments,
                                           std::uint64_t segment_bytes) const;

  // While a checkpoint runs: whether a write must wait for it. A stall is counted and logged.
  // `dirty_bytes` are those of the group that is written to.
  [[nodiscard]] bool StallWrite(std::uint64_t log_bytes, std::uint64_t dirty_bytes, bool is_large,
                                std::uint64_t now_ms);
  // Whether StallWrite() would stall a large write.
  [[nodiscard]] bool MayStall(std::uint64_t log_bytes, std::uint64_t dirty_bytes) const {
    return log_bytes >= options_.stall_bytes || dirty_bytes / 2 >= options_.group_dirty_bytes;
  }
  // The checkpoint has ended. Returns true if a write waited for it.
  [[nodiscard]] bool EndStall();
  // Any thread: checkpoints that writes had to wait for.
  [[nodiscard]] const Counter& stalls() const { return stalls_; }

 private:
  const CheckpointOptions options_;
  std::uint64_t reclaim_bytes_ = 0;
  std::uint64_t log_baseline_ = 0;
  bool stalled_ = false;
  std::uint64_t next_log_line_ms_ = 0;
  Counter stalls_;
};

}  // namespace tern::group
