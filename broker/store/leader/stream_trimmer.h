// Keeps a shard's partitions within their limits, deletes those that are no longer defined, and
// decides which are full.

#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "broker/store/leader/proposals.h"
#include "broker/store/leader/stream_pager.h"

namespace tern::replica {

class StreamTrimmer {
 public:
  StreamTrimmer(LeaderContext& context, Proposals& proposals, StreamPager& pager)
      : context_(context), proposals_(proposals), pager_(pager) {}

  // Returns the loop time at which it is due again, unless entries are applied before.
  [[nodiscard]] std::int64_t Run(std::uint64_t shard_ms);
  void Clear();

  // streams::kNever if the partition has no queue.
  [[nodiscard]] std::uint64_t GetOldestNeeded(streams::PartitionKey key) const;
  // Sorted.
  [[nodiscard]] const std::vector<streams::PartitionKey>& full() const { return full_; }

 private:
  struct Partition {
    bool is_trimming = false;
    bool is_pinned = false;  // Its queues have kept the last trim from reaching the limit.
    std::int64_t next_trim_ms = 0;
    std::int64_t next_warning_ms = 0;
  };

  void MaybeDrop(streams::Id id);
  void Check(const streams::Stream& stream, streams::PartitionKey key, const StreamLog& log,
             std::uint64_t shard_ms);
  // Deletes the records that do not reach `bound`, but none from `kept_offset` on.
  void Trim(streams::PartitionKey key, const streams::Position& bound, std::uint64_t kept_offset,
            std::uint64_t bytes_max);
  void MaybeLogTime(std::uint64_t max_age_ms);
  void Warn(Partition& partition, const char* text, const streams::Stream& stream,
            streams::PartitionKey key) const;
  // If not, the next Run() is due then at the latest.
  [[nodiscard]] bool HasPassed(std::int64_t time_ms);

  LeaderContext& context_;
  Proposals& proposals_;
  StreamPager& pager_;
  std::map<streams::PartitionKey, Partition> partitions_;
  std::set<streams::Id> dropping_;
  std::vector<streams::PartitionKey> full_;
  std::int64_t logged_time_ms_ = 0;
  std::int64_t deadline_ms_ = INT64_MAX;
};

}  // namespace tern::replica
