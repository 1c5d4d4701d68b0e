// Messages on their way while routes change and leaders die: each arrives, once, and the newest
// retained value is the last word.
#include <string>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using peer::LaneClass;
using Place = Scene::Place;
using Session = Scene::Session;

void TwoFirstSubscribers(Scene& s) {
  const Place here = s.other(0);
  const Place there = s.other(1);
  const std::string topic = s.NameInSubject("t");  // Its floor does not cross the slow link.
  Actor& first = s.Enter("first", here);
  Actor& second = s.Enter("second", here);
  Actor& publisher = s.Enter("publisher", there);
  s.Until("all are there", [&] { return first.up() && second.up() && publisher.up(); });
  s.Hold(here, there, LaneClass::kMessages);
  first.Wants(topic);
  s.Run(50 * kMillisecond);
  second.Wants(topic);
  if (!s.Comes([&] { return second.subscribed(); }, 300 * kMillisecond)) s.Release();
  s.Until("the second has its SUBACK", [&] { return second.subscribed(); });
  publisher.Says(topic, 1);
  s.Run(100 * kMillisecond);
}

void LeaderDiesBeforeItTellsTheRoute(Scene& s) {
  const std::string topic = s.NameInSubject("t");  // Its floor does not cross the slow links.
  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.leader(), Session::kDurable);
  Actor& one = s.Enter("one", s.other(0));
  Actor& two = s.Enter("two", s.other(1));
  s.Until("all are there", [&] { return subscriber.up() && one.up() && two.up(); });
  for (const std::size_t other : {0U, 1U}) s.Hold(s.leader(), s.other(other), LaneClass::kMessages);
  subscriber.Wants(topic);
  s.Run(200 * kMillisecond);
  s.Expect(!subscriber.subscribed(), "the subscription is in the log and nowhere else");
  s.Kill(s.leader(), 10 * kSecond);
  s.Until("it has subscribed again", [&] { return subscriber.subscribed(); });
  one.Says(topic, 1);
  two.Says(topic, 1);
}

// The log of the leader of before goes on elsewhere; it has not heard yet what the next one wants.
void DeposedLeaderMatchesNothing(Scene& s) {
  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.other(0), Session::kDurable);
  subscriber.Wants("t", 1);
  Actor& publisher = s.Enter("publisher", s.leader());
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  for (const std::size_t other : {0U, 1U}) {
    s.Hold(s.leader(), s.other(other), LaneClass::kConfirm);
    s.Hold(s.leader(), s.other(other), LaneClass::kAppend);
    s.Hold(s.other(other), s.leader(), LaneClass::kMessages);
  }
  s.Until("it steps down", [&] { return !s.LeadsSubject(s.leader()); });
  s.Expect(s.Serves(s.leader()), "it still has its lease");
  publisher.Says("t", 1);
  s.Run(100 * kMillisecond);
}

void PlayStartWithLeaderlessShard(Scene& s) {
  const Place restarted = s.other(1);
  const std::string publisher_name = s.FindNameLedBy(s.other(0), "publisher-");
  Actor& subscriber = s.Enter(s.NameInSubject("subscriber"), s.other(0), Session::kDurable);
  subscriber.Wants("t", 1);
  s.Until("it has subscribed", [&] { return subscriber.subscribed(); });
  s.LoseRaftMessages([group = s.subject_group()](Place, const raft::Message& message) {
    return message.group == group;
  });
  s.Until("the shard has no leader", [&] { return !s.LeadsSubject(s.leader()); });
  s.Kill(restarted, 100 * kMillisecond);
  Actor& publisher = s.Enter(publisher_name, restarted);
  s.Until("the node serves again", [&] { return publisher.up(); });
  publisher.Says("t", 1);
  s.Run(500 * kMillisecond);
  s.net().SetTamper(nullptr);
}

// Each of the three nodes that a message of QoS 2 goes through dies at each step of it.
void Qos2CutPoints(Scene& s) {
  // The two sessions have different leaders, so the message outlives the one that sends it.
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), s.other(0), Session::kDurable);
  Actor& subscriber =
      s.Enter(s.FindNameLedBy(s.other(1), "subscriber-"), s.other(1), Session::kDurable);
  subscriber.Wants("t");
  for (const mqtt::Kind step :
       {mqtt::Kind::kSend, mqtt::Kind::kAcked, mqtt::Kind::kGot, mqtt::Kind::kFinished}) {
    for (Place node = 0; node < 3; ++node) {
      s.Until("all is well",
              [&] { return s.AllServe() && publisher.heard() && subscriber.Idle(); });
      const mqtt::Place before = s.story_size();
      publisher.Says("t", 2);
      s.Until("it has come so far", [&] { return s.Happened(step, before); });
      s.Kill(node, 100 * kMillisecond);
    }
  }
}

void WillHalfway(Scene& s) {
  std::vector<Actor*> watchers;
  for (const char* name : {"w-1", "w-2", "w-3"}) {
    watchers.push_back(&s.Enter(name, s.other(1), Session::kDurable));
    watchers.back()->Wants("w/#");
  }
  for (int life = 1; life <= 6; ++life) {
    Actor& mortal = s.Enter(s.NameInSubject("mortal-" + std::to_string(life) + "-"), s.other(0));
    mortal.LeavesWill("w/" + std::to_string(life), 2);
    s.Until("all are there", [&] {
      return s.AllServe() && mortal.up() && watchers[0]->Idle() && watchers[1]->Idle() &&
             watchers[2]->Idle();
    });
    mortal.Dies();
    s.Run(static_cast<Micros>(life) * 2 * kMillisecond);
    s.KillSubjectLeader(100 * kMillisecond);
  }
}

void RetainedBetweenMatchAndFetch(Scene& s) {
  const std::string topic = s.NameInSubject("r");
  Actor& writer = s.Enter("writer", s.other(0));
  writer.Says(topic, 1, true);
  s.Until("there is a value", [&] { return writer.heard(); });
  for (const std::size_t other : {0U, 1U}) {  // The log stands still, the leader leads.
    s.Hold(s.leader(), s.other(other), LaneClass::kAppend);
  }
  writer.Says(topic, 1, true);
  s.Run(50 * kMillisecond);
  Actor& reader = s.Enter("reader", s.other(1));
  reader.Wants(topic);
  s.Until("the reader is there", [&] { return reader.subscribed(); });
  s.Run(300 * kMillisecond);
  s.Release();
  s.Until("the newer value is stored", [&] { return writer.heard(); });
  s.Run(300 * kMillisecond);
  reader.Remembers(topic);
}

}  // namespace

std::vector<Scenario> MessageScenarios() {
  return {
      {"two-first-subscribers",
       "the second finds the filter there, and the other nodes do not have it yet (6)",
       3,
       {{Fault::kOnlyFirstWaits, "G3 missed: second"}, {Fault::kNoBarrier, "G3 missed: second"}},
       TwoFirstSubscribers},
      {"crash-between-shard-and-route",
       "to the next leader the filter is not new, and no other node has heard of it (8)",
       3,
       {{Fault::kRoutesUnrestored, "G1 lost"}},
       LeaderDiesBeforeItTellsTheRoute},
      {"empty-match-on-deposed-leader",
       "it leads no more, and has not heard of the next leader's filters (14)",
       3,
       {{Fault::kRoutesDropped, "G1 lost"}},
       DeposedLeaderMatchesNothing},
      {"node-starts-while-shard-has-no-leader",
       "nobody advertises that shard's routes to it, and its first client publishes",
       3,
       {{Fault::kNoCatchAll, "G1 lost"}},
       PlayStartWithLeaderlessShard},
      {"qos-2-cut-points",
       "every node that has part in an exchange dies at each step of it (19)",
       3,
       {{Fault::kOutboxUnnumbered, "G2 duplicated"}},
       Qos2CutPoints},
      {"will-halfway",
       "the leader dies while a will is on its way to several shards (28)",
       3,
       {{Fault::kOutboxUnnumbered, "G6 will double"}},
       WillHalfway},
      {"retained-between-match-and-fetch",
       "a value is on its way to the log when a reader comes (32)",
       3,
       {{Fault::kRetainedUnstored, "G7 stale retained"}},
       RetainedBetweenMatchAndFetch},
  };
}

}  // namespace tern::sim::cluster
