// Keeps a shard's partitions within their limits, deletes those that are no longer defined, and
// decides which are full.

#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "broker/store/leader/proposals.h"
#include "broker/store/leader/stream_appender.h"
#include "broker/store/leader/stream_pager.h"
#include "broker/store/leader/stream_shares.h"

namespace tern::replica {

class StreamTrimmer {
 public:
  StreamTrimmer(LeaderContext& context, Proposals& proposals, StreamAppender& appender,
                StreamPager& pager, const StreamShares& shares)
      : context_(context),
        proposals_(proposals),
        appender_(appender),
        pager_(pager),
        shares_(shares) {}

  // Returns the loop time at which it is due again, unless entries are applied before.
  [[nodiscard]] std::int64_t Run(std::uint64_t shard_ms);
  void Clear();

  // What a partition's queues need of it from its first record on, so without the kept records.
  struct Needs {
    std::uint64_t oldest = streams::kNever;       // kNever if it has no queue
    std::uint64_t next_offset = streams::kNever;  // the lowest of the queues
    std::uint64_t gaps = 0;  // at least so many records before that are finished by all queues
  };
  [[nodiscard]] Needs GetNeeds(streams::PartitionKey key) const;
  // Sorted.
  [[nodiscard]] const std::vector<streams::PartitionKey>& full() const { return full_; }

 private:
  struct Partition {
    bool is_trimming = false;
    bool is_pinned = false;  // Its queues have kept the last trim from reaching the limit.
    std::uint64_t limit_bytes = 0;
    std::int64_t next_trim_ms = 0;
    std::int64_t next_warning_ms = 0;
  };

  void MaybeDrop(streams::Id id);
  void Check(const streams::Stream& stream, streams::PartitionKey key, const StreamLog& log,
             std::uint64_t age_clock_ms);
  // Deletes the oldest records, needed or not, until at most `target_bytes` are left.
  void DropOldest(const streams::Stream& stream, streams::PartitionKey key, const Needs& needs,
                  std::uint64_t target_bytes);
  // Deletes finished records that do not reach `bound`. It may take several calls.
  void TrimFinished(streams::PartitionKey key, const streams::Position& bound, const Needs& needs);
  // Deletes the records that do not reach `bound`, but none from `before_offset` on.
  void Trim(streams::PartitionKey key, streams::Position bound, std::uint64_t before_offset,
            bool drops_dead_letters = false);
  // Those of a sink count as lost.
  void CountDeletedDeadLetters(streams::PartitionKey key, std::uint64_t first_offset);
  // Whether the partition is a sink's own, and keeps what is written for a refill.
  [[nodiscard]] bool KeepsWritten(streams::PartitionKey key) const;
  // Moves the partition's first record past a page of open jobs, which are kept.
  void KeepJobs(streams::PartitionKey key, const streams::Position& bound,
                std::uint64_t next_offset);
  // Returns what ends it.
  [[nodiscard]] std::function<void()> BeginTrim(streams::PartitionKey key);
  void MaybeLogTime(std::uint64_t max_age_ms);
  void Warn(const char* text, const streams::Stream& stream, streams::PartitionKey key);
  // If not, the next Run() is due then at the latest.
  [[nodiscard]] bool HasPassed(std::int64_t time_ms);

  LeaderContext& context_;
  Proposals& proposals_;
  StreamAppender& appender_;
  StreamPager& pager_;
  const StreamShares& shares_;
  std::map<streams::PartitionKey, Partition> partitions_;
  std::set<streams::Id> dropping_;
  std::vector<streams::PartitionKey> full_;
  std::int64_t logged_time_ms_ = 0;
  std::int64_t deadline_ms_ = INT64_MAX;
};

}  // namespace tern::replica
