// One shard loop is paused or hangs, while the other loops of its node run.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr Micros kLoopPause = 700 * kMillisecond;  // too short for a demotion

template <std::uint16_t Shards, std::uint32_t Loops>
void UseLoops(Nodes::Options& options) {
  options.shards = Shards;
  options.each.loops_min = options.each.loops_max = Loops;
}

// By shard, once each of three nodes leads one.
std::vector<Scene::Place> FindShardLeaders(Scene& s) {
  s.Run(kSecond);
  s.Until("each node leads", [&] { return s.Leads(0) && s.Leads(1) && s.Leads(2); });
  const auto find = [&s](std::uint32_t shard) { return s.FindLeaderOf(s.NameInShard(shard, "a")); };
  return {find(0), find(1), find(2)};
}

// The client's session is on loop 1. Its message waits in the first loop for an ephemeral
// subscriber, or in loop 2 for a durable one. What follows it starts on another node.
void PlayEndBehindMessage(Scene& s, std::uint32_t paused, bool has_will) {
  const std::vector<Scene::Place> leaders = FindShardLeaders(s);
  Actor& client = s.Enter(s.NameInShard(1, "client"), leaders[0]);
  if (has_will) client.LeavesWill("w/1", 0);
  Actor& subscriber = s.Enter(s.NameInShard(2, "subscriber"), leaders[2],
                              paused == 0 ? Scene::Session::kEphemeral : Scene::Session::kDurable);
  subscriber.Wants("t");
  subscriber.Wants("w/1");
  s.Until("both are there", [&] { return client.up() && subscriber.subscribed(); });
  s.StallStore(leaders[0], kLoopPause, paused);
  client.Says("t", 0);
  s.Run(50 * kMillisecond);
  s.Expect(subscriber.got() == 0, "the message waits in the paused loop");
  client.Dies();
  if (!has_will) {
    s.Lead(client, leaders[1]);
    client.Returns();
    client.Says("t", 0);
  }
  const std::vector<std::string> topics = {"t", has_will ? "w/1" : "t"};
  s.Promise(
      "G4", "both arrive, in order", [&] { return s.ListTopicsGot(subscriber) == topics; },
      2 * kSecond);
}

// The routes of an ephemeral subscriber and of shard 1 wait in the first loop of that shard's
// leader.
void PlaySubackBehindRoutes(Scene& s, bool steps_down) {
  const std::vector<Scene::Place> leaders = FindShardLeaders(s);
  Actor& durable = s.Enter(s.NameInShard(1, "durable"), leaders[2], Scene::Session::kDurable);
  std::vector<Actor*> waiting = {&durable};
  if (!steps_down) waiting.push_back(&s.Enter(s.NameInShard(2, "ephemeral"), leaders[1]));
  Actor& publisher = s.Enter("publisher", leaders[0]);
  s.Until("all are there",
          [&] { return publisher.up() && std::ranges::all_of(waiting, &Actor::up); });
  s.StallStore(leaders[1], kLoopPause, 0);
  for (Actor* subscriber : waiting) subscriber->Wants(subscriber->name(), 1);
  const auto publish_after_subacks = [&] {
    std::erase_if(waiting, [&](const Actor* subscriber) {
      if (subscriber->subscribed()) publisher.Says(subscriber->name(), 1);
      return subscriber->subscribed();
    });
    return waiting.empty();
  };
  s.Comes(publish_after_subacks, kLoopPause / 3);
  if (steps_down) {
    s.SetMode(leaders[1], directory::Node::Duty::kDraining);
    s.Expect(s.Comes([&] { return !s.LeadsSessionOf(leaders[1], durable.name()); }, kLoopPause / 2),
             "the leader steps down during the pause");
  }
  s.Promise("G3", "the SUBACKs come", publish_after_subacks, 2 * kSecond);
}

constexpr std::uint16_t kShardsOfTwoLoops = 6;  // so that a node leads one on each

void PromiseAllShardsServe(Scene& s, Scene::Place node, const std::string& topic) {
  std::vector<Actor*> subscribers;
  for (std::uint32_t shard = 0; shard < kShardsOfTwoLoops; ++shard) {
    subscribers.push_back(&s.Enter(s.NameInShard(shard, topic), node, Scene::Session::kDurable));
    subscribers.back()->Wants(topic);
  }
  s.Promise(
      "G8", "every shard takes a subscription: " + topic,
      [&] { return std::ranges::all_of(subscribers, &Actor::subscribed); }, 3 * kSecond);
  subscribers.front()->Says(topic, 2);
  s.Promise(
      "G8", "every shard delivers: " + topic,
      [&] { return std::ranges::all_of(subscribers, &Actor::got); }, kSecond);
}

// By seed, on the directory's leader or on a follower.
void PlayHungLoop(Scene& s, std::uint32_t loop) {
  const Scene::Place hung = (s.seed() + loop) % 2 == 0 ? s.other(1) : s.leader();
  const Scene::Place healthy = s.other(0);
  Actor& mover =
      s.Enter(s.NameInShard(loop * kShardsOfTwoLoops / 2, "mover"), hung, Scene::Session::kDurable);
  mover.Wants("meanwhile");
  s.Until("the client is there", [&] { return mover.subscribed(); });
  s.StallStore(hung, 3600 * kSecond, loop);
  s.Lead(mover, healthy);
  mover.Moves();
  s.Promise(
      "G5", "the session is taken over", [&] { return mover.up(); }, 8 * kSecond);
  const auto is_down = [&] { return !s.Serves(hung) && s.CountNodesUp(healthy) == 2; };
  s.Promise("G8", "the node has lost its lease and is declared down", is_down, 100 * kMillisecond);
  PromiseAllShardsServe(s, healthy, "meanwhile");
  const bool has_returned = s.Comes([&] { return !is_down(); }, 3 * kSecond);
  s.Promise(
      "G8", "the node stays down", [&] { return !has_returned; }, 0);

  s.StallStore(hung, 0, loop);
  s.Promise("G8", "the node rejoins",
            [&] { return s.Serves(hung) && s.AllServe() && s.Leads(hung); });
  PromiseAllShardsServe(s, hung, "afterwards");
}

}  // namespace

std::vector<Scenario> LoopScenarios() {
  const Scenario::Repair will_first = {Fault::kEndUnfenced, "G4 waits in vain"};
  const Scenario::Repair overtaken = {Fault::kEndUnfenced, "G4 overtaken"};
  const Scenario::Repair lost = {Fault::kNoShardBarrier, "G1 lost"};
  const Scenario::Repair stays_up = {Fault::kHungLoopUnnoticed, "G8 waits in vain"};
  return {
      {"will-behind-paused-loop",
       "the last message waits in the loop of its subscriber's shard",
       3,
       {will_first},
       [](Scene& s) { PlayEndBehindMessage(s, 2, /*has_will=*/true); },
       UseLoops<3, 3>},
      {"will-behind-paused-first-loop",
       "the last message waits to be forwarded to another node",
       3,
       {will_first},
       [](Scene& s) { PlayEndBehindMessage(s, 0, /*has_will=*/true); },
       UseLoops<3, 3>},
      {"reconnect-behind-paused-loop",
       "the client publishes through another node while a shard's loop holds its last message",
       3,
       {overtaken},
       [](Scene& s) { PlayEndBehindMessage(s, 2, /*has_will=*/false); },
       UseLoops<3, 3>},
      {"reconnect-behind-paused-first-loop",
       "the same while that message waits to be forwarded",
       3,
       {overtaken},
       [](Scene& s) { PlayEndBehindMessage(s, 0, /*has_will=*/false); },
       UseLoops<3, 3>},
      {"suback-behind-paused-first-loop",
       "the subscription is committed, and its route cannot leave the node",
       3,
       {lost, {Fault::kNoBarrier, "G3 missed"}},
       [](Scene& s) { PlaySubackBehindRoutes(s, /*steps_down=*/false); },
       UseLoops<3, 3>},
      {"step-down-behind-paused-first-loop",
       "the same, and the shard gets another leader meanwhile",
       3,
       {lost},
       [](Scene& s) { PlaySubackBehindRoutes(s, /*steps_down=*/true); },
       UseLoops<3, 3>},
      {"hung-first-loop",
       "the node is down until it runs again, and the other loop gives up its shards",
       3,
       {stays_up},
       [](Scene& s) { PlayHungLoop(s, 0); },
       UseLoops<kShardsOfTwoLoops, 2>},
      {"hung-second-loop",
       "the same, although the loop that speaks for the node runs",
       3,
       {stays_up},
       [](Scene& s) { PlayHungLoop(s, 1); },
       UseLoops<kShardsOfTwoLoops, 2>},
  };
}

}  // namespace tern::sim::cluster
