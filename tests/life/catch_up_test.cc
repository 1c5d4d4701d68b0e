#include "cluster/life/catch_up.h"

#include <gtest/gtest.h>

namespace tern::life {
namespace {

using directory::NodeId;

// One shard on the nodes 1 to 3, named a to c.
class CatchUpTest : public testing::Test {
 protected:
  using Kind = directory::PlaceChange::Kind;

  CatchUpTest() {
    directory::FoundEntry found;
    found.shards = 1;
    found.replicas = 3;
    found.founders = {
        {"a", {1}, "h:1", kFormat}, {"b", {2}, "h:1", kFormat}, {"c", {3}, "h:1", kFormat}};
    Commit(found);
    for (const auto& founder : found.founders) Start(founder.disk[0], founder.name);
    view_.directory = directory_;
    view_.committed_voters = {raft::ReplicaId(1), raft::ReplicaId(2), raft::ReplicaId(3)};
  }
  void Commit(const directory::Entry& entry) {
    directory::Applied applied;
    ASSERT_TRUE(directory_->Apply(directory::EncodeEntry(entry), applied).ok());
    ASSERT_TRUE(applied.changed);
  }
  void Start(std::uint8_t node, std::string_view name) {
    Commit(directory::RegisterEntry{{name, {node}, "h:1", {1, 1}, kFormat}});
    Commit(directory::UpEntry{NodeId(node), directory_->nodes().Find(NodeId(node))->incarnation});
  }
  void Stop(std::uint8_t node) {
    Commit(directory::DownEntry{NodeId(node), directory::Incarnation(1),
                                directory::DownEntry::Why::kLease});
  }
  void Assign(std::uint8_t node) { Commit(directory::SectionEntry{{{}, NodeId(node), true}}); }
  void Change(Kind kind, std::uint8_t node) {
    Commit(directory::PlaceEntry{
        {kind, directory::ShardNumber(0), NodeId(node), raft::ReplicaId(node)}});
  }
  bool Waits(std::uint8_t node, const ReplicaProgress& replica = {9, 9, 0}) {
    return nodes_.try_emplace(node, NodeId(node))
               .first->second.CountPending(view_, {&replica, 1}) != 0;
  }

  static constexpr directory::FormatVersion kFormat = directory::kOldestWrittenFormat;
  std::shared_ptr<directory::Directory> directory_ = std::make_shared<directory::Directory>();
  DirectoryView view_;
  std::map<std::uint8_t, CatchUp> nodes_;
};

TEST_F(CatchUpTest, ARestartedNodeWaitsForWhatItMissedButNotForLaterWrites) {
  EXPECT_TRUE(Waits(1, {10, 10, std::nullopt}));
  EXPECT_TRUE(Waits(1, {10, 10, 90}));
  EXPECT_TRUE(Waits(1, {120, 99, 500}));
  EXPECT_FALSE(Waits(1, {130, 100, 500}));
}

TEST_F(CatchUpTest, AnOverestimatedLagIsCorrected) {
  EXPECT_TRUE(Waits(1, {100, 100, 90}));
  EXPECT_FALSE(Waits(1, {100, 100, 0}));
}

TEST_F(CatchUpTest, DownNodesAreNotAwaited) {
  Stop(3);
  EXPECT_FALSE(Waits(2));
  Stop(2);
  EXPECT_FALSE(Waits(1, {}));
}

TEST_F(CatchUpTest, AddedCapacityDoesNotWait) {
  Start(4, "d");
  Assign(4);
  EXPECT_FALSE(Waits(4, {0, 0, 90}));
}

TEST_F(CatchUpTest, AReplacementWaitsUntilItVotesInShardAndDirectory) {
  Stop(3);
  Start(4, "c");
  EXPECT_TRUE(Waits(4));
  Change(Kind::kWithdraw, 3);
  view_.committed_voters.pop_back();
  Assign(4);
  EXPECT_TRUE(Waits(4));
  EXPECT_FALSE(Waits(1));
  Change(Kind::kPromote, 4);
  EXPECT_TRUE(Waits(4));
  view_.committed_voters.emplace_back(4);
  EXPECT_FALSE(Waits(4));
}

TEST_F(CatchUpTest, AReplacementWaitsForAReplicaThatIsRebuiltElsewhere) {
  Start(4, "d");
  Stop(3);
  Start(5, "c");
  Change(Kind::kWithdraw, 3);
  view_.committed_voters.back() = raft::ReplicaId(4);
  Assign(4);
  EXPECT_TRUE(Waits(5));
  Change(Kind::kPromote, 4);
  EXPECT_FALSE(Waits(5));
}

TEST_F(CatchUpTest, ANodeThatIsNeededForTheReplicationFactorWaits) {
  Change(Kind::kWithdraw, 3);
  EXPECT_TRUE(Waits(3));
}

}  // namespace
}  // namespace tern::life
