// A fault at each step of a split, which stays until the split has finished without the node.

#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr Scene::Place kSplitNodes = 3;
constexpr std::uint32_t kShardsAfterSplit = 4;
constexpr std::uint64_t kSplitSteps = 7;
constexpr Micros kAwayForLong = 3600 * kSecond;

// The seed chooses the step, and then whether a node dies, a node is cut off, or all die.
// `meanwhile` is called in every step of the simulation.
void SplitWithFault(Scene& scene, const std::function<void()>& meanwhile) {
  const std::uint64_t point = (scene.seed() - 1) % kSplitCutPoints;
  const auto step = static_cast<SplitStep>(1 + point % kSplitSteps);
  const std::uint64_t fault = point / kSplitSteps;
  const Scene::Place victim = fault % kSplitNodes;
  const Scene::Place witness = (victim + 1) % kSplitNodes;
  const bool kills = fault < kSplitNodes;
  const bool kills_all = fault == 2 * kSplitNodes;

  scene.OrderSplit(witness);
  scene.Until("the split reaches the cut point", [&] {
    meanwhile();
    return scene.GetSplitStep(victim) >= step;
  });
  for (Scene::Place node = 0; node < kSplitNodes; ++node) {
    if (kills_all) {
      scene.Kill(node, 500 * kMillisecond);
    } else if (kills && node == victim) {
      scene.Kill(node, kAwayForLong);
    } else if (!kills && node != victim) {
      scene.Cut(victim, node);
    }
  }
  const auto has_split = [&] {
    meanwhile();
    return scene.Lives(witness) && scene.CountShards(witness) == kShardsAfterSplit;
  };
  scene.Promise("G14", "the split finishes", has_split, 30 * kSecond);
}

// Enough of them that both halves of both shards have some.
std::vector<Actor*> AddSubscribers(Scene& scene) {
  std::vector<Actor*> actors;
  for (std::size_t number = 0; number < 24; ++number) {
    actors.push_back(&scene.Enter("subscriber-" + std::to_string(number), number % kSplitNodes,
                                  Scene::Session::kDurable));
    actors.back()->Wants(number % 2 == 0 ? "t/#" : "$share/g/t/#");
    if (number % 4 == 0) actors.back()->Wants("w/#");
    if (number % 5 == 0) actors.back()->LeavesWill("w/" + std::to_string(number), 2);
  }
  scene.Until("all have subscribed",
              [&] { return std::ranges::all_of(actors, &Actor::subscribed); });
  return actors;
}

// The judge checks the backlogs when their clients have returned.
void SplitWithoutClients(Scene& scene) {
  std::vector<Actor*> actors = AddSubscribers(scene);
  for (Actor* const actor : actors) actor->SaysGoodbye();
  Actor& publisher = scene.Enter("publisher", 0);
  for (int count = 0; count < 20; ++count) publisher.Says("t/backlog", 1 + count % 2);
  scene.Until("the backlog is stored", [&] { return publisher.heard(); });
  publisher.SaysGoodbye();
  SplitWithFault(scene, [] {});
  for (Actor* const actor : actors) actor->Returns();
}

void SplitUnderLoad(Scene& scene) {
  AddSubscribers(scene);
  std::vector<Actor*> publishers;
  publishers.reserve(kSplitNodes);
  for (Scene::Place node = 0; node < kSplitNodes; ++node) {
    publishers.push_back(
        &scene.Enter("publisher-" + std::to_string(node), node,
                     node == 0 ? Scene::Session::kEphemeral : Scene::Session::kDurable));
  }
  Micros next = 0;
  SplitWithFault(scene, [&] {
    if (scene.elapsed() < next) return;
    next = scene.elapsed() + 20 * kMillisecond;
    for (Actor* const publisher : publishers) {
      if (publisher->heard()) publisher->Says("t/" + publisher->name(), 2);
    }
  });
}

void PrepareSplit(Nodes::Options& options) {
  options.shards = kShardsAfterSplit / 2;
  options.each.configured_shards = kShardsAfterSplit;
  options.each.slice_items = 1;  // A parent forgets in several entries.
}

}  // namespace

std::vector<Scenario> SplitScenarios() {
  return {
      {"split-cut-points",
       "a node dies or is cut off at a step of a split, while clients publish",
       kSplitNodes,
       {{Fault::kSplitWithoutCopies, "G1", kSplitCutPoints}},
       &SplitUnderLoad,
       &PrepareSplit},
      {"split-cut-points-without-clients",
       "the same with backlogs, and no client connected",
       kSplitNodes,
       {{Fault::kSplitLosesQueues, "G1", kSplitCutPoints}},
       &SplitWithoutClients,
       &PrepareSplit},
  };
}

}  // namespace tern::sim::cluster
