// Reports of how many retained messages the shards hold, between their leaders' nodes and all
// others. They feed each node's RetainedBudget.
//
// A report may be lost: every second, all shards that are led here are reported again. Nothing is
// sent while a single shard holds all retained messages. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/store/retained/retained_budget.h"
#include "cluster/life/shard_range.h"

namespace tern::replica {

class RetainedUsageExchange {
 public:
  // Reports and reads only the shards of `range`.
  RetainedUsageExchange(RetainedBudget& budget, const life::ShardRange& range)
      : budget_(budget), range_(range) {}

  // At the end of a turn: what to send to all other nodes; empty if nothing is due.
  [[nodiscard]] std::vector<std::uint8_t> TakeReport(std::uint64_t now_ms);
  // Makes the next report a complete one, for a node that has just come up.
  void ScheduleFullReport() { full_report_at_ms_ = 0; }
  // False if the bytes are no report. One for another number of shards is ignored.
  [[nodiscard]] bool ReadReport(std::span<const std::uint8_t> bytes);

 private:
  RetainedBudget& budget_;
  const life::ShardRange range_;
  std::vector<std::optional<RetainedUsage>> reported_;  // by shard, since it is led here
  std::uint64_t full_report_at_ms_ = 0;
};

}  // namespace tern::replica
