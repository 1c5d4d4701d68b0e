// Repair, zones and arbiters: replicas are rebuilt and spread so that the next failure loses
// neither a quorum nor an acknowledged message (G1).
#include <algorithm>
#include <functional>
#include <set>
#include <string>

#include "broker/store/protocol/shard_map.h"
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

constexpr Micros kUntilRestarted = 3600 * kSecond;
constexpr Micros kRepairTimeMax = 20 * kSecond;
constexpr std::uint16_t kZoneShards = 4;

// A durable subscriber that stays away until the end, when the judge checks what it receives.
class OfflineBacklog {
 public:
  OfflineBacklog(Scene& s, Scene::Place at)
      : s_(s),
        subscriber_(s.Enter(s.NameInSubject("subscriber"), at, Scene::Session::kDurable)),
        publisher_(s.Enter("publisher", at)) {
    subscriber_.Wants("t");
    s.Until("it has subscribed", [this] { return subscriber_.subscribed() && publisher_.up(); });
    subscriber_.Dies();
    Publish("at the start");
  }

  void Publish(const std::string& when) {
    publisher_.Says("t", 1);
    s_.Promise("G1", "a publish is acknowledged " + when, [this] { return publisher_.heard(); });
  }
  void Read() {
    subscriber_.Returns();
    s_.Promise("G1", "the backlog is delivered", [this] { return subscriber_.got() > 0; });
  }

 private:
  Scene& s_;
  Actor& subscriber_;
  Actor& publisher_;
};

bool HasSeat(const Scene& s, const std::function<bool(const directory::Seat&)>& matches) {
  return std::ranges::any_of(s.GetDirectory().placement().shards(),
                             [&](const directory::ShardPlace& place) {
                               return std::ranges::any_of(place.seats, matches);
                             });
}

bool IsCopying(const Scene& s) {
  return HasSeat(s, [](const directory::Seat& seat) { return !seat.voter && !seat.leaving; });
}

// Every shard has exactly three voters, on running nodes in different zones.
bool IsFullyReplicated(const Scene& s) {
  const directory::Directory& directory = s.GetDirectory();
  for (const directory::ShardPlace& place : directory.placement().shards()) {
    std::set<std::string> zones;
    for (const directory::Seat& seat : place.seats) {
      const directory::Node& node = *directory.nodes().Find(seat.node);
      if (!seat.voter || seat.leaving || !s.Lives(s.FindPlace(node.name))) return false;
      zones.insert(node.profile.zone.empty() ? node.name : node.profile.zone);
    }
    if (place.seats.size() != 3 || zones.size() != 3) return false;
  }
  return true;
}

// For a whole second, in which the directory's voters follow too.
void PromiseFullReplication(Scene& s, const std::string& when) {
  Micros since = s.elapsed();
  const auto settled = [&] {
    if (!IsFullyReplicated(s)) since = s.elapsed();
    return s.elapsed() >= since + kSecond;
  };
  s.Promise("G1", "every shard has three voters " + when, settled, kRepairTimeMax);
}

void JoinNodes(Scene& s, Scene::Place first, Scene::Place last) {
  for (Scene::Place node = first; node <= last; ++node) s.Join(node);
  s.Until("the new nodes serve", [&] { return s.AllServe(); });
  PromiseFullReplication(s, "after the cluster has grown");
}

void ReturnDuringCopy(Scene& s) {
  constexpr Scene::Place kSpare = 3;
  OfflineBacklog backlog(s, 0);
  JoinNodes(s, kSpare, kSpare);
  s.Kill(2, kUntilRestarted);
  backlog.Publish("with one node down");
  s.Promise("G1", "a repair starts", [&] { return IsCopying(s); });
  if (!IsCopying(s)) return;
  s.SetSyncTime(kSpare, 400 * kMillisecond);
  s.Restart(2);
  s.Run(300 * kMillisecond);
  s.Expect(s.Lives(2) && IsCopying(s), "the node returns during the copy");
  backlog.Publish("during the copy");
  s.Until("it is up", [&] { return s.AllServe(); });
  s.SetSyncTime(kSpare, 0);
  PromiseFullReplication(s, "after the node has returned");
  // Each founder in turn returns only after its repair, and is then needed for the next one's.
  for (const Scene::Place node : {2U, 0U, 1U}) {
    s.Kill(node, kUntilRestarted);
    PromiseFullReplication(s, "without node " + std::to_string(node));
    backlog.Publish("after a repair");
    s.Restart(node);
    s.Until("all serve", [&] { return s.AllServe(); });
  }
  s.Kill(kSpare, kUntilRestarted);
  backlog.Read();
}

void FailAgainDuringRepair(Scene& s) {
  OfflineBacklog backlog(s, 0);
  JoinNodes(s, 3, 4);
  s.Kill(2, kUntilRestarted);
  backlog.Publish("with one node down");
  s.Promise("G1", "a repair starts", [&] { return IsCopying(s); });
  // The target of the copy, and one of the two voters that are left.
  s.Kill(3, 5 * kSecond);
  s.Kill(0, kSecond);
  s.Until("both are back", [&] { return s.Lives(0) && s.Lives(3); });
  backlog.Publish("after the second failure");
  PromiseFullReplication(s, "after the second failure");
  s.Kill(1, kUntilRestarted);
  backlog.Publish("with two founders down");
  backlog.Read();
}

// Only the last node is alone in its zone, so it needs a replica of every shard. An even spread
// that ignores zones gives it fewer, and some shard then has its quorum in one of the other zones.
void LoseZone(Scene& s) {
  constexpr Scene::Place kAlone = 4;
  OfflineBacklog backlog(s, 2);
  JoinNodes(s, 3, kAlone);
  std::set<std::uint32_t> shards;
  for (std::string name = "reader"; shards.size() < kZoneShards; name += "x") {
    if (!shards.insert(replica::ShardOf(name, kZoneShards)).second) continue;
    Actor& reader = s.Enter(name, kAlone, Scene::Session::kDurable);
    reader.Wants("all", 1);
    s.Until("each shard has a subscriber", [&] { return reader.subscribed(); });
  }
  Actor& writer = s.Enter("writer", kAlone);
  s.Until("the writer is connected", [&] { return writer.up(); });
  for (const Scene::Place first : {0U, 2U}) {
    s.Kill(first, kUntilRestarted);
    s.Kill(first + 1, kUntilRestarted);
    writer.Says("all", 1);
    s.Promise("G1", "every shard commits without the zone", [&] { return writer.heard(); });
    if (first == 0) {
      backlog.Publish("without the zone");
      backlog.Read();
    }
    s.Restart(first);
    s.Restart(first + 1);
    PromiseFullReplication(s, "after the zone has returned");
  }
}

void LeaveLongestLogOnArbiter(Scene& s) {
  constexpr Scene::Place kArbiter = 0;
  s.Run(kSecond);
  const Scene::Place first = s.LeadsSubject(2) ? 2 : 1;
  const Scene::Place second = 3 - first;
  OfflineBacklog backlog(s, first);
  s.Hold(first, second, peer::LaneClass::kAppend);
  s.Hold(first, second, peer::LaneClass::kSnapshot);
  // Its registration is an entry of the directory that the second server lacks.
  s.Kill(kArbiter, 100 * kMillisecond);
  s.Run(2 * kSecond);
  backlog.Publish("by one server and the arbiter");
  s.Kill(first, kUntilRestarted);
  s.Release();
  backlog.Publish("by the other server and the arbiter");
  s.Promise("G1", "the server takes over from the arbiter",
            [&] { return s.LeadsSubject(second) && !s.Leads(kArbiter); });
  s.Run(3 * kSecond);  // Every shard has its preferred leader by now.
  s.Promise(
      "G1", "the arbiter leads no shard", [&] { return !s.Leads(kArbiter); }, 0);
  backlog.Read();
}

template <std::uint32_t kLater>
void PrepareRepair(Nodes::Options& options) {
  options.later = kLater;
  options.shards = 2;
  options.step_max = 6 * kMillisecond;
  options.each.checkpoint_ms = 1000;
  options.each.placement.replace_after_ms = 2000;
}

}  // namespace

std::vector<Scenario> PlacementScenarios() {
  return {
      {"down-replica-returns-mid-copy",
       "a node returns during its repair, and others after theirs",
       3,
       {{Fault::kNoRepair, "G1 waits in vain"}},
       ReturnDuringCopy,
       PrepareRepair<1>},
      {"second-failure-during-repair",
       "the target of a repair and one of its sources crash during the copy",
       3,
       {{Fault::kNoRepair, "G1 waits in vain"}},
       FailAgainDuringRepair,
       PrepareRepair<2>},
      {"zone-lost",
       "each zone with two nodes fails in turn; one of them has two of the three founders",
       3,
       {{Fault::kZonesIgnored, "G1 waits in vain"}},
       LoseZone,
       [](Nodes::Options& options) {
         PrepareRepair<2>(options);
         options.shards = kZoneShards;
         options.zones = {"a", "a", "b", "b", "c"};
       }},
      {"arbiter-has-longest-log",
       "the leader dies while the other server lags, so only the arbiter can win the elections",
       3,
       {{Fault::kArbiterLeads, "G1 waits in vain"}},
       LeaveLongestLogOnArbiter,
       [](Nodes::Options& options) { options.arbiter = 0; }},
  };
}

}  // namespace tern::sim::cluster
