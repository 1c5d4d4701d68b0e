// The change to one leader per shard, under load, while a node dies at one of its steps.
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr std::size_t kLayoutNodes = 3;

// Plain subscribers and members of a group in several shards and on all nodes. One publisher's
// messages go through its outbox, the other's are numbered requests.
class LayoutLoad {
 public:
  explicit LayoutLoad(Scene& scene) : scene_(scene) {
    for (std::size_t number = 0; number < 2 * kLayoutNodes; ++number) {
      Actor& subscriber = scene.Enter("subscriber-" + std::to_string(number), number % kLayoutNodes,
                                      Scene::Session::kDurable);
      subscriber.Wants(number < kLayoutNodes ? "t/#" : "$share/g/t/#");
      if (number < kLayoutNodes) subscriber.Wants("w/#");
      subscribers_.push_back(&subscriber);
    }
    publishers_ = {&scene.Enter("durable", scene.other(0), Scene::Session::kDurable),
                   &scene.Enter("ephemeral", scene.other(1))};
    scene.Until("all have subscribed", [this] {
      return std::ranges::all_of(subscribers_, &Actor::subscribed) &&
             std::ranges::all_of(publishers_, &Actor::up);
    });
  }

  // Keeps one message of each publisher in flight until `holds`.
  void RunUntil(const std::string& what, const std::function<bool()>& holds) {
    const auto step = [&] {
      if (publishers_.front()->heard()) Publish(*publishers_.front(), 2);
      if (publishers_.back()->heard()) Publish(*publishers_.back(), 1);
      return holds();
    };
    scene_.Expect(scene_.Comes(step, 60 * kSecond), what);
  }
  void Run(int messages) {
    RunUntil("messages flow", [this, until = sent_ + messages] { return sent_ >= until; });
  }

 private:
  void Publish(Actor& publisher, int qos) {
    publisher.Says("t/" + publisher.name(), qos);
    ++sent_;
  }

  Scene& scene_;
  std::vector<Actor*> subscribers_;
  std::vector<Actor*> publishers_;
  int sent_ = 0;
};

std::size_t CountNodesAt(const Scene& scene, LayoutStep step) {
  std::size_t count = 0;
  for (Scene::Place node = 0; node < kLayoutNodes; ++node) {
    count += scene.Lives(node) && scene.GetLayoutStep(node) >= step ? 1 : 0;
  }
  return count;
}

// The seed chooses the step and the node that dies; seeds 1 to kLayoutCutPoints cover all.
void PlayLayoutCutPoint(Scene& scene) {
  struct CutPoint {
    LayoutStep step;
    std::size_t nodes;  // that have reached it
  };
  constexpr std::array<CutPoint, kLayoutCutPoints / kLayoutNodes> kPoints = {{
      {LayoutStep::kSwitched, kLayoutNodes},
      {LayoutStep::kSwitched, 1},
      {LayoutStep::kSealed, 1},
      {LayoutStep::kPreparing, kLayoutNodes},
      {LayoutStep::kPreparing, 1},
  }};
  const std::size_t choice = (scene.seed() - 1) % kLayoutCutPoints;
  const CutPoint point = kPoints.at(choice / kLayoutNodes);
  const Scene::Place victim = choice % kLayoutNodes;

  LayoutLoad load(scene);
  Actor& mortal = scene.Enter("mortal", victim);
  mortal.LeavesWill("w/1", 2);
  scene.Until("the client with a will is connected", [&] { return mortal.up(); });
  load.Run(60);
  scene.WantPerShard();
  load.RunUntil("the change reaches the cut point",
                [&] { return CountNodesAt(scene, point.step) >= point.nodes; });
  mortal.Dies();
  scene.Kill(victim, 500 * kMillisecond);
  // Awaited without load, because an aborted attempt is followed by a pause of seconds.
  const auto is_complete = [&] {
    return scene.AllServe() && CountNodesAt(scene, LayoutStep::kSwitched) == kLayoutNodes;
  };
  load.Run(20);
  scene.Expect(scene.Comes(is_complete, 60 * kSecond), "the change completes");
  load.Run(20);
  scene.Run(5 * kSecond);
  scene.Promise(
      "G1", "replicas agree", [&] { return !scene.HasDiverged(victim); }, 0);
}

// One node's publish stays unanswered, so the attempt is aborted with the shards sealed.
void PlayAbortedLayoutChange(Scene& scene) {
  LayoutLoad load(scene);
  load.Run(60);
  scene.Hold(scene.other(1), scene.leader(), peer::LaneClass::kMessages);
  load.Run(4);
  scene.WantPerShard();
  load.RunUntil("a shard is sealed",
                [&] { return scene.GetLayoutStep(scene.leader()) == LayoutStep::kSealed; });
  scene.Until("the attempt is aborted",
              [&] { return scene.GetLayoutStep(scene.leader()) == LayoutStep::kFounding; });
  scene.Release();
  load.Run(20);
  const auto is_complete = [&] {
    return CountNodesAt(scene, LayoutStep::kSwitched) == kLayoutNodes;
  };
  scene.Expect(scene.Comes(is_complete, 60 * kSecond), "the change completes");
  load.Run(20);
}

}  // namespace

std::vector<Scenario> LayoutScenarios() {
  return {
      {"layout-cut-points",
       "a node dies at a step of the change from one shard set to one per shard",
       kLayoutNodes,
       {{Fault::kLayoutNumbersRestart, "G1 lost"},
        {Fault::kLayoutMatchNotSplit, "G1 lost", kLayoutCutPoints}},
       PlayLayoutCutPoint,
       UseFoundingLayout},
      {"layout-cut-points-from-two-sets",
       "the same in a cluster that was bootstrapped with two shard sets",
       kLayoutNodes,
       {{Fault::kLayoutNumbersRestart, "G1 lost"}},
       PlayLayoutCutPoint,
       [](Nodes::Options& options) {
         UseFoundingLayout(options);
         options.sections = 2;
       }},
      {"layout-change-aborted",
       "a node does not drain, and the founding set goes on with sealed shards",
       kLayoutNodes,
       {{Fault::kLayoutNumbersRestart, "G1 lost"}},
       PlayAbortedLayoutChange,
       UseFoundingLayout},
  };
}

}  // namespace tern::sim::cluster
