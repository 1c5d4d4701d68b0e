// The graceful stop of a cluster node: it transfers the directory's leadership, deregisters, and
// then waits for the balancer to transfer its shards, so that no group needs an election.
#pragma once

#include <cstdint>

#include "cluster/life/leader_balancer.h"
#include "cluster/life/member.h"

namespace tern::life {

class Departure {
 public:
  Departure(Member& member, const LeaderBalancer& balancer)
      : member_(member), balancer_(balancer) {}

  void Begin() { has_begun_ = true; }
  [[nodiscard]] bool has_begun() const { return has_begun_; }
  // Periodically, after Begin().
  void Advance(std::uint64_t now_ms);
  // The process may exit.
  [[nodiscard]] bool IsComplete() const;

 private:
  Member& member_;
  const LeaderBalancer& balancer_;
  bool has_begun_ = false;
  bool has_no_successor_ = false;
  raft::Term first_led_term_;  // of the directory, since Begin()
  std::uint64_t now_ms_ = 0;
  std::uint64_t deregistered_ms_ = 0;  // 0: not yet
};

}  // namespace tern::life
