#include "tests/sim/cluster/scenario.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>

#include "tests/sim/cluster/scene.h"
#include "tests/sim/mqtt/search.h"

namespace tern::sim::cluster {

const std::vector<Scenario>& Scenarios() {
  static const std::vector<Scenario> all = [] {
    std::vector<Scenario> scenarios;
    for (const auto& part :
         {LifeScenarios(), OwnerScenarios(), MessageScenarios(), StateScenarios(), LimitScenarios(),
          BridgeScenarios(), PresenceScenarios(), StallScenarios(), UpgradeScenarios(),
          SlowDiskScenarios(), PlacementScenarios(), RouteScenarios(), RetainedScenarios(),
          OrderingScenarios(), LoopScenarios(), SplitScenarios()}) {
      scenarios.insert(scenarios.end(), part.begin(), part.end());
    }
    return scenarios;
  }();
  return all;
}

const Scenario* FindScenario(std::string_view name) {
  const auto& all = Scenarios();
  const auto found = std::ranges::find(all, name, &Scenario::name);
  return found == all.end() ? nullptr : &*found;
}

std::vector<mqtt::Verdict> Play(const Scenario& scenario, std::uint64_t seed, Fault fault,
                                bool trace, bool has_workers) {
  Nodes::Options options;
  if (has_workers) options.each.loops_max = 4;
  options.count = scenario.nodes;
  options.step_max = 2 * kMillisecond;
  options.each.disk_turns = 0.8;
  options.each.fault = fault;
  if (scenario.prepare != nullptr) scenario.prepare(options);
  try {
    Scene scene(options, seed, trace);
    scenario.play(scene);
    return scene.Finish();
  } catch (const Unreached& unreached) {
    return {{std::string(scenario.name), "not reached", unreached.what()}};
  }
}

bool PlayUnrepaired(std::uint64_t seed) {
  bool all = true;
  for (const Scenario& scenario : Scenarios()) {
    for (const Scenario::Repair& repair : scenario.repairs) {
      std::optional<std::string> said;
      bool noticed = false;
      for (std::uint64_t tried = 0; tried < repair.seeds && !noticed; ++tried) {
        said = mqtt::JudgeApart([&] { return Play(scenario, seed + tried, repair.off); });
        noticed = said && said->find("not reached") == std::string::npos &&
                  said->find(repair.noticed) != std::string::npos;
      }
      std::printf("%s without its repair (%s): %s%s\n", scenario.name.data(),
                  Name(repair.off).data(), noticed ? "" : "NOT noticed, but ",
                  said ? said->substr(0, said->find('\n')).c_str() : "all promises held");
      std::fflush(stdout);
      all = all && noticed;
    }
  }
  return all;
}

}  // namespace tern::sim::cluster
