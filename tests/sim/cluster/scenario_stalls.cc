// A store thread that stands still while the other threads of its node run.
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

// By seed, the directory's leader or a follower.
Scene::Place ChooseStalledNode(const Scene& s) {
  return s.seed() % 2 == 0 ? s.leader() : s.other(1);
}

void PlayLongTurn(Scene& s) {
  const Scene::Place stalled = ChooseStalledNode(s);
  Actor& subscriber = s.Enter("subscriber", stalled, Scene::Session::kDurable);
  subscriber.Wants("t");
  Actor& publisher = s.Enter("publisher", s.other(0));
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  s.StallStore(stalled, 4 * kSecond);
  publisher.Says("t", 2);
  const bool was_paused =
      s.Comes([&] { return !s.Serves(stalled) || !subscriber.up(); }, 7 * kSecond);
  s.Promise("G8", "the node keeps its lease and its clients", [&] { return !was_paused; });
}

void PlayHungStore(Scene& s) {
  const Scene::Place hung = ChooseStalledNode(s);
  Actor& subscriber = s.Enter("subscriber", s.other(0));
  Actor& publisher = s.Enter("publisher", hung);
  s.Until("both are there", [&] { return subscriber.up() && publisher.up(); });
  s.StallStore(hung, 12 * kSecond);
  subscriber.Wants("t");
  s.Promise(
      "G3", "the node is declared down and SUBACK comes", [&] { return subscriber.subscribed(); },
      6 * kSecond);
  publisher.Says("t", 1);
  s.Until("it serves again", [&] { return s.Serves(hung); });
}

void PlayStalledLeader(Scene& s) {
  s.Run(2 * kSecond);
  const Scene::Place stalled = ChooseStalledNode(s);
  const std::string name = s.FindNameLedBy(stalled, "subscriber");
  Actor& subscriber = s.Enter(name, s.other(0), Scene::Session::kDurable);
  subscriber.Wants("t");
  Actor& publisher = s.Enter("publisher", s.other(0));
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  s.Run(kSecond);  // The group becomes quiet, so its followers miss no heartbeat.
  s.StallStore(stalled, 4 * kSecond);
  publisher.Says("t", 1);
  s.Promise(
      "G1", "another node serves the shard", [&] { return publisher.heard(); }, 2 * kSecond);
  s.Run(3 * kSecond);
  s.Until("the shard is back", [&] { return s.LeadsSessionOf(stalled, name); });
}

}  // namespace

std::vector<Scenario> StallScenarios() {
  return {
      {"long-turn-keeps-lease",
       "a turn of the store thread takes twice as long as a lease",
       3,
       {{Fault::kLeaseOnStoreThread, "G8 waits in vain"}},
       PlayLongTurn},
      {"hung-store-forfeits-lease",
       "its control thread could renew the lease for ever",
       3,
       {{Fault::kNoLease, "G3 missed"}},
       PlayHungStore},
      {"stalled-store-gives-up-shards",
       "the node is up and linked, and still their preferred leader",
       3,
       {{Fault::kStallUnannounced, "G1 waits in vain"}},
       PlayStalledLeader,
       [](Nodes::Options& options) { options.shards = 3; }},
  };
}

}  // namespace tern::sim::cluster
