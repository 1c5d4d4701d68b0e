// Routes through a leader change: no node ever lacks the route of an acknowledged subscription.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using peer::LaneClass;
using Place = Scene::Place;
using Session = Scene::Session;

// With slices of one item, each costs a round trip to advertise.
constexpr int kBallastFilters = 120;

void UseTinySlices(Nodes::Options& options) {
  options.each.slice_items = 1;
}

void UseTemplates(Nodes::Options& options) {
  UseTinySlices(options);
  options.each.routes_before_template = 0;
}

void SubscribeBallast(Scene& s, Place node) {
  Actor& ballast = s.Enter(s.NameInSubject("ballast"), node, Session::kDurable);
  for (int i = 0; i < kBallastFilters; ++i) {
    ballast.Wants("ballast/" + std::to_string(i), 1);
    // The client has few packet identifiers.
    if (i % 4 == 3) s.Until("the ballast is subscribed", [&] { return ballast.subscribed(); });
  }
}

// No two subscribers have a template in common, so each needs a new route. The topic's floor is in
// the subject.
std::string MakeTopic(const Scene& s, const Actor& subscriber) {
  return s.NameInSubject(subscriber.name() + "/" + subscriber.name() + "-");
}

// Several, because the scan of the index may reach any one filter first.
std::vector<Actor*> EnterSubscribers(Scene& s, Place node, const std::string& suffix = {}) {
  std::vector<Actor*> subscribers;
  for (const char* name : {"sub-1", "sub-2", "sub-3", "sub-4"}) {
    Actor& subscriber = s.Enter(s.NameInSubject(name + suffix + "-"), node, Session::kDurable);
    s.Until("a subscriber is connected", [&] { return subscriber.up(); });
    subscribers.push_back(&subscriber);
  }
  return subscribers;
}

// Returns when the subscriptions are committed.
void SubscribeAll(Scene& s, const std::vector<Actor*>& subscribers) {
  for (Actor* subscriber : subscribers) subscriber->Wants(MakeTopic(s, *subscriber), 1);
  s.Run(100 * kMillisecond);
}

void PublishAfterSubacks(Scene& s, const std::vector<Actor*>& subscribers,
                         const std::vector<Actor*>& publishers) {
  for (Actor* subscriber : subscribers) {
    s.Until("the SUBACK has come", [&] { return subscriber->subscribed(); });
    for (Actor* publisher : publishers) publisher->Says(MakeTopic(s, *subscriber), 1);
  }
  s.Run(100 * kMillisecond);
}

// The successor acknowledges the routes before the election, and the third node after it. False if
// the third node wins instead, or if the leader steps down before its SUBACKs.
bool TrySubackFromDeposedLeader(Scene& s, std::size_t attempt) {
  const std::string suffix = "-" + std::to_string(attempt);
  const auto leads = [&s](Place node) { return s.LeadsSubject(node); };
  s.Until("all nodes serve", [&] { return s.AllServe() && (leads(0) || leads(1) || leads(2)); });
  Place leader = 0;
  while (!leads(leader)) ++leader;
  const Place successor = (leader + 1 + attempt % 2) % 3;
  const Place third = (leader + 2 - attempt % 2) % 3;
  const std::vector<Actor*> subscribers = EnterSubscribers(s, leader, suffix);
  Actor& publisher = s.Enter("publisher" + suffix, third);
  s.Until("the publisher is connected", [&] { return publisher.up(); });
  s.Hold(leader, third, LaneClass::kMessages);
  SubscribeAll(s, subscribers);
  // The leader does not learn of its successor, and its lease is not over yet.
  for (const Place other : {successor, third}) {
    for (const LaneClass lane : {LaneClass::kConfirm, LaneClass::kAppend}) {
      s.Hold(leader, other, lane);
      s.Hold(other, leader, lane);
    }
  }
  // No node takes over from a preferred leader that it is linked to.
  s.CutFor(leader, successor, 2 * kSecond);
  s.Until("another node leads", [&] { return leads(successor) || leads(third); });
  if (leads(third) || !leads(leader)) return false;
  s.Run(20 * kMillisecond);
  s.Expect(!subscribers[0]->subscribed(), "the SUBACKs still wait");
  s.Release(leader, third, LaneClass::kMessages);
  const auto are_subscribed = [&] { return std::ranges::all_of(subscribers, &Actor::subscribed); };
  s.Until("the SUBACKs have come", [&] { return are_subscribed() || !leads(leader); });
  if (!are_subscribed()) return false;
  PublishAfterSubacks(s, subscribers, {&publisher});
  return true;
}

void SubackFromDeposedLeader(Scene& s) {
  SubscribeBallast(s, s.other(0));
  for (std::size_t attempt = 0; !TrySubackFromDeposedLeader(s, attempt); ++attempt) {
    s.Expect(attempt < 24, "the intended successor wins");
    s.Release();
    s.Run(3 * kSecond);
  }
}

void SubackBeforeFullRouteSet(Scene& s) {
  SubscribeBallast(s, s.other(0));
  const std::vector<Actor*> subscribers = EnterSubscribers(s, s.other(0));
  const std::vector<Actor*> publishers = {&s.Enter("one", s.other(0)), &s.Enter("two", s.other(1))};
  s.Until("all are there", [&] { return publishers[0]->up() && publishers[1]->up(); });
  // The floors arrive, and the subscriptions reach the leader only when its routes cannot leave.
  s.Hold(s.leader(), s.other(0), LaneClass::kMessages);
  SubscribeAll(s, subscribers);
  s.Hold(s.other(0), s.leader(), LaneClass::kMessages);
  s.Release(s.leader(), s.other(0), LaneClass::kMessages);
  s.Run(100 * kMillisecond);
  for (const std::size_t other : {0U, 1U}) s.Hold(s.leader(), s.other(other), LaneClass::kMessages);
  s.Release(s.other(0), s.leader(), LaneClass::kMessages);
  s.Run(100 * kMillisecond);
  s.Stop(s.leader(), 5 * kSecond);  // It deregisters, so the next leader does not wait for it.
  PublishAfterSubacks(s, subscribers, publishers);
}

void OutboxOnNodeDeclaredDown(Scene& s) {
  constexpr std::uint32_t kWillDelayS = 10;
  s.Run(4 * kSecond);  // The leaders settle.
  Place live = 0;
  while (live < 2 && !s.LeadsDirectory(live)) ++live;
  const Place stale = (live + 1) % 3;
  const std::string mortal_name = s.FindNameLedBy(stale, "mortal-");
  const std::string watcher_name = s.FindNameLedBy(live, "watcher-");
  Actor& mortal = s.Enter(mortal_name, live, Session::kDurable);
  mortal.Speaks(tern::mqtt::Version::k5);
  mortal.LeavesWill("w/1", 1, false, kWillDelayS);
  Actor& watcher = s.Enter(watcher_name, live, Session::kDurable);
  s.Until("both are there", [&] { return mortal.up() && watcher.up(); });
  mortal.Dies();
  s.Run(200 * kMillisecond);
  // It gets no directory entries, so it loses its lease and never learns that it is declared down.
  s.Hold(live, stale, LaneClass::kAppend);
  s.Hold(live, stale, LaneClass::kSnapshot);
  s.Kill((live + 2) % 3, 100 * kMillisecond);  // Its next incarnation is an entry.
  s.Run(6 * kSecond);
  watcher.Wants("w/1", 1);
  const Micros after_will = s.elapsed() + 5 * kSecond;
  // It waits 3 s for the topic's floor, if that node leads its shard. The will is due after 3.8 s.
  s.Expect(s.Comes([&] { return watcher.subscribed(); }, 3500 * kMillisecond),
           "SUBACK skips that node");
  s.Run(after_will - s.elapsed());
  s.Expect(s.LeadsSessionOf(stale, mortal_name), "it still leads when the will is due");
  s.Release();
  s.Promise("G6", "the will reaches who subscribed before it was due",
            [&] { return watcher.got() == 1; });
}

void PlayElectionWithStaleRoutes(Scene& s) {
  const Place stale = s.leader();
  const Place interim = s.other(0);
  const Place third = s.other(1);
  Actor& subscriber = s.Enter(s.FindNameLedBy(third, "subscriber-"), third, Session::kDurable);
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), interim, Session::kDurable);
  s.Until("both are there", [&] { return subscriber.up() && publisher.up(); });
  s.Pause(stale);
  subscriber.Wants("t");
  s.Until("SUBACK skips the node that is declared down", [&] { return subscriber.subscribed(); });
  s.Until("the next node leads", [&] { return s.LeadsSubject(interim); });
  s.Run(kSecond);

  // The message is in the outbox of the publisher's shard, and does not reach the subscriber's.
  s.Hold(interim, third, LaneClass::kMessages);
  publisher.Says("t", 2);
  s.Run(200 * kMillisecond);

  // The stale node gets the shard's entries but not the directory's, and wins the next election.
  const auto raft_leader = std::make_shared<Place>(interim);
  s.LoseRaftMessages([&s, third, raft_leader](Place from, const raft::Message& message) {
    if (message.group == s.subject_group() && message.type == raft::MessageType::kHeartbeat)
      *raft_leader = from;
    return message.group == directory::kGroup ||
           (from == third && message.type == raft::MessageType::kPreVote);
  });
  s.Resume(stale);
  s.Until("it knows of the next leader", [&] { return !s.LeadsSubject(stale); });
  s.Run(kSecond);
  s.Kill(interim, 10 * kSecond);
  s.Until("the stale node wins the group", [&] { return *raft_leader == stale; });
  s.Run(500 * kMillisecond);
  s.Expect(subscriber.got() == 0 && !s.Serves(stale), "only its outbox has the message");
  s.net().SetTamper(nullptr);
  s.Until("the repeated PUBLISH is acknowledged", [&] { return publisher.heard(); });
}

void TemplateIsWithdrawnAndReturns(Scene& s) {
  Actor& leaving = s.Enter(s.NameInSubject("leaving"), s.leader(), Session::kDurable);
  Actor& coming = s.Enter(s.NameInSubject("coming"), s.leader(), Session::kDurable);
  Actor& publisher = s.Enter("publisher", s.other(0));
  leaving.Wants("cmd/" + leaving.name(), 1);
  s.Until("all are there", [&] { return leaving.subscribed() && coming.up() && publisher.up(); });
  leaving.Withdraws("cmd/" + leaving.name());
  s.Run(200 * kMillisecond);
  s.Hold(s.leader(), s.other(0), LaneClass::kMessages);
  coming.Wants("cmd/" + coming.name(), 1);
  if (!s.Comes([&] { return coming.subscribed(); }, 4 * kSecond)) s.Release();
  s.Until("the SUBACK has come", [&] { return coming.subscribed(); });
  publisher.Says("cmd/" + coming.name(), 1);
  s.Run(100 * kMillisecond);
}

// The back end is in the device's shard, and reads the topic after the device has left.
void BackEndSharesDeviceFilter(Scene& s) {
  Actor& device = s.Enter(s.NameInSubject("device"), s.other(1), Session::kDurable);
  Actor& back_end = s.Enter(s.NameInSubject("back-end"), s.other(1), Session::kDurable);
  Actor& publisher = s.Enter("publisher", s.other(0));
  const std::string topic = "cmd/" + device.name();
  device.Wants(topic, 1);
  s.Until("all are there", [&] { return device.subscribed() && back_end.up() && publisher.up(); });
  back_end.Wants(topic, 1);
  s.Until("the SUBACK has come", [&] { return back_end.subscribed(); });
  publisher.Says(topic, 1);
  s.Until("both have it", [&] { return device.got() == 1 && back_end.got() == 1; });
  device.Withdraws(topic);
  s.Run(200 * kMillisecond);
  publisher.Says(topic, 1);
  s.Run(100 * kMillisecond);
}

void DeposedLeaderKeepsTemplate(Scene& s) {
  Actor& device = s.Enter(s.NameInSubject("device"), s.other(0), Session::kDurable);
  device.Wants("cmd/" + device.name(), 1);
  Actor& publisher = s.Enter("publisher", s.leader());
  s.Until("both are there", [&] { return device.subscribed() && publisher.up(); });
  for (const std::size_t other : {0U, 1U}) {
    s.Hold(s.leader(), s.other(other), LaneClass::kConfirm);
    s.Hold(s.leader(), s.other(other), LaneClass::kAppend);
    s.Hold(s.other(other), s.leader(), LaneClass::kMessages);
  }
  s.Until("it steps down", [&] { return !s.LeadsSubject(s.leader()); });
  s.Expect(s.Serves(s.leader()), "it still has its lease");
  publisher.Says("cmd/" + device.name(), 1);
  s.Run(100 * kMillisecond);
}

}  // namespace

std::vector<Scenario> RouteScenarios() {
  return {
      {"suback-from-deposed-leader",
       "its routes arrive after the next leader has begun to advertise its own",
       3,
       {{Fault::kOldRoutesIgnored, "G1 lost"}},
       SubackFromDeposedLeader,
       UseTinySlices},
      {"suback-before-full-route-set",
       "the new leader has the filter from the log, and has not advertised it yet",
       3,
       {{Fault::kOnlyNewRoutesSent, "G1 lost"}},
       SubackBeforeFullRouteSet,
       UseTinySlices},
      {"template-from-deposed-leader",
       "it arrives after the next leader has begun to advertise its routes",
       3,
       {{Fault::kOldRoutesIgnored, "G1 lost"}},
       SubackFromDeposedLeader,
       UseTemplates},
      {"template-before-full-route-set",
       "the new leader has the template from the log, and has not advertised it yet",
       3,
       {{Fault::kOnlyNewRoutesSent, "G1 lost"}},
       SubackBeforeFullRouteSet,
       UseTemplates},
      {"template-returns",
       "its last client has left, and the next one's SUBACK must wait for it again",
       3,
       {{Fault::kNoShardBarrier, "G1 lost"}},
       TemplateIsWithdrawnAndReturns,
       UseTemplates},
      {"template-with-second-subscriber",
       "a back end in the device's shard needs a route for the device's filter",
       3,
       {{Fault::kOnlyTemplatesSent, "G1 lost"}},
       BackEndSharesDeviceFilter,
       UseTemplates},
      {"template-on-deposed-leader",
       "it leads no more, and has not heard of the next leader's template",
       3,
       {{Fault::kRoutesDropped, "G1 lost"}},
       DeposedLeaderKeepsTemplate,
       UseTemplates},
      {"outbox-on-node-declared-down",
       "it still leads a shard whose will is due, and lacks a newer subscription",
       3,
       {{Fault::kOutboxWithoutLease, "G6"}},
       OutboxOnNodeDeclaredDown,
       [](Nodes::Options& options) {
         options.shards = 3;
         OmitLinkProbes(options);
       }},
      {"stale-routes-on-node-declared-down",
       "it wins a shard whose outbox has a QoS 2 message for a newer subscription",
       3,
       {{Fault::kOutboxWithoutLease, "G1 lost: subscriber"}},
       PlayElectionWithStaleRoutes,
       OmitLinkProbes},
  };
}

}  // namespace tern::sim::cluster
