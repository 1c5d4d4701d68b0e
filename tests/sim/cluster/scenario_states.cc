// A replica whose state is another one than its log says finds out before anybody needs it.
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using Place = Scene::Place;
using Session = Scene::Session;

// A message waits for a client that is away, and `wrong` does not know of it any more.
Actor& LosesAMessage(Scene& s, Place wrong) {
  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.other(1), Session::kDurable);
  subscriber.Wants("t", 1);
  Actor& publisher = s.Enter("publisher", s.other(1));
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  s.Run(kSecond);
  subscriber.Dies();
  publisher.Says("t", 1);
  s.Until("the message is kept", [&] { return publisher.heard(); });
  s.Run(kSecond);  // Everybody has applied it.
  s.LoseQueue(wrong, subscriber);
  publisher.Says("t", 1);  // Something has changed.
  s.Comes([&] { return s.Mended(wrong); });
  return subscriber;
}

void FollowerGoesWrong(Scene& s) {
  const Place next = s.other(0);
  Actor& subscriber = LosesAMessage(s, next);
  s.Kill(s.leader(), 5 * kSecond);
  s.Until("the first of the others leads", [&] { return s.LeadsSubject(next); });
  subscriber.Returns();
}

void LeaderGoesWrong(Scene& s) {
  Actor& subscriber = LosesAMessage(s, s.leader());
  subscriber.Returns();
  s.Until("somebody leads", [&] { return s.AllServe(); });
}

// A rolling change of mqtt.max_queued_messages has reached both followers and not the leader.
void ChangeLimitsNodeByNode(Scene& s) {
  constexpr std::uint32_t kLowerLimit = 2;
  config::Mqtt lower;
  lower.max_queued_messages = kLowerLimit;
  for (const Place follower : {s.other(0), s.other(1)}) {
    s.Configure(follower, lower);
    s.Kill(follower);
    s.Until("it is back", [&] { return s.AllServe(); });
    s.Run(2 * kSecond);
  }
  s.Expect(s.LeadsSubject(s.leader()), "the leader is the same");

  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.other(1), Session::kDurable);
  subscriber.Wants("t", 1);
  Actor& publisher = s.Enter("publisher", s.other(1));
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  s.Run(kSecond);
  subscriber.Dies();
  for (std::uint32_t sent = 0; sent < 3 * kLowerLimit; ++sent) publisher.Says("t", 1);
  s.Until("the messages are acknowledged", [&] { return publisher.heard(); });
  s.Kill(s.other(0));  // It replays its journal under the lower limit.
  s.Until("it is back", [&] { return s.AllServe(); });
  s.Run(3 * kSecond);  // Every shard is compared.
  s.Promise("G1", "no replica has diverged", [&] {
    return !s.HasDiverged(s.leader()) && !s.HasDiverged(s.other(0)) && !s.HasDiverged(s.other(1));
  });
  s.Kill(s.leader(), 5 * kSecond);
  s.Until("another node leads",
          [&] { return s.LeadsSubject(s.other(0)) || s.LeadsSubject(s.other(1)); });
  subscriber.Returns();
}

}  // namespace

std::vector<Scenario> StateScenarios() {
  return {
      {"follower-with-another-state",
       "a queue is gone from the replica of the node that leads next",
       3,
       {{Fault::kStatesUncompared, "G1 lost"}},
       FollowerGoesWrong},
      {"leader-with-another-state",
       "a queue is gone from the replica that the others take their orders from",
       3,
       {{Fault::kStatesUncompared, "G1 lost"}},
       LeaderGoesWrong},
      {"rolling-change-of-limits",
       "the followers are configured with a lower queue limit than the leader",
       3,
       {{Fault::kLocalLimits, "G1 lost"}},
       ChangeLimitsNodeByNode},
  };
}

}  // namespace tern::sim::cluster
