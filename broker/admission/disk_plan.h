// Divides the disk of the data directory among the journal, the reserve and stored data. Pure.
#pragma once

#include <cstdint>

namespace tern::admission {

struct DiskPlan {
  // Lowers the journal's sizes as far as a small disk requires.
  void FitJournal(std::uint64_t capacity_bytes);
  // The free space without which deleting might free none: room for another segment, for a
  // checkpoint of `log_bytes`, and for a compaction that includes that checkpoint.
  [[nodiscard]] std::uint64_t GetWorkingBytes(std::uint64_t log_bytes,
                                              std::uint64_t compaction_bytes) const;
  // What the journal and the reserve leave at their largest.
  [[nodiscard]] std::uint64_t GetUsableBytes(std::uint64_t capacity_bytes,
                                             std::uint64_t compaction_bytes) const;

  std::uint64_t segment_bytes = 0;
  std::uint64_t journal_bytes = 0;  // of log, which start a checkpoint
  std::uint64_t stall_bytes = 0;    // of log, from which writes wait for the checkpoint
  std::uint64_t free_bytes_min = 0;
};

}  // namespace tern::admission
