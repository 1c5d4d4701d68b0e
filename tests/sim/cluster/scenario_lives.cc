// Nodes that stand still, come back or are half cut off: whoever is not with the others serves
// nobody (rules 1 to 4 of the design).
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using peer::LaneClass;
using Place = Scene::Place;

void OutlivesItsLease(Scene& s) {
  const Place here = s.other(0);
  const Place still = s.other(1);
  Actor& sleeper = s.Enter("sleeper", still);
  sleeper.Wants("t/sleeper");
  Actor& publisher = s.Enter("publisher", still);
  Actor& awake = s.Enter("awake", here);
  s.Until("all are there", [&] { return sleeper.subscribed() && publisher.up() && awake.up(); });
  s.Pause(still);
  Actor& newcomer = s.Enter("newcomer", here);
  newcomer.Wants("t/newcomer");
  s.Until("the node is declared down", [&] { return newcomer.subscribed(); });
  awake.Says("t/sleeper", 1);
  s.Until("nobody waits for the sleeper", [&] { return awake.heard(); });
  publisher.Says("t/newcomer", 1);  // into the socket of a process that stands still
  s.Resume(still);
}

void StopsBehindItsClock(Scene& s) {
  const Place here = s.other(0);
  const Place still = s.other(1);
  Actor& publisher = s.Enter("publisher", still);
  s.Until("it is there", [&] { return publisher.up(); });
  Actor& newcomer = s.Enter("newcomer", here);
  publisher.Says("t/nobody", 1);  // The node finds something to read, and looks at its clock.
  s.PauseInTurn(still, [&] {
    newcomer.Wants("t/newcomer");
    s.Comes([&] { return newcomer.subscribed(); });
    publisher.Says("t/newcomer", 1);
  });
  s.Expect(newcomer.subscribed(), "the node was declared down meanwhile");
}

void ComesBackDuringABarrier(Scene& s) {
  const Place here = s.other(0);
  const Place back = s.other(1);
  // The topic's floor and the publisher's claim do not cross the slow link.
  const std::string topic = s.NameInSubject("t");
  Actor& subscriber = s.Enter("subscriber", here);
  s.Until("it is there", [&] { return subscriber.up(); });
  s.Hold(here, back, LaneClass::kMessages);
  s.Kill(back, 100 * kMillisecond);
  subscriber.Wants(topic);
  s.Until("the barrier leaves out who is gone", [&] { return subscriber.subscribed(); });
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), back);
  publisher.Says(topic, 1);
  s.Run(3 * kSecond);  // It has registered by now, and does not know of the subscription.
  s.Release();
  s.Until("it serves again", [&] { return publisher.heard(); });
}

void OneLinkOfThree(Scene& s) {
  const Place one = s.other(0);
  const Place two = s.other(1);
  Actor& first = s.Enter("first", one);
  Actor& second = s.Enter("second", two);
  s.Until("both are there", [&] { return first.up() && second.up(); });
  s.Cut(one, two);
  for (const Actor* client : {&first, &second}) s.Lead(*client, s.leader());
  first.Wants("t/first");
  second.Wants("t/second");
  s.Promise("G3", "SUBACK comes, or the connection ends and it comes elsewhere",
            [&] { return first.subscribed() && second.subscribed(); });
  first.Says("t/second", 1);
  second.Says("t/first", 1);
  s.Promise("G1", "what is published for a client of the other node is answered",
            [&] { return first.heard() && second.heard(); });
}

// Whatever it is told waits until it has applied as much of the directory as who tells it.
void AppliesNothing(Scene& s) {
  const Place hung = s.other(0);
  Actor& subscriber = s.Enter("subscriber", s.leader());
  s.Until("it is there", [&] { return subscriber.up(); });
  s.Hold(s.leader(), hung, LaneClass::kAppend);
  s.Hold(s.leader(), hung, LaneClass::kSnapshot);
  s.Kill(s.other(1), 100 * kMillisecond);  // Its next life is an entry.
  s.Run(kSecond);
  subscriber.Wants("t");
  s.Promise("G3", "SUBACK comes", [&] { return subscriber.subscribed(); });
}

// The session expires after an hour.
void NextLeaderIsAnHourAhead(Scene& s) {
  Actor& away = s.Enter("away", s.leader(), Scene::Session::kDurable);
  away.Wants("t");
  Actor& publisher = s.Enter("publisher", s.leader());
  s.Until("it has subscribed", [&] { return away.subscribed(); });
  away.Dies();
  for (const Place node : {s.other(0), s.other(1), s.leader()}) {
    s.Kill(node);
    s.Until("it is back", [&] { return s.AllServe(); });
  }
  publisher.Says("t", 1);
  s.Run(3 * kSecond);
  away.Returns();
}

// A client with a will on other(0), and a durable subscriber that would get the will.
struct WatchedDevice {
  explicit WatchedDevice(Scene& s)
      : watcher(s.Enter(s.NameInSubject("watcher"), s.leader(), Scene::Session::kDurable)),
        device(s.Enter(s.NameInSubject("device"), s.other(0))) {
    device.LeavesWill("w/1", 2);
    device.Waits();
    watcher.Wants("w/1");
    s.Until("the watcher has subscribed", [this] { return watcher.subscribed(); });
    device.Returns();
    s.Until("the device is connected", [this] { return device.up(); });
  }

  // The DISCONNECT stays in the socket, because a node without a lease reads no client (G8).
  void DisconnectWithoutLease(Scene& s) {
    s.Until("the lease expires", [&] { return !s.Serves(s.other(0)); });
    s.Expect(device.up(), "the device is still connected");
    device.SaysGoodbye();
  }

  Actor& watcher;
  Actor& device;
};

void PlayLostDisconnect(Scene& s) {
  WatchedDevice clients(s);
  for (const Place node : {s.leader(), s.other(1)}) s.CutFor(s.other(0), node, 6 * kSecond);
  clients.DisconnectWithoutLease(s);
  s.Promise("G6", "the will is published", [&] { return clients.watcher.got() == 1; });
  s.Promise("G8", "the node closes the connection", [&] { return clients.device.Idle(); });
}

// Without a leader of the directory, all leases expire and no node is declared down.
void PlayDelayedDisconnect(Scene& s) {
  WatchedDevice clients(s);
  const mqtt::Place start = s.story_size();
  s.LoseRaftMessages(
      [](Place, const raft::Message& message) { return message.group == directory::kGroup; });
  clients.DisconnectWithoutLease(s);
  s.Run(kSecond);
  s.net().SetTamper(nullptr);
  s.Promise("G6", "the DISCONNECT is read", [&] { return clients.device.Idle(); });
  s.Expect(!s.Happened(mqtt::Kind::kCrash, start), "no node is declared down");
}

}  // namespace

std::vector<Scenario> LifeScenarios() {
  return {
      {"pause-longer-than-lease-then-resume",
       "its clients are still connected, and some have written to it meanwhile (1)",
       3,
       {{Fault::kNoLease, "G3 missed: newcomer"}, {Fault::kClientsKept, "G3 missed: sleeper"}},
       OutlivesItsLease},
      {"pause-between-clock-and-read",
       "what it then reads was sent when it had long been declared down (2)",
       3,
       {{Fault::kClockReadBefore, "G3 missed"}},
       StopsBehindItsClock},
      {"join-during-barrier",
       "a node comes back and is not waited for, because it serves nobody yet (3)",
       3,
       {{Fault::kNoLease, "G3 missed"}},
       ComesBackDuringABarrier},
      {"cut-one-link-of-three",
       "two nodes cannot reach each other, and both reach the one that leads (4)",
       3,
       {{Fault::kLinksUntold, "G3 waits in vain"}},
       OneLinkOfThree},
      {"hung-apply-live-heartbeat",
       "it goes on asking for its lease, and every barrier waits for it (5)",
       3,
       {{Fault::kLagUntold, "G3 waits in vain"}},
       AppliesNothing,
       OmitLinkProbes},
      {"disconnect-lost-with-lease",
       "the node is declared down, so the will fires; it closes the connection only then",
       3,
       {{Fault::kClosesWithoutLease, "G6 will unwanted"}},
       PlayLostDisconnect},
      {"disconnect-waits-for-lease",
       "the node gets its lease back and reads it, so the will never fires",
       3,
       {{Fault::kClosesWithoutLease, "G6 will unwanted"}},
       PlayDelayedDisconnect},
      {"new-leader-clock-plus-1-h",
       "by its clock the time of a session is over (31)",
       3,
       {{Fault::kLeadersTime, "G1 session lost"}},
       NextLeaderIsAnHourAhead,
       [](Nodes::Options& options) { options.each.restarts_an_hour_ahead = true; }},
  };
}

}  // namespace tern::sim::cluster
