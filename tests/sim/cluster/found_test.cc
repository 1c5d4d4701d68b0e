// Schedules in which the program once failed, written down so that no seed has to find them again.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/store/protocol/shard_map.h"
#include "cluster/life/words.h"
#include "cluster/wire/group_transport.h"
#include "cluster/wire/raft_message.h"
#include "storage/base/log.h"
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

using peer::LaneClass;
using Session = Scene::Session;

void ExpectHarmless(void (*play)(Scene&), void (*prepare)(Nodes::Options&) = nullptr,
                    std::uint64_t seed = 1) {
  log::SetLevel(log::Level::kError);
  const auto verdicts = Play({"", "", 3, {}, play, prepare}, seed);
  ASSERT_TRUE(verdicts.empty()) << verdicts.front().kind << ": " << verdicts.front().text;
}

// From now on, the messages of cores that `is_lost` picks are unreadable.
void Lose(Scene& s, const std::function<bool(const raft::Message&)>& is_lost) {
  s.LoseRaftMessages(
      [is_lost](Scene::Place, const raft::Message& message) { return is_lost(message); });
}

bool IsOfShard(const raft::Message& message) {
  return message.group != raft::GroupId(0);
}

void UseEightShards(Nodes::Options& options) {
  options.shards = 8;
}

// The answer releases SUBSCRIBEs that waited for a retained floor, and some of their sessions have
// moved. The second thread has shard 1, and hears of its split and of the answer at once.
TEST(OnceFound, TheParentsLastAnswerArrivesInOneTurnWithItsSplit) {
  ExpectHarmless(
      [](Scene& s) {
        const std::string topic = s.NameInShard(1, "topic");
        const Scene::Place node = s.FindLeaderOf(topic);  // until shard 0 has split
        Actor& writer = s.Enter("writer", node);
        writer.Says(topic, 1, true);
        std::vector<Actor*> readers;
        for (const char name : std::string("abcdefghijkl"))
          readers.push_back(&s.Enter(s.NameInShard(1, {name}), node, Session::kDurable));
        s.Until("all are there",
                [&] { return writer.heard() && std::ranges::all_of(readers, &Actor::up); });

        s.OrderSplit(node);
        s.Until("shard 1 has moved to make room for shard 2",
                [&] { return s.CountShards(node) == 3 && !s.LeadsSessionOf(node, topic); });
        s.Run(100 * kMillisecond);

        const Scene::Place leader = s.FindLeaderOf(topic);
        s.Hold(leader, node, LaneClass::kMessages);
        for (Actor* const reader : readers) reader->Wants(topic);
        s.Run(50 * kMillisecond);
        s.StallStore(node, 2 * kSecond, 1);
        s.Release();
        s.Expect(s.Comes([&] { return s.CountShards(leader) == 4; }, 1900 * kMillisecond),
                 "shard 1 splits meanwhile");
        s.Expect(std::ranges::none_of(readers, &Actor::subscribed), "the readers still wait");
        s.Promise("G7", "every reader gets the retained message", [&] {
          return std::ranges::all_of(readers, [](const Actor* each) { return each->got() == 1; });
        });
      },
      [](Nodes::Options& options) {
        options.shards = 2;
        options.each.configured_shards = 4;
        options.each.loops_min = options.each.loops_max = 2;
      });
}

TEST(OnceFound, AFreezeSurvivesTheElectionThatItsLeaderLoses) {
  ExpectHarmless(
      [](Scene& s) {
        const std::string name = s.NameInShard(0, "name");
        const Scene::Place leader = s.FindLeaderOf(name);
        s.LoseRaftMessages([leader](Scene::Place from, const raft::Message& message) {
          return from == leader && message.group == raft::GroupId(1) &&
                 message.type == raft::MessageType::kVote;
        });
        s.OrderSplit(leader);
        s.Until("the leader has frozen the shard", [&] { return !s.LeadsSessionOf(leader, name); });
        const auto serves = [&](Scene::Place step) {
          return s.LeadsSessionOf((leader + step) % 3, name);
        };
        s.Until("the shard goes on",
                [&] { return s.CountShards(leader) > 2 || serves(1) || serves(2); });
        s.Promise(
            "G14", "one pause is enough", [&] { return s.CountShards(leader) > 2; },
            100 * kMillisecond);
        s.net().SetTamper(nullptr);
      },
      [](Nodes::Options& options) {
        options.shards = 2;
        options.each.configured_shards = 4;
      });
}

TEST(OnceFound, SlowDisksAndLinksElectLeaders) {
  ExpectHarmless(
      [](Scene& s) {
        s.Kill(s.leader(), 60 * kSecond);
        s.Promise("G1", "another one leads",
                  [&] { return s.LeadsSubject(s.other(0)) || s.LeadsSubject(s.other(1)); });
      },
      [](Nodes::Options& options) { options.step_max = 60 * kMillisecond; });
}

TEST(OnceFound, AShardWhoseReplicasAreAllDrainedKeepsALeader) {
  ExpectHarmless([](Scene& s) {
    const auto expect_leader = [&s](Scene::Place first) {
      s.Run(2 * kSecond);
      s.Promise("G1", "the shard has a leader", [&] {
        for (Scene::Place node = first; node < 3; ++node) {
          if (s.LeadsSessionOf(node, "c")) return true;
        }
        return false;
      });
    };
    s.Run(3 * kSecond);
    for (Scene::Place node = 0; node < 3; ++node) {
      s.SetMode(node, directory::Node::Duty::kDraining);
      s.Until("the node is drained", [&] { return s.IsDrained(node); });
    }
    expect_leader(0);
    s.SetMode(2, directory::Node::Duty::kFull);
    expect_leader(2);
  });
}

TEST(OnceFound, NodesThatAskToLeaveAtOnceDoNotAllLeave) {
  ExpectHarmless([](Scene& s) {
    s.Run(3 * kSecond);
    for (Scene::Place node = 0; node < 3; ++node) s.SetMode(node, directory::Node::Duty::kLeaving);
    s.Run(kSecond);
    s.Promise("G1", "a node stays",
              [&] { return !s.IsDrained(0) || !s.IsDrained(1) || !s.IsDrained(2); });
  });
}

TEST(OnceFound, AFirstPreVoteInVainCostsNoElectionTimeout) {
  ExpectHarmless([](Scene& s) {
    // Several times, because a timeout may be short by chance.
    for (int round = 0; round < 5; ++round) {
      s.Until("all serve", [&] { return s.AllServe(); });
      s.Run(2 * kSecond);
      Lose(s, [](const raft::Message&) { return true; });
      s.KillSubjectLeader(3 * kSecond);
      s.Run(50 * kMillisecond);
      s.net().SetTamper(nullptr);
      s.Promise(
          "G1", "another one leads",
          [&] { return s.LeadsSubject(0) || s.LeadsSubject(1) || s.LeadsSubject(2); },
          300 * kMillisecond);
    }
  });
}

// The leader takes the end of a connection and lets the next one in while the last message of the
// first is not committed. Its node hears nothing of all that, and asks the next leader.
TEST(OnceFound, WhatAnEndedConnectionLeftUnansweredComesNotAfterItsSuccessor_G4) {
  ExpectHarmless([](Scene& s) {
    Actor& reader = s.Enter(s.NameInSubject("reader"), s.other(0), Session::kDurable);
    Actor& writer = s.Enter(s.NameInSubject("writer"), s.other(1));
    reader.Wants("t");
    s.Until("both are there", [&] { return reader.subscribed() && writer.up(); });
    Lose(s, IsOfShard);
    s.Hold(s.leader(), s.other(1), LaneClass::kMessages);
    writer.Says("t", 2);
    s.Run(50 * kMillisecond);
    writer.Dies();
    s.Run(50 * kMillisecond);
    s.Lead(writer, s.other(0));
    writer.Returns();
    s.Run(100 * kMillisecond);
    s.Expect(!writer.up(), "it is not let in before its older message is answered");
    writer.Says("t", 2);
    s.Kill(s.leader());
    s.net().SetTamper(nullptr);
    s.Release();
    s.Until("the newer message is taken", [&] { return writer.heard(); });
    s.Promise("G1", "the older message arrives as well", [&] { return s.CountGot(reader) == 2; });
  });
}

// The clients of other(0), which is leaving and has sent the first of them away. They have wills.
std::vector<Actor*> FleetInADrain(Scene& s) {
  Actor& watcher = s.Enter("watcher", s.leader(), Session::kDurable);
  watcher.Wants("w/#");
  s.Until("it watches", [&] { return watcher.subscribed(); });
  std::vector<Actor*> fleet;
  while (fleet.size() < 4) {
    fleet.push_back(&s.Enter("device-" + std::to_string(fleet.size()), s.other(0)));
    fleet.back()->LeavesWill("w/1", 1);
  }
  s.Until("all are there", [&] { return std::ranges::all_of(fleet, &Actor::up); });
  s.Dismiss(s.other(0), s.leader());
  s.Until("the first is sent away", [&] { return !std::ranges::all_of(fleet, &Actor::up); });
  return fleet;
}

// They say goodbye once `trouble` has begun.
void SayGoodbyeInADrain(Scene& s, const std::function<void()>& trouble) {
  const std::vector<Actor*> fleet = FleetInADrain(s);
  trouble();
  for (Actor* device : fleet) {
    if (device->up()) device->SaysGoodbye();
  }
}

TEST(OnceFound, ADrainClosesNobodyWhoseGoodbyeIsNotCommitted_G6) {
  ExpectHarmless([](Scene& s) {
    SayGoodbyeInADrain(s, [&] { Lose(s, IsOfShard); });
    s.Run(600 * kMillisecond);
    s.Kill(s.other(0));
    s.Kill(s.leader());
    s.net().SetTamper(nullptr);
  });
}

// A client of other(0) has said goodbye, unheard by the leader, when `close` would end it.
void CloseBehindAGoodbye(Scene& s, const std::function<void()>& close) {
  Actor& device = s.Enter(s.NameInSubject("device"), s.other(0));
  device.LeavesWill("w/1", 1);
  s.Until("it is there", [&] { return device.up(); });
  s.Hold(s.other(0), s.leader(), LaneClass::kMessages);
  device.SaysGoodbye();
  s.Run(50 * kMillisecond);
  close();
  s.Run(200 * kMillisecond);
  s.Expect(!device.Idle(), "its connection stands");
  s.Release();
  s.Promise("G6", "it is closed in the end", [&] { return device.Idle(); });
}

TEST(OnceFound, ATakeoverClosesNobodyWhoseGoodbyeIsNotCommitted_G6) {
  ExpectHarmless([](Scene& s) {
    CloseBehindAGoodbye(s, [&] { s.Enter(s.NameInSubject("device"), s.other(1)); });
  });
}

TEST(OnceFound, AStopClosesNobodyWhoseGoodbyeIsNotCommitted_G6) {
  ExpectHarmless([](Scene& s) { CloseBehindAGoodbye(s, [&] { s.Stop(s.other(0), kSecond); }); });
}

void PauseAll(Scene& s) {
  for (Scene::Place node = 0; node < 3; ++node) s.Pause(node);
}

// Other(0) goes on first, and so runs without a lease for a while.
void ResumeAllLate(Scene& s) {
  s.Run(2300 * kMillisecond);
  s.Resume(s.other(0));
  s.Run(300 * kMillisecond);
  for (const Scene::Place node : {s.leader(), s.other(1)}) s.Resume(node);
}

TEST(OnceFound, ANodeWithoutLeaseSendsNobodyAwayWhoseGoodbyeItHasNotRead_G6) {
  // With a few seeds the leader wakes up and declares the node down. It then shuts down without a
  // lease, which may publish wills (promises.md).
  constexpr std::uint64_t kSeed = 2;
  ExpectHarmless(
      [](Scene& s) {
        SayGoodbyeInADrain(s, [&] { PauseAll(s); });
        ResumeAllLate(s);
      },
      nullptr, kSeed);
}

TEST(OnceFound, ADrainGoesOnWhenTheLeaseIsBack) {
  ExpectHarmless([](Scene& s) {
    FleetInADrain(s);
    PauseAll(s);
    ResumeAllLate(s);
    s.Promise(
        "G9", "the node leaves", [&] { return s.IsOutside(s.other(0)); }, 40 * kSecond);
  });
}

TEST(OnceFound, NodesDoNotLeaveWhileShardsCountOnTheirVotes_G1) {
  ExpectHarmless([](Scene& s) {
    Actor& client = s.Enter("client", s.leader(), Session::kDurable);
    s.Until("it is there", [&] { return client.up(); });
    Lose(s, IsOfShard);
    for (const std::size_t other : {0U, 1U}) {
      s.Dismiss(s.other(other), s.leader());
      s.Run(2 * kSecond);
    }
    s.net().SetTamper(nullptr);
    client.Wants("t");
    s.Promise("G1", "the last node serves alone", [&] {
      return s.IsOutside(s.other(0)) && s.IsOutside(s.other(1)) && client.subscribed();
    });
  });
}

TEST(OnceFound, ANewcomerKeepsItsPeersWhileItLearnsTheirPast) {
  ExpectHarmless(
      [](Scene& s) {
        s.Join(3);
        for (Scene::Place founder = 0; founder < 3; ++founder) {
          s.Until("all serve", [&] { return s.AllServe(); });
          s.Dismiss(founder, founder);
          s.Until("it has left", [&] { return s.IsOutside(founder); });
        }
        // For a while it hears of the founding and no more, as from a log that comes in parts.
        s.net().SetTamper([](const peer::Identity&, peer::Lane, peer::Frame& frame) {
          if (frame.kind != wire::kRaftFrame) return;
          raft::Message message = *wire::DecodeMessage(frame.bytes);
          message.commit = std::min(message.commit, raft::LogIndex(2));
          frame.bytes = wire::EncodeMessage(message);
        });
        s.Join(4);
        s.Run(2 * kSecond);
        s.net().SetTamper(nullptr);
        s.Promise("G8", "it comes up", [&] { return s.AllServe(); });
      },
      [](Nodes::Options& options) {
        options.later = 2;
        options.each.checkpoint_ms = 3'600'000;
      });
}

TEST(OnceFound, TwoNodesThatEndDoNotHandTheLeadToAndFro) {
  ExpectHarmless([](Scene& s) {
    s.Stop(2, 0);  // The first two are each other's first choice.
    s.Until("it has ended", [&] { return !s.Lives(2); });
    s.Until("it is back", [&] { return s.AllServe(); });
    // Whoever hands over takes no goodbye; here none gets through by luck either.
    s.net().SetTamper([](const peer::Identity&, peer::Lane, peer::Frame& frame) {
      if (frame.kind == wire::kLifeFrame) frame = {wire::kRaftFrame, {}};
    });
    s.Stop(0, 60 * kSecond);
    s.Stop(1, 60 * kSecond);
    s.Promise(
        "G9", "one of them ends", [&] { return !s.Lives(0) || !s.Lives(1); }, 1500 * kMillisecond);
    s.net().SetTamper(nullptr);
  });
}

// It would hold the shard without serving it, and then trust its wall clock for message expiry.
TEST(OnceFound, ANodeThatRestartsQuicklyGetsNoShardBeforeItHasRegistered) {
  ExpectHarmless([](Scene& s) {
    const Scene::Place node = s.other(0);
    const std::string client = s.FindNameLedBy(node, "client");
    const auto count_incarnations = [&s] {
      std::uint64_t count = 0;
      for (const auto& [id, each] : s.GetDirectory().nodes().all()) count += each.incarnation.raw();
      return count;
    };
    const auto has_stand_in = [&] {
      return s.LeadsSessionOf(s.leader(), client) || s.LeadsSessionOf(s.other(1), client);
    };
    const std::uint64_t before = count_incarnations();
    s.Kill(node, 300 * kMillisecond);
    s.Until("another node leads its shard", has_stand_in);
    s.Until("that node gives the shard up", [&] { return !has_stand_in(); });
    EXPECT_GT(count_incarnations(), before);
  });
}

TEST(OnceFound, ADenialOfTheProcessBeforeAlarmsNobody) {
  log::Shutdown();  // From here on lines are written at once.
  testing::internal::CaptureStderr();
  ExpectHarmless([](Scene& s) {
    bool denied = false;
    s.net().SetTamper([&](const peer::Identity&, peer::Lane, peer::Frame& frame) {
      if (frame.kind != wire::kLifeFrame || std::exchange(denied, true)) return;
      frame.bytes = life::EncodeWord(life::Denial{directory::NodeRefusal::kOldBoot});
    });
    s.Until("a node that serves is denied", [&] { return denied; });
    s.net().SetTamper(nullptr);
  });
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

// The leader loses its shards and wins them again, while it leads the directory all the time.
TEST(OnceFound, WhatAnOfficeLeavesToTheNextOneOfItsNodeArrives_G3) {
  ExpectHarmless([](Scene& s) {
    Actor& subscriber = s.Enter("subscriber", s.other(0));
    subscriber.Wants("t");
    Actor& publisher = s.Enter(s.NameInSubject("publisher"), s.leader(), Session::kDurable);
    s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
    Lose(s, [](const raft::Message& message) {
      return IsOfShard(message) && message.type != raft::MessageType::kAppend;
    });
    publisher.Says("t", 2);
    s.Until("the office ends", [&] { return !s.LeadsSubject(s.leader()); });
    s.net().SetTamper(nullptr);
  });
}

TEST(OnceFound, TheNextLeaderDoesNotBringAnAnsweredValueBack_G7) {
  ExpectHarmless(
      [](Scene& s) {
        Actor& writer = s.Enter("author", s.other(0), Session::kDurable);
        Actor& newer = s.Enter("newer", s.other(0));
        Actor& reader = s.Enter("reader", s.other(1));
        s.Until("all are there", [&] { return writer.up() && newer.up() && reader.up(); });
        const mqtt::Place before = s.story_size();
        writer.Says("r", 2, true);
        s.Until("it has its PUBREC", [&] { return s.Happened(mqtt::Kind::kAcked, before); });
        const raft::GroupId silent(replica::ShardOf(writer.name(), 8) + 1ULL);
        const Scene::Place leader = s.FindLeaderOf(writer.name());
        Lose(s, [silent](const raft::Message& message) { return message.group == silent; });
        newer.Says("r", 1, true);
        s.Until("there is a newer value", [&] { return newer.heard(); });
        reader.Wants("r");
        s.Until("it is read", [&] { return reader.got() == 1; });
        s.Kill(leader);
        s.net().SetTamper(nullptr);
        s.Run(5 * kSecond);
        reader.Remembers("r");
      },
      UseEightShards);
}

// The will of `device`, of QoS 1, is stored and sent, and its trim does not get into the log.
// Returns the leader of the device's shard.
Scene::Place ReconnectsWithoutTrim(Scene& s, Actor& device) {
  device.LeavesWill("w/1", 1, true);
  s.Until("it is there", [&] { return device.up(); });
  s.Run(2 * kSecond);
  const raft::GroupId of_device(replica::ShardOf(device.name(), 8) + 1ULL);
  const raft::GroupId of_topic(replica::ShardOf("w/1", 8) + 1ULL);
  s.Expect(of_device != of_topic, "they are in two shards");
  const Scene::Place leader = s.FindLeaderOf(device.name());
  const auto stored = std::make_shared<bool>(false);
  Lose(s, [=](const raft::Message& message) {
    *stored |= message.group == of_topic && !message.entries.empty();
    return *stored && message.group == of_device;
  });
  s.Lead(device, s.other(0));
  device.Moves();
  s.Until("the will is stored", [&] { return *stored; });
  s.Run(100 * kMillisecond);
  return leader;
}

TEST(OnceFound, TheNextLeaderDoesNotSendARetainedWillAfterItsClientIsBack_G7) {
  ExpectHarmless(
      [](Scene& s) {
        Actor& reader = s.Enter("reader", s.other(1));
        Actor& writer = s.Enter("author", s.other(0));
        const Scene::Place leader = ReconnectsWithoutTrim(s, writer);
        writer.Says("w/1", 2, true);
        s.Run(100 * kMillisecond);
        reader.Wants("w/1");
        s.Until("a value is read", [&] { return reader.got() == 1; });
        s.Kill(leader);
        s.net().SetTamper(nullptr);
        s.Until("there is a newer value", [&] { return writer.heard(); });
        s.Run(5 * kSecond);
        s.Promise("G7", "it ends with the newer value", [&] { return s.LastGot(reader).qos == 2; });
      },
      UseEightShards);
}

// Between two publishers the live order is not promised (deploy/docs/promises.md); what is stored
// is.
TEST(OnceFound, TheNextLeaderDoesNotStoreARetainedWillAgain_G7) {
  ExpectHarmless(
      [](Scene& s) {
        Actor& newer = s.Enter("newer", s.other(0));
        Actor& reader = s.Enter("reader", s.other(1));
        const Scene::Place leader = ReconnectsWithoutTrim(s, s.Enter("writer", s.other(0)));
        newer.Says("w/1", 2, true);
        s.Until("there is a newer value", [&] { return newer.heard(); });
        s.Kill(leader);
        s.net().SetTamper(nullptr);
        s.Run(5 * kSecond);
        reader.Wants("w/1");
        s.Until("it is read", [&] { return reader.got() == 1; });
        s.Promise("G7", "it ends with the newer value", [&] { return s.LastGot(reader).qos == 2; });
      },
      UseEightShards);
}

TEST(OnceFound, AReadThatOutlastsItsOfficeIsAskedAgain_G7) {
  ExpectHarmless(
      [](Scene& s) {
        Actor& writer = s.Enter("writer", s.leader());
        writer.Says(s.NameInSubject("r"), 1, true);
        s.Until("there is a value", [&] { return writer.heard(); });
        Lose(s, IsOfShard);
        s.Run(900 * kMillisecond);
        // So many that one waits for its majority when the office ends.
        std::vector<Actor*> readers;
        s.Until("the office ends", [&] {
          readers.push_back(&s.Enter("reader-" + std::to_string(readers.size()), s.leader()));
          readers.back()->Wants(s.NameInSubject("r"));
          return !s.LeadsSubject(s.leader());
        });
        s.net().SetTamper(nullptr);
        s.Promise("G7", "all have it", [&] { return std::ranges::all_of(readers, &Actor::got); });
      },
      [](Nodes::Options& options) { options.step_max = 15 * kMillisecond; });
}

// A slow link delays the route, and with it the SUBACK, but no commit.
void SubscribeTwiceBehindASlowRoute(Scene& s) {
  Actor& writer = s.Enter("writer", s.leader());
  Actor& durable = s.Enter(s.NameInSubject("durable"), s.other(0), Session::kDurable);
  writer.Says(s.NameInSubject("r"), 1, true);
  s.Until("all are there", [&] { return writer.heard() && durable.up(); });
  for (int round = 1; round <= 2; ++round) {
    s.Hold(s.leader(), s.other(1), LaneClass::kMessages);
    durable.Wants(s.NameInSubject("r"));
    s.Run(200 * kMillisecond);
    s.Expect(round == 2 || !durable.subscribed(), "the SUBACK waits for the route");
    s.Expect(durable.subscribed() || durable.got() < round, "the replay waits for the SUBACK");
    s.Release();
    s.Promise("G7", "the replay comes", [&] { return durable.got() == round; });
  }
}

TEST(OnceFound, ADurableSessionsReplayFollowsItsSuback) {
  ExpectHarmless(SubscribeTwiceBehindASlowRoute);
}

TEST(OnceFound, ASubscribeThatIsRepeatedToANewLeaderIsReplayedOnce) {
  ExpectHarmless([](Scene& s) {
    Actor& writer = s.Enter("writer", s.other(0));
    Actor& durable = s.Enter(s.NameInSubject("durable"), s.other(0), Session::kDurable);
    writer.Says(s.NameInSubject("r"), 1, true);
    s.Until("all are there", [&] { return writer.heard() && durable.up(); });
    s.Hold(s.leader(), s.other(1), LaneClass::kMessages);
    durable.Wants(s.NameInSubject("r"));
    s.Run(200 * kMillisecond);
    s.Kill(s.leader(), 10 * kSecond);
    s.Release();
    s.Until("something comes", [&] { return durable.subscribed() || durable.got() > 0; });
    s.Expect(durable.subscribed(), "SUBACK comes first");
    s.Run(kSecond);
    s.Expect(durable.got() == 1, "the value comes once");
  });
}

// More than the core takes at once.
TEST(OnceFound, AFleetThatSubscribesAtOnceGetsItsValues_G7_G9) {
  ExpectHarmless(
      [](Scene& s) {
        Actor& writer = s.Enter("writer", s.leader());
        writer.Says(s.NameInSubject("r"), 1, true);
        std::vector<Actor*> fleet;
        while (fleet.size() < raft::Limits().pending_reads + 10) {
          fleet.push_back(&s.Enter("device-" + std::to_string(fleet.size()), s.leader()));
        }
        s.Until("all are there",
                [&] { return writer.heard() && std::ranges::all_of(fleet, &Actor::up); });
        for (const std::size_t other : {0U, 1U}) {
          s.Hold(s.other(other), s.leader(), LaneClass::kConfirm);
        }
        for (Actor* device : fleet) device->Wants(s.NameInSubject("r"));
        s.Run(300 * kMillisecond);
        s.Release();
        s.Promise("G7", "all have it", [&] { return std::ranges::all_of(fleet, &Actor::got); });
      },
      [](Nodes::Options& options) { options.step_max = 15 * kMillisecond; });
}

// Its interim leader used to step down as soon as the preferred one was up.
TEST(ClusterLeaders, AShardIsServedWhileItsPreferredLeaderCatchesUp_G8) {
  log::SetLevel(log::Level::kError);
  Nodes::Options options;
  options.count = 3;
  options.shards = 12;
  OmitLinkProbes(options);  // They would keep a node with a held lane down.
  Scene s(options, 1, false);
  const Scene::Place preferred = s.other(0);
  const Scene::Place interim = s.other(1);
  std::vector<std::string> names;
  for (char letter = 'a'; letter <= 'z'; ++letter)
    names.push_back(s.FindNameLedBy(preferred, {letter}));
  s.Kill(preferred, 8 * kSecond);
  s.Run(4 * kSecond);
  const auto name = std::ranges::find_if(
      names, [&](const std::string& id) { return s.LeadsSessionOf(interim, id); });
  ASSERT_NE(name, names.end());
  Actor& subscriber = s.Enter(*name, interim, Scene::Session::kDurable);
  Actor& publisher = s.Enter("publisher", interim);
  subscriber.Wants("t", 1);
  s.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
  s.Hold(interim, preferred, peer::LaneClass::kAppend);
  for (int sent = 0; sent < 300; ++sent) {
    publisher.Says("t", 1);
    s.Until("the messages are stored", [&] { return publisher.heard(); });
  }
  s.Until("the preferred leader is back", [&] { return s.AllServe(); });
  s.Run(kSecond);

  publisher.Says("t", 1);
  EXPECT_TRUE(s.Comes([&] { return publisher.heard(); }, 200 * kMillisecond));
  EXPECT_TRUE(s.LeadsSessionOf(interim, *name));
  s.Release();
  EXPECT_TRUE(s.Comes([&] { return s.LeadsSessionOf(preferred, *name); }));
  EXPECT_TRUE(s.Finish().empty());
}

// Shards of three nodes become quiet, `fail` hits the leader of one, and another node takes over.
void ExpectQuietShardToFailOver(const std::function<void(Scene&)>& fail, Micros within,
                                std::uint16_t shards = 3) {
  log::SetLevel(log::Level::kError);
  Nodes::Options options;
  options.shards = shards;
  options.step_max = 2 * kMillisecond;
  options.each.loops_min = options.each.loops_max = 2;
  int shard_messages = 0;
  Scene s(options, 1, false);
  s.Run(5 * kSecond);
  s.LoseRaftMessages([&](Scene::Place, const raft::Message& message) {
    if (message.group != directory::kGroup) ++shard_messages;
    return false;
  });
  s.Run(kSecond);
  EXPECT_EQ(shard_messages, 0);
  fail(s);
  EXPECT_TRUE(s.Comes([&] { return s.LeadsSubject(s.other(0)); }, within));
  EXPECT_TRUE(s.Finish().empty());
}

TEST(ClusterQuietShards, TheOnlyShardKeepsItsHeartbeatsAtFormat12) {
  log::SetLevel(log::Level::kError);
  Nodes::Options options;
  options.shards = 1;
  options.step_max = 2 * kMillisecond;
  options.each.formats = directory::FormatVersion(12);
  std::vector<int> messages(options.shards + 1U);
  Scene s(options, 1, false);
  s.Run(5 * kSecond);
  s.LoseRaftMessages([&](Scene::Place, const raft::Message& message) {
    ++messages.at(message.group.raw());
    return false;
  });
  s.Run(kSecond);
  for (const int count : messages) EXPECT_GE(count, 10);
}

TEST(ClusterQuietShards, TheOnlyShardHoldsItsOwnElections) {
  ExpectQuietShardToFailOver([](Scene& s) { s.Kill(s.leader()); }, 500 * kMillisecond,
                             /*shards=*/1);
}

TEST(ClusterQuietShards, FailOverAtOnceAfterACrash) {
  ExpectQuietShardToFailOver([](Scene& s) { s.Kill(s.leader()); }, 500 * kMillisecond);
}

TEST(ClusterQuietShards, FailOverAsSoonAsAStallIsAnnounced) {
  ExpectQuietShardToFailOver([](Scene& s) { s.StallStore(s.leader(), 2 * kSecond); },
                             1500 * kMillisecond);
}

TEST(ClusterQuietShards, FailOverAsSoonAsTheLinksBreak) {
  const auto isolate = [](Scene& s) {
    s.Cut(s.leader(), s.other(0));
    s.Cut(s.leader(), s.other(1));
  };
  ExpectQuietShardToFailOver(isolate, 2500 * kMillisecond);
}

}  // namespace
}  // namespace tern::sim::cluster
