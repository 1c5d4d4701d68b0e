// Runs the placement planner for the directory's leader, and logs what it decides and why a repair
// waits. Lives for one term, on the thread of group 0.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "cluster/directory/directory.h"
#include "cluster/directory/sections.h"

namespace tern::directory {

class Rebalancer {
 public:
  explicit Rebalancer(const Directory& directory) : directory_(directory) {}

  // `applied`: the directory's log index. Costs little while nothing changes.
  [[nodiscard]] std::vector<PlannedChange> Plan(std::span<const Candidate> candidates,
                                                raft::LogIndex applied);
  void LogProposed(const PlannedChange& planned) const;

 private:
  struct Input {
    std::vector<Candidate> candidates;
    raft::LogIndex applied;

    friend bool operator==(const Input&, const Input&) = default;
  };

  void LogObstacle(std::span<const Candidate> candidates) const;

  const Directory& directory_;
  Input idle_;  // for which the plan was empty
  RepairObstacle obstacle_ = RepairObstacle::kNone;
};

}  // namespace tern::directory
