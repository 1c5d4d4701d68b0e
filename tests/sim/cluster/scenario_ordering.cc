// Two writers of one retained topic (G7), and shared groups with ephemeral members while the store
// leader changes (G2).
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

// The first write of a topic, whose live copy a slow link delays until a second write is
// acknowledged and new subscribers have come.
struct DelayedWrite {
  std::string topic;
  Scene::Place from = 0;   // the first writer's node
  Scene::Place to = 0;     // the new subscribers' node
  Scene::Place third = 0;  // the second writer's node
  int qos = 1;
  Scene::Session writer = Scene::Session::kEphemeral;
  bool is_will = false;
  bool then_deleted = false;
};

// False if the slow link also delayed the write itself, so that there was nothing to see.
bool PlayDelayedWrite(Scene& s, const DelayedWrite& write) {
  const std::string& topic = write.topic;
  const auto enter = [&](const char* role, Scene::Place node) -> Actor& {
    return s.Enter(role + ("-" + topic.substr(2)), node);
  };
  const bool is_outbox_item = write.is_will || write.writer == Scene::Session::kDurable;
  Actor& first = is_outbox_item
                     ? s.Enter(s.FindNameLedBy(write.from, "first-"), write.from, write.writer)
                     : enter("first", write.from);
  Actor& second = enter("second", write.third);
  Actor& witness = enter("witness", write.from);
  Actor& established = enter("established", write.to);
  Actor& reader = enter("reader", write.to);
  Actor& wildcard = enter("wildcard", write.to);
  if (write.is_will) first.LeavesWill(topic, write.qos, /*retain=*/true);
  witness.Wants(topic);
  established.Wants(topic);
  s.Until("all are there", [&] {
    return first.up() && second.up() && reader.up() && wildcard.up() && witness.subscribed() &&
           established.subscribed();
  });
  s.Run(50 * kMillisecond);

  s.Hold(write.from, write.to, peer::LaneClass::kMessages);
  write.is_will ? first.Dies() : first.Says(topic, write.qos, /*retain=*/true);
  if (!s.Comes([&] { return witness.got() == 1; }, 200 * kMillisecond)) {
    s.Release();
    return false;
  }
  const mqtt::Message old_value = s.LastGot(witness);
  witness.Remembers(topic);  // From here on the judge knows which write is the older one.
  write.then_deleted ? second.Deletes(topic) : second.Says(topic, 1, /*retain=*/true);
  if (!s.Comes([&] { return second.heard(); }, 200 * kMillisecond)) {
    s.Release();
    return false;
  }
  reader.Wants(topic);
  wildcard.Wants(topic + "/#");
  s.Run(200 * kMillisecond);
  s.Release();
  s.Until("the readers have their SUBACKs",
          [&] { return reader.subscribed() && wildcard.subscribed(); });
  s.Promise("G3", established.name() + " gets both writes", [&] { return established.got() >= 2; });
  s.Run(300 * kMillisecond);
  reader.Remembers(topic);
  for (const Actor* each : {&reader, &wildcard}) {
    const auto has_newest = [&] {
      return write.then_deleted ? each->got() == 0
                                : each->got() > 0 && s.LastGot(*each) != old_value;
    };
    s.Promise("G7", each->name() + " ends with the newest value", has_newest, kSecond);
  }
  return true;
}

// Between the two nodes that do not lead the topic's shard.
DelayedWrite MakeDelayedWrite(const Scene& s) {
  return {.topic = s.FindNameLedBy(s.leader(), "r/"),
          .from = s.other(0),
          .to = s.other(1),
          .third = s.leader()};
}

// An outbox item, on its way from the leader to the subscribers' node.
DelayedWrite MakeDelayedItem(const Scene& s) {
  return {.topic = s.FindNameLedBy(s.leader(), "r/"),
          .from = s.leader(),
          .to = s.other(1),
          .third = s.other(0)};
}

void ExpectDelayedWrite(Scene& s, const DelayedWrite& write) {
  s.Expect(PlayDelayedWrite(s, write), "only the live copy is delayed");
}

void TwoWriters(Scene& s) {
  ExpectDelayedWrite(s, MakeDelayedWrite(s));
}

void TwoWritersThenDelete(Scene& s) {
  DelayedWrite write = MakeDelayedWrite(s);
  write.then_deleted = true;
  ExpectDelayedWrite(s, write);
}

void TwoWritersQos0(Scene& s) {
  DelayedWrite write = MakeDelayedWrite(s);
  write.qos = 0;
  ExpectDelayedWrite(s, write);
}

void TwoWritersThroughOutbox(Scene& s) {
  DelayedWrite write = MakeDelayedItem(s);
  write.qos = 2;
  write.writer = Scene::Session::kDurable;
  ExpectDelayedWrite(s, write);
}

void WillAndAnotherWriter(Scene& s) {
  DelayedWrite write = MakeDelayedItem(s);
  write.topic = s.FindNameLedBy(s.leader(), "w/");
  write.is_will = true;
  ExpectDelayedWrite(s, write);
}

// Every link in turn, so that the topic, the writer and the sessions have different leaders.
void TwoWritersAcrossSets(Scene& s) {
  int played = 0;
  int number = 0;
  for (Scene::Place from = 0; from < 3; ++from) {
    for (const Scene::Place step : {1U, 2U}) {
      const DelayedWrite write{.topic = "r/" + std::to_string(number++),
                               .from = from,
                               .to = (from + step) % 3,
                               .third = (from + 2 * step) % 3};
      played += PlayDelayedWrite(s, write) ? 1 : 0;
      s.Run(200 * kMillisecond);
    }
  }
  s.Expect(played > 0, "only a live copy is delayed");
}

void UseSetsAndReactors(Nodes::Options& options) {
  options.shards = 6;
  options.each.reactors = 2;
}

// The first write is stored, but its answer is delayed, and with it the match.
void PlayDelayedAnswer(Scene& s, bool leader_dies) {
  const std::string topic = s.FindNameLedBy(s.leader(), "r/");
  Actor& first = s.Enter("first", s.other(0));
  Actor& second = s.Enter("second", s.other(1));
  Actor& witness = s.Enter("witness", s.other(1));
  Actor& durable =
      s.Enter(s.FindNameLedBy(s.leader(), "durable-"), s.other(1), Scene::Session::kDurable);
  Actor& ephemeral = s.Enter("ephemeral", s.other(1));
  Actor& established = s.Enter("established", s.other(1));
  established.Wants(topic);
  s.Until("all are there", [&] {
    return first.up() && second.up() && witness.up() && durable.up() && ephemeral.up() &&
           established.subscribed();
  });
  s.Hold(s.leader(), s.other(0), peer::LaneClass::kMessages);
  first.Says(topic, 1, /*retain=*/true);
  s.Run(100 * kMillisecond);
  witness.Wants(topic);
  s.Until("the first value is read", [&] { return witness.got() == 1; });
  const mqtt::Message old_value = s.LastGot(witness);
  witness.Remembers(topic);
  second.Says(topic, 1, /*retain=*/true);
  s.Until("the second value is acknowledged", [&] { return second.heard(); });
  durable.Wants(topic);
  ephemeral.Wants(topic);
  s.Until("the second value is read", [&] { return ephemeral.got() == 1; });
  s.Run(100 * kMillisecond);
  s.Expect(!first.heard(), "the first write is not answered");
  if (leader_dies) s.Kill(s.leader());
  s.Release();
  s.Until("all is answered", [&] { return first.heard() && durable.subscribed(); });
  s.Promise("G3", "established gets both writes", [&] { return established.got() >= 2; });
  s.Run(300 * kMillisecond);
  durable.Remembers(topic);
  ephemeral.Remembers(topic);
  s.Promise(
      "G7", "durable never gets the older value",
      [&] { return durable.got() > 0 && !s.HasGot(durable, old_value); }, kSecond);
}

void TwoWritersAnswerDelayed(Scene& s) {
  PlayDelayedAnswer(s, /*leader_dies=*/false);
}

void TwoWritersLeaderDies(Scene& s) {
  PlayDelayedAnswer(s, /*leader_dies=*/true);
}

int CountGroupMessages(const std::vector<Actor*>& members) {
  int got = 0;
  for (const Actor* member : members) got += member->got();
  return got;
}

// The items are delivered and not yet trimmed when the leader dies.
void PickThenLeaderDies(Scene& s) {
  constexpr int kMessages = 8;
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), s.other(0), Scene::Session::kDurable);
  const std::vector<Actor*> members = {&s.Enter("on-leader", s.leader()),
                                       &s.Enter("near", s.other(0)), &s.Enter("far", s.other(1)),
                                       &s.Enter("durable", s.other(1), Scene::Session::kDurable)};
  for (Actor* member : members) {
    member->Wants("$share/g/t");
    s.Until("the member is there", [&] { return member->subscribed() && publisher.up(); });
  }
  for (int i = 0; i < kMessages; ++i) publisher.Says("t", 2);
  s.Until("the group has all", [&] { return CountGroupMessages(members) == kMessages; });
  s.Kill(s.leader());
  s.Until("another node leads",
          [&] { return s.LeadsSubject(s.other(0)) || s.LeadsSubject(s.other(1)); });
  s.Run(kSecond);
  for (const Actor* member : members) {
    s.Promise("G2", member->name() + " has its share", [&] { return member->got() > 0; });
  }
}

void PickThenMemberLeaves(Scene& s) {
  constexpr int kMessages = 4;
  Actor& publisher = s.Enter(s.NameInSubject("publisher"), s.other(0), Scene::Session::kDurable);
  Actor& stays = s.Enter("stays", s.other(0));
  Actor& leaves = s.Enter("leaves", s.other(1));
  stays.Wants("$share/g/t");
  leaves.Wants("$share/g/t");
  s.Until("all are there",
          [&] { return publisher.up() && stays.subscribed() && leaves.subscribed(); });
  // The leader does not learn that the member has its first share, and cannot send it the second.
  s.Hold(s.other(1), s.leader(), peer::LaneClass::kMessages);
  for (int i = 0; i < kMessages; ++i) publisher.Says("t", 2);
  s.Until("the group has the first ones", [&] { return stays.got() + leaves.got() == kMessages; });
  s.Hold(s.leader(), s.other(1), peer::LaneClass::kMessages);
  for (int i = 0; i < kMessages; ++i) publisher.Says("t", 2);
  s.Run(200 * kMillisecond);
  s.Expect(stays.got() + leaves.got() < 2 * kMessages, "the other member was picked, too");
  leaves.Dies();
  s.Run(100 * kMillisecond);
  s.Kill(s.leader());
  s.Release();
  s.Until("all is acknowledged", [&] { return publisher.heard(); });
}

}  // namespace

std::vector<Scenario> OrderingScenarios() {
  const std::vector<Scenario::Repair> stale = {{Fault::kRetainedUnordered, "G7 stale retained"}};
  const std::vector<Scenario::Repair> older = {{Fault::kRetainedUnordered, "G7 waits in vain"}};
  const std::vector<Scenario::Repair> twice = {{Fault::kPicksUnlogged, "G2 duplicated", 10}};
  return {
      {"two-writers-copy-delayed",
       "a slow link delivers the older value after a new subscriber's replay (as in seeds 22607 "
       "and 37199)",
       3, stale, TwoWriters},
      {"two-writers-outbox-delayed",
       "the same with an outbox item, which arrives before the replay", 3, stale,
       TwoWritersThroughOutbox},
      {"two-writers-then-delete", "the newer write deletes, so the replay has nothing", 3, stale,
       TwoWritersThenDelete},
      {"two-writers-qos-0", "the older value is visible before it is logged", 3, stale,
       TwoWritersQos0},
      {"two-writers-will", "the older value is a will", 3, older, WillAndAnotherWriter},
      {"two-writers-across-sets", "each link is slow in turn, with six shards and two reactors", 3,
       stale, TwoWritersAcrossSets, UseSetsAndReactors},
      {"two-writers-answer-delayed", "the older value is matched after a durable SUBSCRIBE", 3,
       stale, TwoWritersAnswerDelayed},
      {"two-writers-leader-dies",
       "the older write is repeated to a new leader, which has the floors from the log", 3, stale,
       TwoWritersLeaderDies},
      {"pick-then-leader-dies", "ephemeral members have outbox items that the next leader repeats",
       3, twice, PickThenLeaderDies},
      {"pick-then-member-leaves", "the picked node has no member when the next leader reaches it",
       3, twice, PickThenMemberLeaves},
  };
}

}  // namespace tern::sim::cluster
