// Reports of how many retained messages the shard sets hold, between their leaders' nodes and all
// others. They feed each node's RetainedBudget.
//
// A report may be lost: every second, all sets that are led here are reported again. Nothing is
// sent while a single set holds all retained messages. Pure. Home: the worker.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/replica/leader/retained_budget.h"

namespace tern::replica {

class RetainedUsageExchange {
 public:
  [[nodiscard]] RetainedBudget& budget() { return budget_; }

  // At the end of a turn: what to send to all other nodes; empty if nothing is due.
  [[nodiscard]] std::vector<std::uint8_t> TakeReport(std::uint64_t now_ms);
  // Makes the next report a complete one, for a node that has just come up.
  void ScheduleFullReport() { full_report_at_ms_ = 0; }
  // False if the bytes are no report. One for another number of sets is ignored.
  [[nodiscard]] bool ReadReport(std::span<const std::uint8_t> bytes);

 private:
  RetainedBudget budget_;
  std::vector<std::optional<RetainedUsage>> reported_;  // by set, since it is led here
  std::uint64_t full_report_at_ms_ = 0;
};

}  // namespace tern::replica
