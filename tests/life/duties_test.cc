// Who may be sent away, and who is needed.
#include "cluster/life/duties.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::life {
namespace {

using directory::FormatVersion;
using directory::Incarnation;
using directory::NodeId;
using testing::HasSubstr;
using testing::IsEmpty;
using Duty = directory::Node::Duty;

// Three founders that are up; the fourth comes when it is wanted.
class Duties : public testing::Test {
 protected:
  Duties() {
    directory::FoundEntry found;
    found.shards = 4;
    found.replicas = 3;
    for (std::uint8_t i = 0; i < 3; ++i) {
      found.founders.push_back({names[i], {i}, "h:1", FormatVersion(1)});
    }
    Commit(found);
    for (std::uint8_t i = 0; i < 3; ++i) Begin(i);
  }
  void Commit(const directory::Entry& entry) {
    directory::Applied applied;
    ASSERT_TRUE(directory.Apply(directory::EncodeEntry(entry), applied).ok());
  }
  void Begin(std::uint8_t number) {
    Commit(directory::RegisterEntry{{names[number], {number}, "h:1", {1, 1}, FormatVersion(2)}});
    Commit(directory::UpEntry{NodeId(number + 1ULL), Incarnation(1)});
  }
  void End(std::uint64_t node) {
    Commit(directory::DownEntry{NodeId(node), Incarnation(1), directory::DownEntry::Why::kLease});
  }
  [[nodiscard]] std::string WhyNotLeave(std::uint64_t node) const {
    return WhyNot(directory, NodeId(node), Duty::kLeaving);
  }

  static constexpr FormatVersion kVersion = directory::kOldestWrittenFormat;
  const std::string names[4] = {"a", "b", "c", "d"};
  directory::Directory directory;
};

TEST_F(Duties, TheLastServerCannotLeaveTheClusterToArbiters) {
  for (const std::uint64_t node : {2U, 3U}) {
    Commit(directory::ProfileEntry{NodeId(node), Incarnation(1), {"", true, 3}});
  }
  EXPECT_THAT(WhyNotLeave(1), HasSubstr("is the last server"));
  EXPECT_THAT(WhyNotLeave(2), IsEmpty());
}

TEST_F(Duties, OneOfThreeMayLeaveAlsoIfItIsDead) {
  EXPECT_THAT(WhyNotLeave(1), IsEmpty());
  End(1);
  EXPECT_THAT(WhyNotLeave(1), IsEmpty());
}

TEST_F(Duties, WhoIsNeededForAMajorityStays) {
  End(1);
  EXPECT_THAT(WhyNotLeave(2), HasSubstr("node b is needed"));
  EXPECT_THAT(WhyNotLeave(2), HasSubstr("a is down"));
  Begin(3);
  EXPECT_THAT(WhyNotLeave(2), IsEmpty()) << "d takes its place";
}

TEST_F(Duties, TheLastOneStaysAndNobodyTurnsBack) {
  Commit(directory::DrainEntry{NodeId(1), Duty::kLeaving});
  EXPECT_THAT(WhyNot(directory, NodeId(1), Duty::kFull), HasSubstr("cannot be undone"));
  Commit(directory::DrainEntry{NodeId(2), Duty::kLeaving});
  EXPECT_THAT(WhyNotLeave(3), HasSubstr("node c is the last node"));
  EXPECT_THAT(WhyNotLeave(9), HasSubstr("unknown node"));
}

// Each section has keepers of its own, and each needs a majority of them.
TEST_F(Duties, WhoIsNeededInOneSectionStays) {
  for (std::uint8_t number = 0; number < 3; ++number) {
    Commit(directory::RegisterEntry{{names[number], {number}, "h:1", {2, 1}, kVersion}});
    Commit(directory::UpEntry{NodeId(number + 1ULL), Incarnation(2)});
  }
  EXPECT_THAT(WhyNot(directory, NodeId(2), Duty::kLeaving), IsEmpty());
  // The second section is kept by b and c alone.
  Commit(directory::SectionEntry{{{1, 2}, NodeId(1), false}});
  Commit(directory::DownEntry{NodeId(3), Incarnation(2), directory::DownEntry::Why::kLease});
  Commit(directory::DownEntry{NodeId(1), Incarnation(2), directory::DownEntry::Why::kLease});
  EXPECT_THAT(WhyNot(directory, NodeId(2), Duty::kLeaving), HasSubstr("node b is needed"));
}

TEST_F(Duties, ALeaverGoesWhenNobodyLacksIt) {
  Begin(3);
  EXPECT_FALSE(MayGo(directory, NodeId(4), false)) << "nobody has asked it to";
  Commit(directory::DrainEntry{NodeId(4), Duty::kLeaving});
  EXPECT_FALSE(MayGo(directory, NodeId(4), true));
  EXPECT_TRUE(MayGo(directory, NodeId(4), false));
  Commit(directory::DrainEntry{NodeId(1), Duty::kLeaving});
  EXPECT_FALSE(MayGo(directory, NodeId(1), false)) << "it has shards";
}

}  // namespace
}  // namespace tern::life
