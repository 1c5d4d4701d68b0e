// A bridge whose runner, store leader or remote session is lost (broker/bridge/README.md).
#include <functional>
#include <string>

#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using tern::mqtt::PacketType;

constexpr int kBridgeBurst = 3;  // two of them fit the remote broker's window
constexpr Micros kTakeoverMax = 5 * kSecond;
// A takeover, and the 10 s in which an old remote session would repeat itself.
constexpr Micros kResyncMax = 20 * kSecond;

template <config::BridgeVersion kVersion>
void UseBridge(Nodes::Options& options) {
  options.bridge = kVersion;
  options.step_max = 8 * kMillisecond;
}

// A connected bridge with a local publisher, a local subscriber and one retained value.
class BridgedScene {
 public:
  BridgedScene(Scene& scene, Scene::Place runner, Scene::Place clients)
      : s_(scene),
        remote_(scene.bridge().remote),
        publisher_(scene.Enter("publisher", clients, Scene::Session::kDurable)),
        subscriber_(
            scene.Enter(scene.NameInSubject("subscriber"), clients, Scene::Session::kDurable)) {
    s_.StartBridgeOn(runner);
    subscriber_.Wants(BridgeRig::kInboundFilter);
    publisher_.Says("out/retained", 1, true);
    s_.Until("the clients are served",
             [&] { return subscriber_.subscribed() && publisher_.heard(); });
    AwaitResync();
    Exchange();
    AwaitIdle();
  }

  [[nodiscard]] RemoteBroker& remote() { return remote_; }

  // Starts messages of QoS 1 and 2 in both directions.
  void Exchange() {
    for (int i = 0; i < 2 * kBridgeBurst; ++i) {
      publisher_.Says("out/t", 1 + i % 2);
      remote_.Publish(1 + i % 2);
    }
  }

  // Each side has accepted QoS 2 messages whose sender will repeat them.
  void LeaveQos2Unfinished() {
    remote_.Lose(PacketType::kPubrec);
    const int got = subscriber_.got() + kBridgeBurst;
    const std::size_t arrived = remote_.arrivals().size() + kBridgeBurst;
    for (int i = 0; i < kBridgeBurst; ++i) {
      publisher_.Says("out/t", 2);
      remote_.Publish(2);
    }
    s_.Promise("G9", "messages cross the bridge",
               [&] { return subscriber_.got() >= got && remote_.arrivals().size() >= arrived; });
  }

  // The remote session's first QoS 2 messages come with DUP, and reuse the old session's
  // identifiers.
  void ReuseQos2Ids() {
    remote_.DropConnectionAt(PacketType::kPublish);
    for (int i = 0; i < kBridgeBurst; ++i) remote_.Publish(2);
    AwaitIdle();
  }

  void KillRunner() {
    const Scene::Place runner = s_.runner();
    const int connects = remote_.connects();
    s_.Kill(runner, kTakeoverMax);
    s_.Release();
    s_.Promise(
        "takeover", "another node connects within 5 s",
        [&] { return remote_.connects() != connects && s_.runner() != runner; }, kTakeoverMax);
  }

  void AwaitIdle() {
    s_.Promise(
        "G9", "the bridge finishes its exchanges",
        [&] { return remote_.idle() && publisher_.heard() && subscriber_.Idle(); }, kResyncMax);
  }

  void AwaitResync() {
    s_.Promise(
        "resync", "the remote session has the subscription and the retained value",
        [&] { return remote_.idle() && !remote_.retained().empty(); }, kResyncMax);
    s_.Run(200 * kMillisecond);  // The marker's removal is committed.
  }

 private:
  Scene& s_;
  RemoteBroker& remote_;
  Actor& publisher_;
  Actor& subscriber_;
};

// QoS 2 exchanges are half done, and QoS 1 messages from the remote broker are not committed.
void KillMidStream(Scene& s, BridgedScene& bridged, const std::function<void()>& delay_commits) {
  bridged.LeaveQos2Unfinished();
  delay_commits();
  bridged.Exchange();
  s.Run(100 * kMillisecond);
  bridged.KillRunner();
  bridged.Exchange();
  bridged.AwaitIdle();
}

void KillBridgeRunner(Scene& s) {
  BridgedScene bridged(s, s.other(0), s.other(1));
  KillMidStream(s, bridged, [&] { s.Hold(s.other(0), s.leader(), peer::LaneClass::kMessages); });
}

void KillLeadingBridgeRunner(Scene& s) {
  BridgedScene bridged(s, s.leader(), s.other(1));
  KillMidStream(s, bridged, [&] {
    s.Hold(s.leader(), s.other(0), peer::LaneClass::kAppend);
    s.Hold(s.leader(), s.other(1), peer::LaneClass::kAppend);
  });
}

void PauseBridgeRunner(Scene& s) {
  const Scene::Place paused = s.other(0);
  BridgedScene bridged(s, paused, s.other(1));
  bridged.LeaveQos2Unfinished();
  bridged.Exchange();
  s.Run(20 * kMillisecond);
  s.Pause(paused);
  s.Promise(
      "takeover", "another node connects within 5 s", [&] { return s.runner() != paused; },
      kTakeoverMax);
  bridged.AwaitIdle();
  // For longer than the keep alive it does not learn that it was declared down, and then it does.
  for (std::size_t lane = 1; lane <= peer::kLaneClasses; ++lane) {
    s.Hold(s.leader(), paused, static_cast<peer::LaneClass>(lane));
    s.Hold(s.other(1), paused, static_cast<peer::LaneClass>(lane));
  }
  s.Resume(paused);
  bridged.Exchange();
  s.Run(5 * kSecond);
  s.Release();
  s.Run(5 * kSecond);
  bridged.AwaitIdle();
}

void KillLeaderUnderBridge(Scene& s) {
  const Scene::Place next = s.other(0);
  const Scene::Place runner = s.other(1);
  BridgedScene bridged(s, runner, next);
  const int connects = bridged.remote().connects();
  bridged.Exchange();
  s.Run(20 * kMillisecond);
  // The new leader has its own claim for the session before it hears of the runner's connection.
  s.Hold(runner, next, peer::LaneClass::kMessages);
  s.Kill(s.leader(), 5 * kSecond);
  s.Until("the next node leads", [&] { return s.LeadsSubject(next); });
  s.Run(700 * kMillisecond);
  s.Release();
  bridged.Exchange();
  bridged.AwaitIdle();
  s.Promise(
      "one runner", "the runner keeps its connection",
      [&] { return bridged.remote().connects() == connects; }, 0);
}

void ForgetRemoteSession(Scene& s) {
  BridgedScene bridged(s, s.other(0), s.other(1));
  bridged.LeaveQos2Unfinished();
  bridged.remote().Forget();
  bridged.AwaitResync();
  bridged.ReuseQos2Ids();
}

// Once with a runner that lives on, and once with one that dies.
void LoseConnackOfNewSession(Scene& s) {
  BridgedScene bridged(s, s.other(0), s.other(1));
  RemoteBroker& remote = bridged.remote();
  for (const bool dies : {false, true}) {
    bridged.LeaveQos2Unfinished();
    remote.Forget();
    remote.DropConnectionAt(PacketType::kConnack);
    const int connects = remote.connects();
    s.Until("the runner sends CONNECT", [&] { return remote.connects() != connects; });
    if (dies) bridged.KillRunner();
    bridged.AwaitResync();
    bridged.ReuseQos2Ids();
  }
}

// The marker raises the same doubt, but the identifiers that the bridge holds are in use.
void LoseConnackOfOldSession(Scene& s) {
  BridgedScene bridged(s, s.other(0), s.other(1));
  bridged.LeaveQos2Unfinished();
  bridged.remote().DropConnection();
  bridged.remote().DropConnectionAt(PacketType::kConnack);
  bridged.AwaitIdle();
}

void KillRunnerAtEachStep(Scene& s) {
  BridgedScene bridged(s, s.other(0), s.other(1));
  RemoteBroker& remote = bridged.remote();
  const auto requests = [&](BridgeRequest request) {
    return [&, request] { return s.bridge().requests[{remote.runner(), request}]; };
  };
  // Each changes when the runner reaches a step.
  const std::function<int()> steps[] = {
      requests(BridgeRequest::kPark),    requests(BridgeRequest::kMark),
      [&] { return remote.connects(); }, requests(BridgeRequest::kActivate),
      requests(BridgeRequest::kRelease), [&] { return remote.subscribed() ? 1 : 0; },
      requests(BridgeRequest::kUnmark)};
  for (const auto& step : steps) {
    s.Until("all nodes serve", [&] { return s.AllServe(); });
    bridged.LeaveQos2Unfinished();
    remote.Forget();
    const int before = step();
    s.Until("the runner reaches the step", [&] { return step() != before; });
    bridged.KillRunner();
    bridged.AwaitResync();
    bridged.ReuseQos2Ids();
  }
}

}  // namespace

std::vector<Scenario> BridgeScenarios() {
  constexpr auto kUse5 = UseBridge<config::BridgeVersion::k5>;
  constexpr auto kUse311 = UseBridge<config::BridgeVersion::k311>;
  const Scenario::Repair acks_early{Fault::kBridgeAcksEarly, "G1 lost: subscriber"};
  const Scenario::Repair clean_start{Fault::kBridgeCleanStart, "G2 duplicated: the remote"};
  const Scenario::Repair ids_kept{Fault::kBridgeIdsKept, "G1 lost: subscriber"};
  const Scenario::Repair no_marker{Fault::kBridgeNoMarker, "G1 lost: subscriber"};
  return {
      {"bridge-runner-killed",
       "another node finishes the exchanges that are under way",
       3,
       {acks_early, clean_start},
       KillBridgeRunner,
       kUse5},
      {"bridge-runner-and-leader-killed",
       "the same when the runner also leads the shard of its session",
       3,
       {acks_early, clean_start},
       KillLeadingBridgeRunner,
       kUse311},
      {"bridge-runner-paused-past-lease",
       "it resumes with an open connection to the remote broker",
       3,
       {{Fault::kNoLease, "two runners"}, {Fault::kClientsKept, "two runners"}},
       PauseBridgeRunner,
       kUse5},
      {"bridge-leader-killed",
       "the runner lives, and no other node gets the session from the new leader",
       3,
       {{Fault::kDoorsOpen, "one runner"}, {Fault::kBridgePlainClaim, "G9 bridge stuck"}},
       KillLeaderUnderBridge,
       kUse5},
      {"bridge-new-remote-session",
       "it reuses QoS 2 identifiers that the bridge holds, and has no retained values",
       3,
       {ids_kept, {Fault::kBridgeNoReplay, "G7 stale retained"}},
       ForgetRemoteSession,
       kUse5},
      {"bridge-new-session-connack-lost",
       "the only CONNACK without Session Present is lost",
       3,
       {ids_kept, no_marker},
       LoseConnackOfNewSession,
       kUse311},
      {"bridge-old-session-connack-lost",
       "the bridge doubts a session whose QoS 2 identifiers are in use",
       3,
       {{Fault::kBridgeResumeIgnored, "G2 duplicated: subscriber"}},
       LoseConnackOfOldSession,
       kUse5},
      {"bridge-new-session-runner-killed",
       "the runner dies at each step towards a new remote session",
       3,
       {ids_kept, no_marker},
       KillRunnerAtEachStep,
       kUse5},
  };
}

}  // namespace tern::sim::cluster
