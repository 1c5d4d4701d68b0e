// The conversion of an older release's data, while a node dies at one of its steps.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr std::size_t kUpgradeNodes = 3;

// The seed chooses the step and the node that dies; seeds 1 to kUpgradeCutPoints cover all.
void PlayUpgradeCutPoint(Scene& scene, std::uint32_t old_sets) {
  const std::size_t choice = (scene.seed() - 1) % kUpgradeCutPoints;
  const auto step = static_cast<UpgradeStep>(choice / kUpgradeNodes);
  const Scene::Place victim = choice % kUpgradeNodes;

  std::vector<Actor*> actors;
  for (std::size_t number = 0; number < 4 * kUpgradeNodes; ++number) {
    actors.push_back(&scene.Enter("subscriber-" + std::to_string(number), number % kUpgradeNodes,
                                  Scene::Session::kDurable));
    actors.back()->Wants(number < kUpgradeNodes ? "t/#" : "$share/g/t/#");
    if (number < kUpgradeNodes) actors.back()->Wants("w/#");
  }
  Actor& mortal = scene.Enter("mortal", victim);
  mortal.LeavesWill("w/1", 2);
  Actor& publisher = scene.Enter("publisher", scene.other(0), Scene::Session::kDurable);
  scene.Until("all have subscribed", [&] {
    return std::ranges::all_of(actors, &Actor::subscribed) && publisher.up() && mortal.up();
  });

  // The members have these, and the outbox has not logged that yet.
  for (int count = 0; count < 7; ++count) publisher.Says("t/old", 2);
  scene.Until("the outbox is partly sent", [&] { return actors.front()->got() != 0; });
  mortal.Dies();
  scene.RestartWithOldData(old_sets);

  scene.Until("the conversion reaches the cut point",
              [&] { return scene.Lives(victim) && scene.GetUpgradeStep(victim) >= step; });
  scene.Kill(victim, 500 * kMillisecond);
  for (Scene::Place node = 0; node < kUpgradeNodes; ++node) {
    scene.Promise(
        "G1", "the conversion completes",
        [&] { return scene.AllServe() && scene.GetUpgradeStep(node) == UpgradeStep::kComplete; },
        60 * kSecond);
  }
  for (int count = 0; count < 7; ++count) publisher.Says("t/new", 2);
  scene.Run(5 * kSecond);
  scene.Promise(
      "G1", "replicas agree", [&] { return !scene.HasDiverged(victim); }, 0);
}

void PrepareUpgrade(Nodes::Options& options) {
  options.shards = 8;
  options.each.checkpoint_ms = kNeverCheckpointMs;
}

}  // namespace

std::vector<Scenario> UpgradeScenarios() {
  return {
      {"upgrade-cut-points",
       "a node dies at a step of the conversion of a cluster with one shard set",
       kUpgradeNodes,
       {{Fault::kUpgradePicksUnread, "G2", kUpgradeCutPoints}},
       [](Scene& scene) { PlayUpgradeCutPoint(scene, 1); },
       PrepareUpgrade},
      {"upgrade-cut-points-from-two-sets",
       "the same where logged picks name one of two sets",
       kUpgradeNodes,
       {{Fault::kUpgradePicksUnread, "G2", kUpgradeCutPoints}},
       [](Scene& scene) { PlayUpgradeCutPoint(scene, 2); },
       [](Nodes::Options& options) {
         PrepareUpgrade(options);
         options.sections = 2;
       }},
  };
}

}  // namespace tern::sim::cluster
