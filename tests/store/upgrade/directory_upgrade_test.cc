#include "broker/store/upgrade/directory_upgrade.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/directory/disks.h"

namespace tern::replica {
namespace {

using directory::FormatVersion;
using directory::NodeId;
using testing::ElementsAre;
using testing::IsEmpty;

// Nodes a, b and c. This one is a.
class DirectoryUpgradeTest : public testing::Test {
 protected:
  void Bootstrap(std::uint16_t shards = 4) {
    directory::FoundEntry found;
    found.shards = shards;
    found.replicas = 3;
    for (std::uint64_t node = 0; node < 3; ++node) {
      found.founders.push_back({names_[node], directory::Disk(node), "h:1", FormatVersion(1)});
      record_.founders.push_back({names_[node], directory::Disk(node), "h:1"});
    }
    Commit(found);
  }
  void Register(std::uint64_t node, std::uint16_t format) {
    Commit(directory::RegisterEntry{
        {names_[node], directory::Disk(node), "h:1", {++boots_, 1}, FormatVersion(format)}});
  }
  void RegisterAll(std::uint16_t format) {
    for (std::uint64_t node = 0; node < 3; ++node) Register(node, format);
  }
  void Commit(const directory::Entry& entry) {
    directory::Applied applied;
    ASSERT_TRUE(directory_.Apply(directory::EncodeEntry(entry), applied).ok());
  }
  // Commits the steps and returns them as "key=value".
  std::vector<std::string> Upgrade() {
    std::vector<std::string> steps;
    while (const auto step = GetDirectoryUpgradeStep(directory_)) {
      Commit(directory::SettingEntry{step->key, step->value});
      steps.push_back(std::string(step->key) + "=" + step->value);
      if (steps.size() > 2) break;
    }
    return steps;
  }
  // The peers that must run this release or a later one.
  std::string ListRestricted(NodeId self = NodeId(1)) {
    std::vector<peer::Peer> peers = {{"b", "h:1", {}}, {"c", "h:1", {}}};
    RestrictPeers(directory_, record_, self, peers);
    std::string names;
    for (const peer::Peer& peer : peers) names += peer.version_min > 2 ? peer.node : "";
    return names;
  }

  const std::vector<std::string> names_ = {"a", "b", "c"};
  directory::Directory directory_;
  life::Record record_;
  std::uint64_t boots_ = 0;
};

TEST_F(DirectoryUpgradeTest, ANewClusterStartsWithOneLeaderPerShard) {
  Bootstrap();
  EXPECT_THAT(Upgrade(), ElementsAre("layout=per-shard 1"));
  EXPECT_EQ(GetRequiredSeal(directory_), 1U);
  Register(0, 12);
  EXPECT_EQ(ListRestricted(), "") << "a founder that has not registered is not old";
}

TEST_F(DirectoryUpgradeTest, OlderReleasesAreRefusedUntilTheLastNodeHasFormat12) {
  Bootstrap();
  RegisterAll(11);
  Commit(directory::SettingEntry{"layout", "per-shard 3"});
  EXPECT_THAT(Upgrade(), IsEmpty());
  EXPECT_EQ(GetRequiredSeal(directory_), 3U);
  for (std::uint64_t node = 0; node < 3; ++node) {
    EXPECT_EQ(ListRestricted(), "bc");
    Register(node, 12);
  }
  EXPECT_EQ(ListRestricted(), "");
}

TEST_F(DirectoryUpgradeTest, AnOldClusterIsConvertedAndAbsentNodesDoNotHoldItsFormat) {
  Bootstrap();
  RegisterAll(5);
  EXPECT_EQ(ListRestricted(), "bc");
  EXPECT_THAT(Upgrade(), ElementsAre("layout=per-shard 2"));
  EXPECT_EQ(directory_.GetFormat(), FormatVersion(12));
  EXPECT_EQ(ListRestricted(), "bc");
  RegisterAll(13);
  EXPECT_THAT(Upgrade(), IsEmpty());
  EXPECT_EQ(directory_.GetFormat(), FormatVersion(13));
}

TEST_F(DirectoryUpgradeTest, TheSealOfAnAbortedAttemptDoesNotCount) {
  Bootstrap();
  RegisterAll(11);
  Commit(directory::SettingEntry{"layout", "aborted 4"});
  EXPECT_THAT(Upgrade(), ElementsAre("layout=per-shard 5"));
  EXPECT_EQ(GetRequiredSeal(directory_), 5U);
}

TEST_F(DirectoryUpgradeTest, ASingleShardNeedsNoNewLayout) {
  Bootstrap(1);
  RegisterAll(11);
  EXPECT_THAT(Upgrade(), IsEmpty());
  EXPECT_EQ(GetRequiredSeal(directory_), 0U);
  EXPECT_EQ(ListRestricted(), "bc");
}

TEST_F(DirectoryUpgradeTest, ANewNodeReadsTheHistoryFromAnyRelease) {
  Bootstrap();
  RegisterAll(11);
  record_.founders.front().id = NodeId(1);
  EXPECT_EQ(ListRestricted(NodeId(4)), "");
}

}  // namespace
}  // namespace tern::replica
