// A node that comes to a cluster which is there already is admitted, waits, or is told why not.
#include "cluster/life/admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/life/succession.h"

namespace tern::life {
namespace {

using directory::FormatVersion;
using directory::Incarnation;
using directory::NodeId;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

directory::DiskId Disk(std::uint8_t number) {
  directory::DiskId disk{};
  disk[0] = number;
  return disk;
}

class Admitting : public testing::Test {
 protected:
  Admitting() {
    Found();
    for (std::uint8_t i = 1; i <= 3; ++i) Begin(names[i - 1], i);
  }
  void Found() {
    directory = {};
    directory::FoundEntry found;
    found.cluster[0] = 42;
    found.shards = 16;
    found.replicas = 3;
    for (std::uint8_t i = 1; i <= 3; ++i) {
      found.founders.push_back({names[i - 1], Disk(i), "h:1", FormatVersion(1)});
    }
    Commit(found);
  }
  void Commit(const directory::Entry& entry) {
    directory::Applied applied;
    ASSERT_TRUE(directory.Apply(directory::EncodeEntry(entry), applied).ok());
  }
  void Begin(std::string_view name, std::uint8_t disk) {
    Commit(directory::RegisterEntry{{name, Disk(disk), "h:1", {++boot, 1}, kUnderstood}});
  }
  static Newcomer Coming(const std::string& name, std::uint8_t disk) {
    return {{name, Disk(disk), name + ":9", {}}, 16, kUnderstood, {}};
  }

  static constexpr std::uint16_t kSectionsHere = 3;
  const std::string names[3] = {"a", "b", "c"};
  directory::Directory directory;
  std::uint64_t boot = 0;
};

TEST_F(Admitting, ANewcomerWaitsForItsNumberAndIsToldOfAll) {
  const Newcomer newcomer = Coming("d", 4);
  EXPECT_EQ(Receive(directory, kSectionsHere, newcomer), Admission());
  Commit(directory::AdmitEntry{{"d", Disk(4), "d:9", {}, kUnderstood}});
  const Admission admission = Receive(directory, kSectionsHere, newcomer);
  ASSERT_TRUE(admission.record);
  EXPECT_THAT(admission.record->founders, SizeIs(4));
  EXPECT_EQ(admission.record->IdAt(*admission.record->PlaceOf("d")), NodeId(4));
  EXPECT_FALSE(admission.record->OfFounders());
  EXPECT_EQ(admission.record->sections, kSectionsHere);
  EXPECT_EQ(DecodeAdmission(EncodeAdmission(admission)), admission);
}

TEST_F(Admitting, AClusterThatSpreadsRetainedMessagesSaysSoAndRefusesOlderNodes) {
  Found();  // No founder has registered its version yet.
  Newcomer newcomer = Coming("a", 1);
  const Admission admission = Receive(directory, kSectionsHere, newcomer, true);
  ASSERT_TRUE(admission.record);
  EXPECT_EQ(admission.record->retained_stride(), 1);
  EXPECT_EQ(DecodeAdmission(EncodeAdmission(admission)), admission);
  newcomer.version = FormatVersion(9);
  EXPECT_THAT(Receive(directory, kSectionsHere, newcomer, true).refusal,
              HasSubstr("up to 9, but the cluster writes 12"));
  newcomer.version = kUnderstood;
  EXPECT_EQ(Receive(directory, kSectionsHere, newcomer).record->retained_stride(), kSectionsHere);
}

TEST_F(Admitting, ANameBelongsToANodeUntilItIsDown) {
  EXPECT_THAT(Receive(directory, kSectionsHere, Coming("b", 9)).refusal,
              HasSubstr("node b (h:1) has the same name"));
  Commit(directory::DownEntry{NodeId(2), Incarnation(1), directory::DownEntry::Why::kLease});
  EXPECT_THAT(Receive(directory, kSectionsHere, Coming("b", 9)).refusal, IsEmpty());
  Commit(directory::AdmitEntry{{"b", Disk(9), "b:9", {}, kUnderstood}});
  EXPECT_TRUE(Receive(directory, kSectionsHere, Coming("b", 9)).record);
  const Admission old = Receive(directory, kSectionsHere, Coming("b", 2));
  EXPECT_EQ(old.loss, Loss::kReplaced);
  EXPECT_THAT(old.refusal, HasSubstr("empty it"));
}

TEST_F(Admitting, ADiskWhoseNodeHasLeftIsToldSo) {
  const Newcomer newcomer = Coming("d", 4);
  Commit(directory::AdmitEntry{{"d", Disk(4), "d:9", {}, kUnderstood}});
  Commit(directory::DrainEntry{NodeId(4), directory::Node::Duty::kLeaving});
  EXPECT_EQ(Receive(directory, kSectionsHere, newcomer).loss, Loss::kNone)
      << "it may still be needed";
  Commit(directory::LeaveEntry{NodeId(4)});
  const Admission admission = Receive(directory, kSectionsHere, newcomer);
  EXPECT_EQ(admission.loss, Loss::kLeft);
  EXPECT_EQ(DecodeAdmission(EncodeAdmission(admission)), admission);
}

TEST_F(Admitting, WhatDoesNotFitIsNamed) {
  Newcomer newcomer = Coming("d", 4);
  newcomer.shards = 8;
  EXPECT_THAT(Receive(directory, kSectionsHere, newcomer).refusal,
              HasSubstr("8, but the cluster has 16"));
  newcomer = Coming("b", 4);
  newcomer.cluster[0] = 7;
  EXPECT_THAT(Receive(directory, kSectionsHere, newcomer).refusal,
              HasSubstr("belongs to another cluster"));
  newcomer = Coming("d", 4);
  newcomer.version = FormatVersion(1);
  EXPECT_THAT(Receive(directory, kSectionsHere, newcomer).refusal,
              HasSubstr("formats up to 1, but the cluster writes 13; upgrade the node"));
  EXPECT_EQ(FindWrittenFormat(Receive(directory, 1, newcomer).refusal), kUnderstood);
  EXPECT_EQ(FindWrittenFormat("the cluster has no quorum"), std::nullopt);
}

TEST_F(Admitting, OnlyMembersOfAReplacedClusterAreFenced) {
  const auto is_fenced = [&](const directory::ClusterId& own, const directory::ClusterId& old) {
    Newcomer asker = Coming("b", 4);
    asker.cluster = old;
    const std::optional<Admission> answer = FenceOldMember(own, asker);
    return answer && answer->loss == Loss::kReplaced;
  };
  const directory::ClusterId random{1, 2, 3};
  for (const int byte : {1, 127, 254, 255}) {  // The generation wraps around.
    directory::ClusterId first;
    first.fill(static_cast<std::uint8_t>(byte));
    const directory::ClusterId second = DeriveSuccessorId(first, random);
    const directory::ClusterId third = DeriveSuccessorId(second, random);
    EXPECT_TRUE(is_fenced(second, first));
    EXPECT_TRUE(is_fenced(third, first));
    EXPECT_FALSE(is_fenced(first, second));
    EXPECT_FALSE(is_fenced(second, second));
    EXPECT_FALSE(is_fenced(second, DeriveSuccessorId(first, {9}))) << "forced on another node";
    EXPECT_FALSE(is_fenced(second, {})) << "a new node";
    first.back() ^= 1U;
    EXPECT_FALSE(is_fenced(second, first)) << "an unrelated cluster";
  }
}

TEST_F(Admitting, WithoutQuorumTheDeskTellsNewNodesSo) {
  FrontDesk desk;
  Newcomer newcomer = Coming("b", 4);
  desk.Tell(newcomer, {"the name is in use", Loss::kNone, std::nullopt});
  const auto ask = [&] { return DecodeAdmission(desk.Answer(EncodeNewcomer(newcomer)))->refusal; };
  desk.SetQuorumProblem("quorum is lost");
  EXPECT_THAT(ask(), HasSubstr("cannot join: quorum is lost"));
  newcomer.cluster[0] = 7;  // A member that returns is what restores the quorum.
  EXPECT_EQ(ask(), "the name is in use");
  newcomer.cluster = {};
  desk.SetQuorumProblem({});
  EXPECT_EQ(ask(), "the name is in use");
}

TEST_F(Admitting, TheDeskAnswersWhatTheMemberHasSaidLast) {
  FrontDesk desk;
  const Newcomer newcomer = Coming("d", 4);
  const std::vector<std::uint8_t> question = EncodeNewcomer(newcomer);
  EXPECT_THAT(desk.Answer({}), IsEmpty());
  EXPECT_EQ(DecodeAdmission(desk.Answer(question)), Admission());
  ASSERT_THAT(desk.TakeAsked(), testing::ElementsAre(newcomer));
  EXPECT_THAT(desk.TakeAsked(), IsEmpty());
  const Admission refused{"no", Loss::kNone, std::nullopt};
  desk.Tell(newcomer, refused);
  EXPECT_EQ(DecodeAdmission(desk.Answer(question)), refused);
}

}  // namespace
}  // namespace tern::life
