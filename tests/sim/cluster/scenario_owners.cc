// One client identifier, two connections: the newer one begins when the older one has ended
// (rule 9 of the design).
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using peer::LaneClass;
using Place = Scene::Place;

void LeaderDiesBeforeItCloses(Scene& s) {
  const Place next = s.other(0);
  const Place old = s.other(1);
  Actor& client = s.Enter(s.NameInSubject("client"), old);
  client.Wants("t");
  Actor& publisher = s.Enter("publisher", next);
  s.Until("both are there", [&] { return client.subscribed() && publisher.up(); });
  s.Run(100 * kMillisecond);  // Its retained replay ends, behind which live messages would wait.
  s.Hold(s.leader(), old, LaneClass::kMessages);
  s.Lead(client, next);
  client.Moves();
  s.Run(50 * kMillisecond);  // The leader has the claim, and tells nobody any more.
  s.Hold(old, next, LaneClass::kMessages);
  s.Kill(s.leader(), 5 * kSecond);
  s.Until("the first of the others leads", [&] { return s.LeadsSubject(next); });
  s.Run(300 * kMillisecond);
  publisher.Says("t", 1);
  s.Run(100 * kMillisecond);
  s.Release();
  s.Until("the newer connection is let in", [&] { return client.subscribed(); });
}

void PublisherHops(Scene& s) {
  const Place still = s.other(0);
  const Place next = s.leader();
  const std::string kept = s.NameInSubject("t/kept");
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), still);
  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.other(1), Scene::Session::kDurable);
  subscriber.Wants("t/#");
  s.Until("both are there", [&] { return publisher.up() && subscriber.subscribed(); });
  s.Pause(still);
  publisher.Says("t/once", 0);
  publisher.Says(kept, 1, true);
  s.Lead(publisher, next);
  publisher.Moves();
  s.Comes([&] { return publisher.heard(); }, 500 * kMillisecond);
  publisher.Says("t/once", 0);
  publisher.Says(kept, 1, true);
  s.Run(500 * kMillisecond);
  s.Resume(still);  // It was shorter than a lease.
  s.Until("the newer connection is served", [&] { return publisher.heard(); });
  s.Run(200 * kMillisecond);
  Actor& reader = s.Enter("reader", s.other(1));
  reader.Wants(kept);
  s.Until("the reader is there", [&] { return reader.subscribed(); });
  s.Run(200 * kMillisecond);
  reader.Remembers(kept);
}

}  // namespace

std::vector<Scenario> OwnerScenarios() {
  return {
      {"takeover-leader-dies-before-close",
       "the next one does not know of the older connection before its node has told (26, 27)",
       3,
       {{Fault::kDoorsOpen, "G5 double owner"}},
       LeaderDiesBeforeItCloses},
      {"publisher-hops-while-node-paused",
       "its node goes on with what it finds in its sockets: old after new (26)",
       3,
       {{Fault::kOwnerForgotten, "G7 stale retained"}},
       PublisherHops},
  };
}

}  // namespace tern::sim::cluster
