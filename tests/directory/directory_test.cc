// The directory as a whole: entries in, results out, the same on every node.
#include "cluster/directory/directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <random>
#include "tests/directory/disks.h"

namespace tern::directory {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;

Entry Founding(std::size_t nodes) {
  static const std::string names[] = {"tern-0", "tern-1", "tern-2", "tern-3", "tern-4"};
  FoundEntry found;
  found.cluster[0] = 42;
  found.shards = 16;
  found.replicas = 3;
  for (std::size_t i = 0; i < nodes; ++i) {
    found.founders.push_back(
        {names[i], Disk(static_cast<std::uint8_t>(i)), "host:7883", FormatVersion(1)});
  }
  return found;
}

Entry Registering(std::string_view name, std::uint8_t disk, std::uint64_t boot) {
  return RegisterEntry{{name, Disk(disk), "host:7883", {boot, disk}, FormatVersion(1)}};
}

class DirectoryMachine : public testing::Test {
 protected:
  Applied Do(const Entry& entry) {
    Applied applied;
    const Status status = directory.Apply(EncodeEntry(entry), applied);
    EXPECT_TRUE(status.ok()) << status.sentence();
    return applied;
  }

  Directory directory;
};

TEST_F(DirectoryMachine, NothingHappensBeforeTheFounding) {
  EXPECT_FALSE(Do(Registering("tern-0", 0, 1)).changed);
  EXPECT_FALSE(directory.founded());
  EXPECT_TRUE(directory.nodes().all().empty());
}

TEST_F(DirectoryMachine, ASplitHasTwoStepsAndFreezesTwoShardsInBetween) {
  const auto step = [this](std::uint16_t child, bool finishes) {
    const bool changed = Do(SplitStep{ShardNumber(child), finishes}).changed;
    EXPECT_TRUE(directory.Decode(directory.Encode()).ok());
    return changed;
  };
  const auto remove_replica = [this](std::size_t shard) {
    return Do(SectionEntry{{directory.placement().GetSection(shard), NodeId(2), false}}).changed;
  };
  Do(Founding(3));
  EXPECT_FALSE(step(16, true));
  EXPECT_FALSE(step(17, false));
  ASSERT_TRUE(step(16, false));
  EXPECT_FALSE(step(16, false));
  EXPECT_EQ(directory.placement().shards()[16], directory.placement().shards()[0]);
  EXPECT_EQ(directory.placement().CountServingShards(), 16U);
  EXPECT_EQ(directory.placement().GetTargetShards(), 32U);
  EXPECT_FALSE(remove_replica(0));
  EXPECT_FALSE(remove_replica(16));
  EXPECT_TRUE(remove_replica(1));

  ASSERT_TRUE(step(16, true));
  EXPECT_EQ(directory.placement().CountServingShards(), 17U);
  EXPECT_EQ(directory.placement().bootstrap_shards(), 16);
  EXPECT_FALSE(step(17, false)) << "a replica of shard 1 is moving";
  EXPECT_TRUE(remove_replica(16));
}

TEST_F(DirectoryMachine, TheReplicationFactorChangesWhenAllNodesAgreeOnANewOne) {
  const auto configure = [this](std::uint64_t first, std::uint64_t last, std::uint8_t factor) {
    for (std::uint64_t node = first; node <= last; ++node) {
      Do(ProfileEntry{NodeId(node), Incarnation(0), {"", false, factor}});
      EXPECT_TRUE(directory.Decode(directory.Encode()).ok());
    }
    return directory.replicas();
  };
  Do(Founding(3));
  EXPECT_EQ(configure(1, 3, 1), 3U) << "an upgrade alone removes no replica";
  EXPECT_EQ(configure(1, 2, 5), 3U);
  EXPECT_EQ(configure(1, 2, 1), 3U) << "nor does a change that was taken back";
  EXPECT_EQ(configure(1, 3, 5), 5U);
  EXPECT_EQ(configure(1, 2, 3), 5U);
  Do(DrainEntry{NodeId(3), Node::Duty::kLeaving});
  EXPECT_EQ(directory.replicas(), 3U) << "a node that leaves has no say";
}

TEST_F(DirectoryMachine, ACheckpointHasAllOfIt) {
  Do(Founding(3));
  Do(Registering("tern-1", 1, 3));
  Do(UpEntry{NodeId(2), Incarnation(1)});
  EXPECT_FALSE(Do(ProfileEntry{NodeId(2), Incarnation(7), {"stale", false, 3}}).changed);
  EXPECT_TRUE(Do(ProfileEntry{NodeId(2), Incarnation(1), {"eu-1a", true, 5}}).changed);
  Do(SettingEntry{"key", "value"});
  const std::vector<std::uint8_t> bytes = directory.Encode();
  Directory loaded;
  ASSERT_TRUE(loaded.Decode(bytes).ok());
  EXPECT_EQ(loaded.Encode(), bytes);
  ASSERT_TRUE(loaded.Decode(bytes).ok()) << "in the place of another state";
  EXPECT_EQ(loaded.Encode(), bytes);
  EXPECT_EQ(loaded.nodes().all(), directory.nodes().all());
  EXPECT_EQ(loaded.placement().shards(), directory.placement().shards());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    Directory damaged;
    EXPECT_FALSE(damaged.Decode(std::span(bytes).first(size)).ok());
  }
  std::vector<std::uint8_t> newer = bytes;
  newer[0] = 9;
  Directory refused;
  EXPECT_EQ(refused.Decode(newer).kind(), Status::Kind::kNotSupported);
}

// An older program reads what it can understand, and no more.
TEST_F(DirectoryMachine, ACheckpointKnowsWhoHasToLeave) {
  Do(Founding(3));
  EXPECT_EQ(directory.Encode().front(), 1);
  ASSERT_TRUE(Do(SectionEntry{{{1, 4}, NodeId(2), false}}).changed);
  EXPECT_FALSE(Do(SectionEntry{{{1, 4}, NodeId(77), true}}).changed) << "there is no such node";
  const std::vector<std::uint8_t> bytes = directory.Encode();
  EXPECT_EQ(bytes.front(), 2);
  Directory loaded;
  ASSERT_TRUE(loaded.Decode(bytes).ok());
  EXPECT_EQ(loaded.placement().shards(), directory.placement().shards());
}

TEST_F(DirectoryMachine, AFoundingGivesNumbersAndPlaces) {
  EXPECT_TRUE(Do(Founding(3)).changed);
  EXPECT_TRUE(directory.founded());
  EXPECT_EQ(directory.nodes().all().size(), 3U);
  EXPECT_EQ(directory.placement().shards().size(), 16U);
  EXPECT_EQ(directory.nodes().Find(NodeId(2))->name, "tern-1");
}

// ATTACKS 36: there is one founding.
TEST_F(DirectoryMachine, ASecondFoundingChangesNothing) {
  ASSERT_TRUE(Do(Founding(3)).changed);
  EXPECT_FALSE(Do(Founding(5)).changed);
  EXPECT_EQ(directory.nodes().all().size(), 3U);
}

TEST_F(DirectoryMachine, AFounderRegistersUnderItsNumber) {
  Do(Founding(3));
  const Applied applied = Do(Registering("tern-1", 1, 1));
  EXPECT_TRUE(applied.changed);
  EXPECT_EQ(applied.node, NodeId(2));
  EXPECT_EQ(applied.incarnation, Incarnation(1));
  EXPECT_TRUE(Do(UpEntry{NodeId(2), Incarnation(1)}).changed);
  EXPECT_THAT(directory.nodes().Up(), ElementsAre(NodeId(2)));
}

// Rule 1: what ends an incarnation is one entry, and whom it concerns hears of it.
TEST_F(DirectoryMachine, TheEndOfAnIncarnationIsTold) {
  Do(Founding(3));
  Do(Registering("tern-1", 1, 1));
  const Applied down = Do(DownEntry{NodeId(2), Incarnation(1), DownEntry::Why::kLease});
  EXPECT_THAT(down.ended, ElementsAre(Pair(NodeId(2), Incarnation(1))));
  EXPECT_THAT(Do(DownEntry{NodeId(2), Incarnation(1), DownEntry::Why::kLease}).ended, IsEmpty());
  Do(Registering("tern-1", 1, 2));
  const Applied restarted = Do(Registering("tern-1", 1, 3));
  EXPECT_THAT(restarted.ended, ElementsAre(Pair(NodeId(2), Incarnation(2))));
}

TEST_F(DirectoryMachine, ANodeLeavesWhenItIsEmptyAndDown) {
  Do(Founding(3));
  Do(Registering("tern-3", 9, 1));
  EXPECT_EQ(Do(LeaveEntry{NodeId(4)}).refusal, NodeRefusal::kStale) << "still alive";
  Do(DownEntry{NodeId(4), Incarnation(1), DownEntry::Why::kFarewell});
  EXPECT_TRUE(Do(LeaveEntry{NodeId(4)}).changed);
  EXPECT_EQ(Do(LeaveEntry{NodeId(1)}).refusal, NodeRefusal::kStale) << "holds replicas";
  EXPECT_EQ(Do(LeaveEntry{NodeId(99)}).refusal, NodeRefusal::kUnknown);
}

TEST_F(DirectoryMachine, APlaceGetsItsReplicaIdByApplying) {
  Do(Founding(3));
  Do(Registering("tern-3", 9, 1));
  const PlaceChange assign{PlaceChange::Kind::kAssign, ShardNumber(5), NodeId(4), {}};
  const Applied applied = Do(PlaceEntry{assign});
  ASSERT_TRUE(applied.placed);
  EXPECT_EQ(applied.placed->replica, raft::ReplicaId(4));
  EXPECT_FALSE(Do(PlaceEntry{assign}).changed);
  EXPECT_FALSE(
      Do(PlaceEntry{{PlaceChange::Kind::kAssign, ShardNumber(5), NodeId(77), {}}}).changed);
}

TEST_F(DirectoryMachine, SettingsAreSetAndTakenBack) {
  Do(Founding(1));
  EXPECT_TRUE(Do(SettingEntry{"log.level", "debug"}).changed);
  EXPECT_EQ(directory.settings().at("log.level"), "debug");
  EXPECT_TRUE(Do(SettingEntry{"log.level", ""}).changed);
  EXPECT_FALSE(Do(SettingEntry{"log.level", ""}).changed);
  EXPECT_TRUE(directory.settings().empty());
}

TEST_F(DirectoryMachine, ThereIsAnEndToTheNumberOfSettings) {
  Do(Founding(1));
  for (std::size_t i = 0; i < Directory::kSettingsMax; ++i) {
    ASSERT_TRUE(Do(SettingEntry{"key" + std::to_string(i), "x"}).changed);
  }
  EXPECT_FALSE(Do(SettingEntry{"one more", "x"}).changed);
  EXPECT_TRUE(Do(SettingEntry{"key7", "y"}).changed);
}

std::vector<Entry> OneOfEach() {
  return {Founding(3),
          Registering("tern-0", 1, 2),
          UpEntry{NodeId(1), Incarnation(2)},
          DownEntry{NodeId(1), Incarnation(2), DownEntry::Why::kNotLinked},
          DrainEntry{NodeId(1), Node::Duty::kDraining},
          LeaveEntry{NodeId(3)},
          PlaceEntry{{PlaceChange::Kind::kPromote, ShardNumber(7), NodeId(2), raft::ReplicaId(9)}},
          SettingEntry{"key", "value"},
          AdmitEntry{{"tern-3", Disk(3), "host:1", {}, FormatVersion(2)}},
          SectionEntry{{{1, 4}, NodeId(2), true}},
          ProfileEntry{NodeId(2), Incarnation(3), {"eu-1a", true, 5}},
          SplitStep{ShardNumber(16), true}};
}

TEST(DirectoryEntry, EveryKindComesBackAsItWas) {
  const std::vector<Entry> entries = OneOfEach();
  ASSERT_EQ(entries.size(), std::variant_size_v<Entry>);
  for (const Entry& entry : entries) {
    const auto bytes = EncodeEntry(entry);
    Entry again;
    ASSERT_TRUE(DecodeEntry(bytes, again).ok());
    EXPECT_EQ(again.index(), entry.index());
    EXPECT_EQ(EncodeEntry(again), bytes);
  }
}

TEST(DirectoryEntry, CutOrLengthenedItIsDamage) {
  for (const Entry& entry : OneOfEach()) {
    const auto bytes = EncodeEntry(entry);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      Entry again;
      EXPECT_EQ(DecodeEntry(std::span(bytes).first(size), again).kind(), Status::Kind::kCorrupt)
          << "kind " << entry.index() + 1 << " cut to " << size;
    }
    auto longer = bytes;
    longer.push_back(0);
    Entry again;
    EXPECT_EQ(DecodeEntry(longer, again).kind(), Status::Kind::kCorrupt);
  }
}

TEST(DirectoryEntry, ANewerOneIsNamed) {
  auto bytes = EncodeEntry(LeaveEntry{NodeId(1)});
  Entry entry;
  bytes[0] = 14;
  EXPECT_THAT(DecodeEntry(bytes, entry).sentence(), HasSubstr("version 14 and kind 6"));
  bytes[0] = 13;
  bytes[1] = 20;
  EXPECT_EQ(DecodeEntry(bytes, entry).kind(), Status::Kind::kNotSupported);
  for (const std::uint8_t reserved : std::array<std::uint8_t, 2>{8, 9}) {
    bytes[1] = reserved;
    EXPECT_EQ(DecodeEntry(bytes, entry).kind(), Status::Kind::kCorrupt) << "no release wrote it";
  }
}

// A cluster that is being upgraded writes nothing that its older nodes cannot read.
TEST(DirectoryEntry, EachIsWrittenInTheOldestVersionThatHasIt) {
  EXPECT_EQ(VersionOf(DrainEntry{NodeId(1), Node::Duty::kDraining}), 1);
  EXPECT_EQ(VersionOf(DrainEntry{NodeId(1), Node::Duty::kLeaving}), 2);
  EXPECT_EQ(VersionOf(AdmitEntry{}), 2);
  EXPECT_EQ(VersionOf(SectionEntry{}), 5);
  EXPECT_EQ(VersionOf(ProfileEntry{}), 10);
  EXPECT_EQ(VersionOf(SplitStep{}), 13);
  EXPECT_EQ(VersionOf(LeaveEntry{}), 1);
}

TEST(DirectoryEntry, ValuesThatAreNotNamedAreDamage) {
  auto down = EncodeEntry(DownEntry{NodeId(1), Incarnation(1), DownEntry::Why::kLease});
  down.back() = 4;
  Entry entry;
  EXPECT_EQ(DecodeEntry(down, entry).kind(), Status::Kind::kCorrupt);
  auto drain = EncodeEntry(DrainEntry{NodeId(1), Node::Duty::kDraining});
  drain.back() = 2;
  EXPECT_EQ(DecodeEntry(drain, entry).kind(), Status::Kind::kCorrupt);
  EXPECT_EQ(DecodeEntry(EncodeEntry(SettingEntry{"", "x"}), entry).kind(), Status::Kind::kCorrupt);
  for (const Profile& profile :
       {Profile{"", false, 0}, Profile{"", false, 8}, Profile{std::string(65, 'z'), false, 3}}) {
    const auto bytes = EncodeEntry(ProfileEntry{NodeId(1), Incarnation(1), profile});
    EXPECT_EQ(DecodeEntry(bytes, entry).kind(), Status::Kind::kCorrupt);
  }
  EXPECT_EQ(DecodeEntry(EncodeEntry(FoundEntry{}), entry).kind(), Status::Kind::kCorrupt);
}

// Damaged bytes are refused or mean something; they never do harm.
TEST(DirectoryEntry, ChangedBytesDoNoHarm) {
  std::mt19937_64 random(20261125);
  const std::vector<Entry> entries = OneOfEach();
  for (int i = 0; i < 20'000; ++i) {
    auto bytes = EncodeEntry(entries[random() % entries.size()]);
    bytes[random() % bytes.size()] = static_cast<std::uint8_t>(random());
    Directory directory;
    Applied applied;
    (void)directory.Apply(EncodeEntry(Founding(3)), applied);
    (void)directory.Apply(bytes, applied);
    EXPECT_TRUE(directory.founded());
  }
}

}  // namespace
}  // namespace tern::directory
