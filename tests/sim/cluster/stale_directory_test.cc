// Nodes whose copy of the directory is older than a shard's log.
#include <gtest/gtest.h>

#include <set>

#include "storage/base/log.h"
#include "tests/sim/cluster/scenario.h"
#include "tests/sim/cluster/scene.h"

namespace tern::sim::cluster {
namespace {

Nodes::Options MakeOptions(std::uint32_t nodes) {
  log::SetLevel(log::Level::kError);
  Nodes::Options options;
  options.count = nodes;
  options.shards = 3;
  options.step_max = 2 * kMillisecond;
  OmitLinkProbes(options);  // They would tell a node that it was declared down.
  return options;
}

class StaleDirectory : public testing::Test {
 protected:
  explicit StaleDirectory(std::uint32_t nodes = 3) : s_(MakeOptions(nodes), 1, false) {
    s_.LoseRaftMessages([this](Scene::Place from, const raft::Message& message) {
      if (message.group == s_.subject_group() && message.type == raft::MessageType::kHeartbeat)
        raft_leader_ = from;
      if (message.group != directory::kGroup) {
        return message.type == raft::MessageType::kPreVote && from != s_.other(0);
      }
      const Scene::Place to =
          s_.FindPlace(s_.GetDirectory().nodes().Find(directory::NodeId(message.to.raw()))->name);
      if (!message.entries.empty() && misses_next_entry_.contains(to)) unaware_.insert(to);
      return unaware_.contains(to);
    });
  }

  // The node stays connected to the others, and keeps its replicas of the shards up to date.
  void DeclareDownUnnoticed(Scene::Place node) {
    const std::size_t up = s_.CountNodesUp(s_.leader());
    unaware_.insert(node);
    s_.Until("the node is down", [&] { return s_.CountNodesUp(s_.leader()) < up; });
    s_.Run(100 * kMillisecond);
    ASSERT_EQ(s_.CountNodesUp(node), up);
  }

  // Only other(0) can win the subject shard. Then all nodes catch up.
  void FailOverAndJudge() {
    s_.Kill(s_.leader(), 3 * kSecond);
    s_.Run(2 * kSecond);
    EXPECT_EQ(raft_leader_, s_.other(0));
    s_.net().SetTamper(nullptr);
    for (const mqtt::Verdict& verdict : s_.Finish()) ADD_FAILURE() << verdict.text;
  }

  // The shard has the message, but the publisher's node never gets the response.
  void PublishUnanswered(Scene::Place through) {
    Actor& subscriber =
        s_.Enter(s_.NameInSubject("subscriber"), s_.other(1), Scene::Session::kDurable);
    Actor& publisher = s_.Enter("publisher", through);
    subscriber.Wants("t", 1);
    s_.Until("both are there", [&] { return subscriber.subscribed() && publisher.up(); });
    s_.Hold(s_.leader(), through, peer::LaneClass::kMessages);
    publisher.Says("t", 1);
    s_.Until("the message is delivered", [&] { return s_.CountGot(subscriber) == 1; });
  }

  std::set<Scene::Place> unaware_;  // These get no messages of the directory.
  std::set<Scene::Place> misses_next_entry_;
  Scene::Place raft_leader_ = SIZE_MAX;  // of the subject shard
  Scene s_;
};

TEST_F(StaleDirectory, LeaderThatWasDeclaredDownRepeatsNoPublish_G2) {
  PublishUnanswered(s_.other(0));
  DeclareDownUnnoticed(s_.other(0));
  FailOverAndJudge();
}

TEST_F(StaleDirectory, LeaderThatWasDeclaredDownEndsNoConnectionOfANewerIncarnation_G6) {
  DeclareDownUnnoticed(s_.other(0));
  s_.Kill(s_.other(1), 100 * kMillisecond);
  s_.Until("the node is back", [&] { return s_.Lives(s_.other(1)) && s_.Serves(s_.other(1)); });
  Actor& device = s_.Enter(s_.NameInSubject("device"), s_.other(1), Scene::Session::kDurable);
  device.LeavesWill("w/device", 1);
  Actor& watcher = s_.Enter("watcher", s_.other(1), Scene::Session::kDurable);
  watcher.Wants("w/#", 1);
  s_.Until("both are there", [&] { return device.up() && watcher.subscribed(); });
  s_.Run(100 * kMillisecond);
  FailOverAndJudge();
  EXPECT_EQ(s_.CountGot(watcher), 0);
}

class StaleDirectoryOfFiveNodes : public StaleDirectory {
 protected:
  StaleDirectoryOfFiveNodes() : StaleDirectory(5) {}
};

// The new leader still has its lease, and has not heard of the other node's end either.
TEST_F(StaleDirectoryOfFiveNodes, FollowerThatWasDeclaredDownRepeatsNoPublish_G2) {
  s_.Run(20 * kSecond);  // Replicas have stopped moving.
  PublishUnanswered(s_.other(3));
  misses_next_entry_.insert(s_.other(0));
  DeclareDownUnnoticed(s_.other(3));
  ASSERT_EQ(s_.CountNodesUp(s_.other(0)), 5U);
  ASSERT_TRUE(s_.Serves(s_.other(0)));
  FailOverAndJudge();
}

// The third node is listed as up until its lease expires, and so long the others cannot join.
TEST(OnlyShard, IsLedByADirectoryLeaderThatIsStillJoining) {
  Nodes::Options options = MakeOptions(3);
  options.shards = 1;
  options.each.formats = directory::FormatVersion(12);
  Scene s(options, 1, false);
  s.Kill(0, 100 * kMillisecond);
  s.Kill(1, 100 * kMillisecond);
  s.Kill(2, 10 * kSecond);
  s.Until("the shard is led", [&] { return s.Leads(0) || s.Leads(1); });
  EXPECT_FALSE(s.Serves(0) || s.Serves(1));
  EXPECT_TRUE(s.Finish().empty());
}

}  // namespace
}  // namespace tern::sim::cluster
