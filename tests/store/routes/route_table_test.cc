// The routes of a shard through leader changes, and the bytes that carry them.
#include "broker/store/routes/route_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "broker/session/store.h"

namespace tern::replica {
namespace {

constexpr routing::Destination kLedHere = session::DestinationOf(0, session::SectionName::kSelf);
constexpr routing::Destination kLedElsewhere =
    session::DestinationOf(0, session::SectionName::kElsewhere);

class RouteTableTest : public testing::Test {
 protected:
  static constexpr RouteOwner kShard = RouteOwner::Shard(0);
  static constexpr NodeNumber kFirst{1};
  static constexpr NodeNumber kSecond{2};
  static constexpr int kFilters = 50;

  // The first leader has advertised "0" to "49".
  RouteTableTest() {
    Begin(kFirst, 5);
    for (int i = 0; i < kFilters; ++i) Add(kFirst, std::to_string(i));
    End(kFirst);
  }
  void Begin(NodeNumber node, std::uint64_t term) {
    EXPECT_TRUE(table_.ReceiveBegin(node, kShard, term));
  }
  void Add(NodeNumber node, std::string_view filter) {
    table_.ReceiveRoute(node, kShard, {{}, filter, 0, 1});
  }
  void Withdraw(NodeNumber node, std::string_view filter) {
    table_.ReceiveRoute(node, kShard, {{}, filter, 0, 0});
  }
  void End(NodeNumber node) {
    table_.ReceiveEnd(node, 0);
    Settle();
  }
  void Settle() {
    while (table_.busy()) table_.Sweep();
  }
  // Members of a group at the remote leader; for a filter 1 or 0.
  std::uint32_t Count(std::string_view filter, std::string_view share = {}) {
    std::uint32_t count = 0;
    index_.Look(share, filter, [&count](const routing::EnumeratedFilter& found) {
      if (std::ranges::count(found.destinations, kLedElsewhere) != 0) count = 1;
      for (const routing::SharedDestination& members : found.group) {
        if (members.destination == kLedElsewhere) count = members.total;
      }
    });
    return count;
  }

  routing::EpochDomain epochs_;
  routing::Index index_{epochs_};
  RouteTable table_{index_, {1}, /*slice_items=*/5};
};

TEST_F(RouteTableTest, KeepsTheOldRoutesUntilTheNewOnesAreComplete_G3) {
  Begin(kSecond, 6);
  Add(kSecond, "1");
  Settle();
  EXPECT_FALSE(table_.has_catch_all());
  EXPECT_EQ(Count("2"), 1U);
  End(kSecond);
  EXPECT_EQ(Count("1"), 1U);
  EXPECT_EQ(Count("2"), 0U);
}

TEST_F(RouteTableTest, TakesOnlyAdditionsFromADeposedLeader_G3) {
  table_.MarkSelfUp();
  Begin(kSecond, 6);
  Add(kFirst, "late");
  Withdraw(kFirst, "1");
  EXPECT_EQ(Count("late"), 1U);
  EXPECT_EQ(Count("1"), 1U);
  Add(kSecond, "unsubscribed");
  Withdraw(kSecond, "unsubscribed");
  Add(kFirst, "unsubscribed");
  table_.ReceiveRoute(kSecond, kShard, {"g", "t", 1, 2});
  table_.ReceiveRoute(kFirst, kShard, {"g", "t", 7, 7});
  table_.ReceiveEnd(kFirst, 0);
  End(kSecond);
  Add(kFirst, "too late");
  EXPECT_EQ(Count("late") + Count("unsubscribed") + Count("too late"), 0U);
  EXPECT_EQ(Count("t", "g"), 2U);
}

TEST_F(RouteTableTest, TheNextLeaderStopsTheSweep_G3) {
  for (int i = 0; i < kFilters; ++i) Add(kFirst, "stale" + std::to_string(i));
  Begin(kSecond, 6);
  for (int i = 0; i < kFilters; ++i) Add(kSecond, std::to_string(i));
  table_.ReceiveEnd(kSecond, 0);
  table_.Sweep();
  ASSERT_TRUE(table_.busy());
  Begin(kFirst, 7);
  Settle();
  for (int i = 0; i < kFilters; ++i) EXPECT_EQ(Count(std::to_string(i)), 1U) << i;
}

TEST_F(RouteTableTest, ALeaderThatStepsDownKeepsItsSubscriptionsAsRoutes_G3) {
  index_.Apply(routing::Change::Add("own", kLedHere));
  index_.Apply(routing::Change::Shared("g", "t", kLedHere, 1, 3));
  ASSERT_TRUE(table_.BecomeLeader(0, 6, 0));
  table_.KeepOwnRoute(0, {{}, "unsubscribed"});
  table_.StepDown(0);
  table_.KeepOwnRoute(0, {{}, "own"});
  table_.KeepOwnRoute(0, {"g", "t"});
  Settle();
  EXPECT_FALSE(table_.has_catch_all());
  EXPECT_EQ(Count("unsubscribed"), 0U);
  EXPECT_EQ(Count("own"), 1U);
  EXPECT_EQ(Count("t", "g"), 3U);
  Begin(kSecond, 7);
  End(kSecond);
  EXPECT_EQ(Count("own") + Count("t", "g"), 0U);
}

TEST_F(RouteTableTest, DistrustsRoutesThatASubackMayHaveSkipped_G3) {
  table_.RemovePeer(NodeNumber(3));  // while this node is joining
  EXPECT_FALSE(table_.has_catch_all());
  Begin(kSecond, 6);
  EXPECT_TRUE(table_.has_catch_all());
  End(kSecond);
  table_.MarkSelfUp();
  table_.RemovePeer(kSecond);
  Begin(kFirst, 7);
  EXPECT_FALSE(table_.has_catch_all());
  table_.BeginIncarnation(1);
  EXPECT_TRUE(table_.has_catch_all());
}

// A shard's thread may be behind the first one, or ahead of it.
TEST_F(RouteTableTest, AMatchIsRepeatedIfATemplateReplacesAFilterMeanwhile_G3) {
  Begin(kSecond, 6);
  table_.ReceiveRoute(kSecond, kShard, {{}, "+", 0, 1, {}, 1});
  routing::Stamp before = index_.Now();
  table_.ReceiveEnd(kSecond, 0);
  EXPECT_NE(index_.Now(), before);
  EXPECT_EQ(Count("0"), 1U) << "the sweep comes afterwards";

  ASSERT_TRUE(table_.BecomeLeader(0, 7, 0));
  table_.StepDown(0);
  before = index_.Now();
  table_.KeepOwnRoute(0, {{}, "+", 1});
  EXPECT_NE(index_.Now(), before);
}

TEST_F(RouteTableTest, RefusesALeaderOfAnotherIncarnation_G3) {
  table_.BeginIncarnation(2);
  EXPECT_FALSE(table_.BecomeLeader(0, 9, 1));
  EXPECT_FALSE(table_.BecomeLeader(0, 9, 3));
  EXPECT_TRUE(table_.has_catch_all());
  EXPECT_TRUE(table_.BecomeLeader(0, 6, 2));
  EXPECT_FALSE(table_.has_catch_all());
}

TEST(PeerRecords, RoutesHaveTheBytesOfFormat9) {
  FieldWriter out;
  EncodeRoutesBegin(out, RouteOwner::Shard(7), 9);
  EncodeRoute(out, RouteOwner::Node(), {"g", "t", 1, 2});
  EncodeRoutesEnd(out, RouteOwner::Shard(252));
  EXPECT_THAT(out.Take(), testing::ElementsAreArray<std::uint8_t>({1, 9, 9, 0, 0,   0, 0, 0,   0, 0,
                                                                   2, 1, 1, 0, 'g', 1, 0, 't', 1, 0,
                                                                   0, 0, 2, 0, 0,   0, 3, 254}));
  EncodeRoutesEnd(out, RouteOwner::Shard(253));
  EXPECT_THAT(out.Take(), testing::ElementsAre(3, 255, 253, 0));
}

TEST(PeerRecords, TemplatesHaveTheBytesOfFormat13) {
  FieldWriter out;
  EncodeRoute(out, RouteOwner::Shard(7), {{}, "c/+", 0, 1, {}, 2});
  EXPECT_THAT(out.Take(), testing::ElementsAreArray<std::uint8_t>(
                              {7, 9, 0, 0, 3, 0, 'c', '/', '+', 0, 0, 0, 0, 1, 0, 0, 0, 2}));
}

}  // namespace
}  // namespace tern::replica
