// A slow disk costs only its own node, and leadership moves only if that helps (G9).
#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr Micros kHungSync = 3600 * kSecond;
constexpr Micros kHealthyRoundTrip = 400 * kMillisecond;

// Durable clients on a healthy node that publish to themselves, each one message at a time.
class DurableLoad {
 public:
  DurableLoad(Scene& scene, Scene::Place node, int count) : scene_(scene) {
    for (int number = 0; number < count; ++number) {
      const std::string name =
          number == 0 ? scene.NameInSubject("client") : "client-" + std::to_string(number);
      Actor& client = scene.Enter(name, node, Scene::Session::kDurable);
      client.Wants(name, 1);
      scene.Until(name + " has subscribed", [&] { return client.subscribed(); });
      clients_.push_back(&client);
    }
  }

  // Keeps publishing until `holds`; false if that takes longer than `within`.
  bool RunUntil(const std::function<bool()>& holds, Micros within) {
    for (Micros passed = 0; passed < within && !holds(); passed += kPause) {
      if (IsAcknowledged()) Publish();
      scene_.Run(kPause);
    }
    return holds();
  }

  void Run(Micros duration) {
    RunUntil([] { return false; }, duration);
  }

  void Promise(const std::string& what, const std::function<bool()>& holds, Micros within) {
    RunUntil(holds, within);
    scene_.Promise("G9", what, holds, 0);
  }

  void PromiseLowLatency(const std::string& when) {
    const auto acknowledged = [this] { return IsAcknowledged(); };
    for (int round = 0; round < 5; ++round) {
      Publish();
      scene_.Promise("G9", "fast acknowledgements " + when, acknowledged, kHealthyRoundTrip);
      scene_.Run(kPause);
    }
  }

 private:
  static constexpr Micros kPause = 250 * kMillisecond;

  [[nodiscard]] bool IsAcknowledged() const { return std::ranges::all_of(clients_, &Actor::heard); }
  void Publish() {
    for (Actor* const client : clients_) client->Says(client->name(), 1);
  }

  Scene& scene_;
  std::vector<Actor*> clients_;
};

void UseLongerSteps(Nodes::Options& options) {
  options.step_max = 10 * kMillisecond;
}

void UsePreferredLeaders(Nodes::Options& options) {
  UseLongerSteps(options);
  options.shards = 3;
}

void PromiseNoLeaderChange(Scene& s, mqtt::Place since, const std::string& when) {
  const auto stable = [&] { return !s.Happened(mqtt::Kind::kLeads, since); };
  s.Promise("G9", "no change of leader " + when, stable, 0);
}

void PlayHandover(Scene& s, Micros sync_time) {
  DurableLoad load(s, s.other(1), 1);
  s.SetSyncTime(s.leader(), sync_time);
  load.Promise(
      "another node leads",
      [&] {
        return !s.Leads(s.leader()) && (s.LeadsSubject(s.other(0)) || s.LeadsSubject(s.other(1)));
      },
      7 * kSecond);
  load.Run(3 * kSecond);
  const mqtt::Place after_handover = s.story_size();
  load.PromiseLowLatency("after the handover");
  load.Run(5 * kSecond);
  load.PromiseLowLatency("later");
  PromiseNoLeaderChange(s, after_handover, "after the handover");
}

void PlaySlowLeader(Scene& s) {
  PlayHandover(s, kSecond);
}

void PlayHungLeader(Scene& s) {
  PlayHandover(s, kHungSync);
}

void PlayAllDisksSlow(Scene& s) {
  DurableLoad load(s, s.other(1), 1);
  // A slow node hands over the shards that it leads itself, so only the subject has to stay.
  const auto promise_same_leader = [&](const std::string& when, Micros duration) {
    const bool has_moved = load.RunUntil([&] { return !s.LeadsSubject(s.leader()); }, duration);
    s.Promise(
        "G9", "no change of leader " + when, [&] { return !has_moved; }, 0);
  };
  s.SetSyncTime(s.other(0), kSecond);
  promise_same_leader("for a slow follower", 6 * kSecond);
  load.PromiseLowLatency("with a slow follower");
  s.SetSyncTime(s.other(0), 0);

  s.SetSyncTime(s.leader(), kHungSync);
  promise_same_leader("during a hiccup", 3 * kSecond);
  s.SetSyncTime(s.leader(), 0);
  promise_same_leader("after a hiccup", 3 * kSecond);

  // The leader's comes first: nodes that are demoted all at once would have no successor anyway.
  s.SetSyncTime(s.leader(), kSecond);
  load.Run(2250 * kMillisecond);
  for (const Scene::Place node : {s.other(0), s.other(1)}) s.SetSyncTime(node, kSecond);
  promise_same_leader("while all disks are slow", 20 * kSecond);
}

void PlaySlowPreferredLeader(Scene& s) {
  const auto all_lead = [&] { return s.Leads(0) && s.Leads(1) && s.Leads(2); };
  s.Until("each node leads a shard", all_lead);
  DurableLoad load(s, 2, 6);
  // The first node also leads the directory.
  s.SetSyncTime(0, kSecond);
  load.Promise(
      "the slow node leads nothing", [&] { return !s.Leads(0); }, 7 * kSecond);
  load.Run(3 * kSecond);
  const mqtt::Place after_handover = s.story_size();
  load.Run(8 * kSecond);
  load.PromiseLowLatency("after the handover");
  s.SetSyncTime(0, 0);
  load.Run(25 * kSecond);
  PromiseNoLeaderChange(s, after_handover, "before the probation is over");
  load.Promise("the recovered node leads again", all_lead, 20 * kSecond);

  s.SetSyncTime(1, kSecond);
  load.Promise(
      "the second slow node leads nothing", [&] { return !s.Leads(1); }, 7 * kSecond);
  load.Run(3 * kSecond);
  load.PromiseLowLatency("after the second handover");
}

}  // namespace

std::vector<Scenario> SlowDiskScenarios() {
  return {
      {"slow-leader-disk",
       "each sync of the leader takes a second, and it hands over",
       3,
       {{Fault::kPeerDisksLookSlow, "another node leads"}},
       PlaySlowLeader,
       UseLongerSteps},
      {"hung-leader-disk",
       "a sync of the leader never returns, and it hands over",
       3,
       {{Fault::kPeerDisksLookSlow, "another node leads"}},
       PlayHungLeader,
       UseLongerSteps},
      {"all-disks-slow",
       "a slow follower, a hiccup of the leader, then three slow disks: the leader stays",
       3,
       {{Fault::kPeerDisksLookFast, "no change of leader"}},
       PlayAllDisksSlow,
       UseLongerSteps},
      {"slow-preferred-leader-disk",
       "it gets its shard back only after its disk has recovered",
       3,
       {{Fault::kPeerDisksLookSlow, "the slow node leads nothing"}},
       PlaySlowPreferredLeader,
       UsePreferredLeaders},
  };
}

}  // namespace tern::sim::cluster
