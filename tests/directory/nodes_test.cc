// Who is a node, and which life of it (rules 1 and "Membership and disks" of the design).
#include "cluster/directory/nodes.h"

#include <gtest/gtest.h>
#include "tests/directory/disks.h"

namespace tern::directory {
namespace {

using Life = Node::Life;

constexpr FormatVersion kVersion{1};

class DirectoryNodes : public testing::Test {
 protected:
  Nodes::Registered Register(std::string_view name, std::uint8_t disk, std::uint64_t boot = 1,
                             std::uint64_t nonce = 7) {
    return nodes.Register({name, Disk(disk), "host:7883", {boot, nonce}, kVersion}, kVersion);
  }
  NodeId Up(std::string_view name, std::uint8_t disk) {
    const auto registered = Register(name, disk);
    EXPECT_EQ(nodes.SetUp(registered.node, registered.incarnation), NodeRefusal::kNone);
    return registered.node;
  }

  Nodes nodes;
};

TEST_F(DirectoryNodes, ANewDiskIsANewNodeThatJoins) {
  const auto first = Register("tern-0", 1);
  const auto second = Register("tern-1", 2);
  EXPECT_EQ(first.node, NodeId(1));
  EXPECT_EQ(second.node, NodeId(2));
  EXPECT_EQ(first.incarnation, Incarnation(1));
  EXPECT_EQ(nodes.Find(first.node)->life, Life::kJoining);
  EXPECT_TRUE(nodes.Up().empty());
}

TEST_F(DirectoryNodes, TheSameProcessAgainGetsTheSameAnswer) {
  const auto first = Register("tern-0", 1);
  ASSERT_EQ(nodes.SetUp(first.node, first.incarnation), NodeRefusal::kNone);
  const auto again = Register("tern-0", 1);
  EXPECT_EQ(again.incarnation, first.incarnation);
  EXPECT_FALSE(again.ended);
  EXPECT_EQ(nodes.Find(first.node)->life, Life::kUp);
}

// ATTACKS 12: a newer incarnation of the same data directory ends the older one.
TEST_F(DirectoryNodes, ANewerProcessOfTheSameDiskEndsTheOlderIncarnation) {
  const NodeId node = Up("tern-0", 1);
  const auto restarted = Register("tern-0", 1, 2);
  EXPECT_EQ(restarted.node, node);
  EXPECT_EQ(restarted.incarnation, Incarnation(2));
  EXPECT_EQ(restarted.ended, Incarnation(1));
  EXPECT_FALSE(nodes.IsAlive(node, Incarnation(1)));
  EXPECT_EQ(nodes.SetUp(node, Incarnation(1)), NodeRefusal::kStale);
}

// ATTACKS 1: one that was declared dead goes on as a new incarnation only.
TEST_F(DirectoryNodes, AProcessThatWasDeclaredDownComesBackAsANewIncarnation) {
  const NodeId node = Up("tern-0", 1);
  ASSERT_EQ(nodes.SetDown(node, Incarnation(1)), NodeRefusal::kNone);
  EXPECT_EQ(nodes.SetUp(node, Incarnation(1)), NodeRefusal::kStale);
  const auto again = Register("tern-0", 1);
  EXPECT_EQ(again.incarnation, Incarnation(2));
  EXPECT_FALSE(again.ended) << "the first has ended before";
  EXPECT_EQ(nodes.Find(node)->life, Life::kJoining);
}

// ATTACKS 35: a disk that was copied or put back.
TEST_F(DirectoryNodes, ADiskThatWentBackInTimeIsRefused) {
  Up("tern-0", 1);
  ASSERT_EQ(Register("tern-0", 1, 5).refusal, NodeRefusal::kNone);
  EXPECT_EQ(Register("tern-0", 1, 4).refusal, NodeRefusal::kOldBoot);
  EXPECT_EQ(Register("tern-0", 1, 5, 8).refusal, NodeRefusal::kOldBoot) << "a copy of that disk";
}

// ATTACKS 37: two hosts with one name must not evict each other in turn.
TEST_F(DirectoryNodes, ANameIsTakenOverOnlyWhenItsNodeIsDown) {
  const NodeId old = Up("tern-0", 1);
  EXPECT_EQ(Register("tern-0", 2).refusal, NodeRefusal::kNameInUse);
  ASSERT_EQ(nodes.SetDown(old, Incarnation(1)), NodeRefusal::kNone);
  const auto replacement = Register("tern-0", 2);
  EXPECT_EQ(replacement.refusal, NodeRefusal::kNone);
  EXPECT_EQ(replacement.replaced, old);
  EXPECT_NE(replacement.node, old) << "an id is never used again";
  EXPECT_EQ(nodes.Find(old)->life, Life::kReplaced);
  EXPECT_EQ(Register("tern-0", 1, 2).refusal, NodeRefusal::kNameInUse);
  ASSERT_EQ(nodes.SetDown(replacement.node, replacement.incarnation), NodeRefusal::kNone);
  EXPECT_EQ(Register("tern-0", 1, 2).refusal, NodeRefusal::kGone);
}

TEST_F(DirectoryNodes, ANodeMayChangeItsNameAndAddress) {
  const NodeId node = Up("tern-0", 1);
  const auto renamed = nodes.Register({"tern-9", Disk(1), "new:1", {2, 1}, kVersion}, kVersion);
  EXPECT_EQ(renamed.node, node);
  EXPECT_EQ(nodes.Find(node)->name, "tern-9");
  EXPECT_EQ(nodes.Find(node)->address, "new:1");
  EXPECT_EQ(nodes.FindName("tern-0"), nullptr);
}

TEST_F(DirectoryNodes, WhoHasLeftStaysAway) {
  Up("tern-0", 1);
  const NodeId leaving = Up("tern-1", 2);
  ASSERT_EQ(nodes.SetLeft(leaving), NodeRefusal::kNone);
  EXPECT_EQ(Register("tern-1", 2, 2).refusal, NodeRefusal::kGone);
  EXPECT_EQ(Register("tern-1", 3).refusal, NodeRefusal::kNone) << "the name is free";
  EXPECT_EQ(nodes.SetLeft(leaving), NodeRefusal::kGone);
}

TEST_F(DirectoryNodes, TheLastNodeCannotLeave) {
  EXPECT_EQ(nodes.SetLeft(Up("tern-0", 1)), NodeRefusal::kLastVoters);
}

TEST_F(DirectoryNodes, ThereIsAnEndToTheNumberOfNodes) {
  for (std::uint8_t i = 1; i <= kNodesMax; ++i) Up("tern-" + std::to_string(i), i);
  EXPECT_EQ(Register("one-more", 200).refusal, NodeRefusal::kTooMany);
  ASSERT_EQ(nodes.SetDown(NodeId(3), Incarnation(1)), NodeRefusal::kNone);
  EXPECT_EQ(Register("tern-3", 201).refusal, NodeRefusal::kNone) << "a replacement is no more";
}

TEST_F(DirectoryNodes, AVersionThatDoesNotUnderstandTheClusterIsRefused) {
  const auto refused =
      nodes.Register({"tern-0", Disk(1), "host:1", {1, 1}, FormatVersion(1)}, FormatVersion(2));
  EXPECT_EQ(refused.refusal, NodeRefusal::kTooOld);
  EXPECT_TRUE(nodes.all().empty());
}

TEST_F(DirectoryNodes, TheOldestMemberDecidesWhatIsWritten) {
  Up("tern-0", 1);
  nodes.Register({"tern-1", Disk(2), "host:1", {1, 1}, FormatVersion(3)}, kVersion);
  EXPECT_EQ(nodes.CommonVersion(), kVersion);
  ASSERT_EQ(nodes.SetLeft(NodeId(1)), NodeRefusal::kNone);
  EXPECT_EQ(nodes.CommonVersion(), FormatVersion(3));
}

TEST_F(DirectoryNodes, AFounderThatHasNotComeYetHoldsNobodyUp) {
  Node founder;
  founder.id = NodeId(9);
  founder.name = "late";
  founder.version = FormatVersion(1);
  nodes.Restore(founder);
  EXPECT_EQ(nodes.CommonVersion(), FormatVersion(1));
  nodes.Register({"tern-1", Disk(2), "host:1", {1, 1}, FormatVersion(3)}, kVersion);
  EXPECT_EQ(nodes.CommonVersion(), FormatVersion(3));
}

TEST_F(DirectoryNodes, NobodyIsDrainedOrDeclaredDownWhoIsNotThere) {
  EXPECT_EQ(nodes.SetDuty(NodeId(1), Node::Duty::kDraining), NodeRefusal::kUnknown);
  EXPECT_EQ(nodes.SetDown(NodeId(1), Incarnation(1)), NodeRefusal::kUnknown);
  const NodeId node = Up("tern-0", 1);
  EXPECT_EQ(nodes.SetDuty(node, Node::Duty::kDraining), NodeRefusal::kNone);
  EXPECT_EQ(nodes.Find(node)->duty, Node::Duty::kDraining);
}

TEST_F(DirectoryNodes, WhoIsAdmittedIsDownUntilItRegisters) {
  Up("tern-0", 1);
  const Registration newcomer{"tern-1", Disk(2), "host:1", {}, kVersion};
  const auto admitted = nodes.Admit(newcomer, kVersion);
  EXPECT_EQ(admitted.node, NodeId(2));
  EXPECT_EQ(nodes.Find(NodeId(2))->life, Life::kDown);
  EXPECT_EQ(nodes.Admit(newcomer, kVersion).node, NodeId(2)) << "asked twice";
  EXPECT_EQ(nodes.all().size(), 2U);
  EXPECT_EQ(Register("tern-1", 2).node, NodeId(2));
}

TEST_F(DirectoryNodes, NodesThatAreThereTogetherHavePlacesOfTheirOwn) {
  for (std::uint8_t i = 1; i <= 3; ++i) Up("tern-" + std::to_string(i), i);
  // One disk after the other is lost.
  for (std::uint8_t lost = 0; lost < 100; ++lost) {
    const Node before = *nodes.FindName("tern-2");
    ASSERT_EQ(nodes.SetDown(before.id, before.incarnation), NodeRefusal::kNone);
    const NodeId next = Up("tern-2", static_cast<std::uint8_t>(100 + lost));
    EXPECT_GT(next, before.id);
    EXPECT_NE(PlaceOf(next), PlaceOf(NodeId(1)));
    EXPECT_NE(PlaceOf(next), PlaceOf(NodeId(3)));
  }
}

TEST_F(DirectoryNodes, NotAllCanLeaveAndNobodyTurnsBack) {
  const NodeId one = Up("tern-0", 1);
  const NodeId other = Up("tern-1", 2);
  EXPECT_EQ(nodes.SetDuty(one, Node::Duty::kLeaving), NodeRefusal::kNone);
  EXPECT_EQ(nodes.SetDuty(other, Node::Duty::kLeaving), NodeRefusal::kLastVoters);
  EXPECT_EQ(nodes.SetDuty(one, Node::Duty::kFull), NodeRefusal::kStale);
}

}  // namespace
}  // namespace tern::directory
