// Named schedules of whole nodes and their clients: who dies, stands still or is cut off when, and
// the repair that makes it harmless. The numbers are those of the project's list of attacks;
// README.md says where the others are shown.
//
// A scenario must hold as it stands, and the judge must notice when a repair of it is left out:
// else it shows nothing.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "tests/sim/cluster/fault.h"
#include "tests/sim/cluster/nodes.h"
#include "tests/sim/mqtt/judge.h"

namespace tern::sim::cluster {

class Scene;

struct Scenario {
  struct Repair {
    Fault off;
    std::string_view noticed;  // is part of what the judge then says
    std::uint64_t seeds = 1;   // if the seed chooses a cut point: one of so many must show it
  };

  std::string_view name;
  std::string_view story;
  std::uint32_t nodes;
  std::vector<Repair> repairs;
  void (*play)(Scene& scene);
  void (*prepare)(Nodes::Options& options) = nullptr;
};

// For schedules whose dangerous state the probes would end early. Safety must not depend on them.
inline void OmitLinkProbes(Nodes::Options& options) {
  options.each.formats = directory::kOldestWrittenFormat;
}

[[nodiscard]] std::vector<Scenario> LifeScenarios();
[[nodiscard]] std::vector<Scenario> OwnerScenarios();
[[nodiscard]] std::vector<Scenario> MessageScenarios();
[[nodiscard]] std::vector<Scenario> OrderingScenarios();
[[nodiscard]] std::vector<Scenario> RouteScenarios();
[[nodiscard]] std::vector<Scenario> RetainedScenarios();
[[nodiscard]] std::vector<Scenario> StateScenarios();
[[nodiscard]] std::vector<Scenario> SlowDiskScenarios();
[[nodiscard]] std::vector<Scenario> LimitScenarios();
[[nodiscard]] std::vector<Scenario> PlacementScenarios();
[[nodiscard]] std::vector<Scenario> BridgeScenarios();
[[nodiscard]] std::vector<Scenario> PresenceScenarios();
[[nodiscard]] std::vector<Scenario> UpgradeScenarios();
[[nodiscard]] std::vector<Scenario> StallScenarios();
[[nodiscard]] std::vector<Scenario> LoopScenarios();
[[nodiscard]] std::vector<Scenario> SplitScenarios();
// Of the scenarios split-cut-points*: one for each seed from 1 on.
inline constexpr std::uint64_t kSplitCutPoints = 49;
// Of the scenarios upgrade-cut-points*: one for each seed from 1 on.
inline constexpr std::uint64_t kUpgradeCutPoints = 15;

// All of the above.
[[nodiscard]] const std::vector<Scenario>& Scenarios();
// nullptr for an unknown name.
[[nodiscard]] const Scenario* FindScenario(std::string_view name);

// What did not hold; a schedule that does not come to where it should is "not reached".
[[nodiscard]] std::vector<mqtt::Verdict> Play(const Scenario& scenario, std::uint64_t seed,
                                              Fault fault = Fault::kNone, bool trace = false,
                                              bool has_workers = false);
// Plays all without each of their repairs, and says what was noticed. False if one was not.
[[nodiscard]] bool PlayUnrepaired(std::uint64_t seed);

}  // namespace tern::sim::cluster
