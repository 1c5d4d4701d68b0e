// Presence events while the nodes that owe them die. PresenceWatcher checks them.
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

void EnablePresence(Nodes::Options& options) {
  options.each.presence = {{"*"}, true};
}

void EnableLivePresence(Nodes::Options& options) {
  options.each.presence = {{"*"}, false};
}

void KillLeaderDuringTakeovers(Scene& s) {
  Actor& device = s.Enter(s.NameInSubject("device"), s.other(0));
  for (Micros round = 1; round <= 12; ++round) {
    s.Until("the device is connected", [&] { return s.AllServe() && device.up(); });
    device.Moves();
    s.Run(round * 4 * kMillisecond);
    s.KillSubjectLeader(100 * kMillisecond);
  }
}

void KillNodeThenCluster(Scene& s) {
  Actor& lost = s.Enter("lost", s.other(0));
  Actor& stays = s.Enter("stays", s.other(1), Scene::Session::kDurable);
  s.Until("both are connected", [&] { return lost.up() && stays.up(); });
  lost.Dies();  // Its node has no turn left to notice.
  s.Kill(s.other(0), 4 * kSecond);
  s.Until("the node is back", [&] { return s.AllServe(); });
  lost.Returns();
  s.Until("its client is back", [&] { return lost.up(); });
  s.Run(50 * kMillisecond);
  lost.Dies();
  for (Scene::Place node = 0; node < 3; ++node) s.Kill(node, 100 * kMillisecond);
}

}  // namespace

std::vector<Scenario> PresenceScenarios() {
  return {
      {"presence-takeover-leader-killed",
       "the leader dies at each step of publishing the events of a takeover",
       3,
       {{Fault::kOutboxUnnumbered, "presence", 5}},
       KillLeaderDuringTakeovers,
       EnablePresence},
      {"presence-node-and-cluster-killed",
       "a client's node dies, and later all nodes do",
       3,
       {{Fault::kOutboxUnnumbered, "presence"}},
       KillNodeThenCluster,
       EnableLivePresence},
  };
}

}  // namespace tern::sim::cluster
