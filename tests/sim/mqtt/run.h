// One run of the simulated broker: a plan drawn from a seed, a cast of clients, crashes at any
// step, then a drain, then the judge.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/store/leader/leader_bodies.h"
#include "tests/sim/mqtt/cast.h"
#include "tests/sim/mqtt/fault.h"
#include "tests/sim/mqtt/judge.h"
#include "tests/sim/mqtt/tallies.h"

namespace tern::sim::mqtt {

struct Plan {
  std::uint64_t seed = 0;
  std::uint32_t cast = 0;  // bit by kind of client
  std::uint64_t steps = 6000;
  double crash = 0;       // at each step
  double idle_jump = 0;   // at each step: time leaps, so that deadlines pass
  double refuse = 0;      // proposals that are refused for want of room
  double checkpoint = 0;  // begun in a turn of the store
  Micros step_max = 400;
  Micros sync_max = 3 * kMillisecond;
  std::uint32_t reactors = 1;
  std::uint32_t shards = 4;
  std::uint64_t queue_memory = 0;  // bytes of queued messages in memory
  replica::BodyOptions bodies;
  Pace pace;

  static Plan Draw(std::uint64_t seed);
};

[[nodiscard]] std::string Describe(const Plan& plan);

// Prints events as they happen if `trace`.
[[nodiscard]] std::vector<Verdict> RunPlan(const Plan& plan, Fault fault,
                                           Tallies* tallies = nullptr, bool trace = false);
// Takes clients and steps away from a failing plan as long as it still fails.
[[nodiscard]] Plan Shrink(const Plan& plan, Fault fault);

}  // namespace tern::sim::mqtt
