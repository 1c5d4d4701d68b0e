// Sections that have keepers of their own: how they spread over the nodes, and who leads them.
#include "cluster/directory/sections.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>

#include "cluster/directory/leaders.h"

namespace tern::directory {
namespace {

using Kind = PlaceChange::Kind;

// The directory's leader and the leaders of the shards, who do what they are told: learners catch
// up where their nodes are up, and who has to leave leaves.
class DirectorySections : public testing::Test {
 protected:
  void Found(std::size_t nodes, std::uint16_t shards = 5) {
    std::vector<NodeId> founders;
    candidates.clear();
    for (std::uint64_t id = 1; id <= nodes; ++id) {
      founders.emplace_back(id);
      candidates.push_back({NodeId(id), true, false});
    }
    placement = {};
    placement.Found(shards, founders);
    sections = shards;
    copies = 0;
  }
  void Join(std::uint64_t id) { candidates.push_back({NodeId(id), true, false}); }
  Candidate& At(std::uint64_t id) {
    return *std::ranges::find(candidates, NodeId(id), &Candidate::node);
  }
  void SetDown(std::uint64_t id, bool overdue = true) {
    At(id).up = false;
    At(id).overdue = overdue;
  }
  void RestartAll() {
    for (Candidate& candidate : candidates) {
      candidate.up = true;
      candidate.overdue = candidate.restarting = false;
    }
  }
  // Of each shard.
  [[nodiscard]] std::vector<std::size_t> CountVotersUp() const {
    std::vector<std::size_t> counts;
    for (const ShardPlace& place : placement.shards()) {
      counts.push_back(static_cast<std::size_t>(std::ranges::count_if(
          place.seats, [this](const Seat& s) { return s.voter && !s.leaving && IsUp(s.node); })));
    }
    return counts;
  }
  [[nodiscard]] std::size_t GetLeastVotersUp() const { return std::ranges::min(CountVotersUp()); }
  void Lose(std::uint64_t id) {
    std::erase_if(candidates, [id](const Candidate& c) { return c.node == NodeId(id); });
  }
  [[nodiscard]] bool IsUp(NodeId node) const {
    return std::ranges::any_of(candidates,
                               [node](const Candidate& c) { return c.node == node && c.up; });
  }

  // What the shards' leaders can do now. False: nothing.
  bool CarryOut(const std::function<bool()>& chosen = [] { return true; }) {
    std::vector<PlaceChange> done;
    for (std::size_t i = 0; i < placement.shards().size(); ++i) {
      const ShardNumber shard(static_cast<std::uint16_t>(i));
      for (const Seat& seat : placement.shards()[i].seats) {
        if (!chosen()) continue;
        if (seat.leaving) {
          done.push_back({Kind::kWithdraw, shard, seat.node, seat.replica});
        } else if (!seat.voter && IsUp(seat.node)) {
          done.push_back({Kind::kPromote, shard, seat.node, seat.replica});
        }
      }
    }
    for (PlaceChange& change : done) EXPECT_TRUE(placement.Apply(change));
    return !done.empty();
  }
  // One decision of the directory. False: there is none.
  bool Decide() {
    const PlacementPlan plan = PlanPlacement(placement, factor, candidates);
    obstacle = plan.obstacle;
    if (plan.changes.empty()) return false;
    for (const PlannedChange& planned : plan.changes) {
      EXPECT_TRUE(placement.Apply(planned.change))
          << "what is proposed in vain is proposed for ever";
      copies += planned.change.keeps ? 1 : 0;
    }
    for (const ShardPlace& place : placement.shards()) {
      EXPECT_TRUE(
          std::ranges::any_of(place.seats, [](const Seat& s) { return s.voter && !s.leaving; }));
    }
    return true;
  }
  void Settle() {
    for (int steps = 0; steps < 2000; ++steps) {
      const bool decided = Decide();
      if (!CarryOut() && !decided) return;
    }
    ADD_FAILURE() << "never settles";
  }

  [[nodiscard]] Section SectionAt(std::uint16_t number) const { return {number, sections}; }
  // Sections that it keeps, with all their shards.
  [[nodiscard]] std::size_t LoadOf(NodeId node) const {
    std::size_t load = 0;
    for (std::uint16_t number = 0; number < sections; ++number) {
      load += placement.Keeps(node, SectionAt(number)) ? 1 : 0;
    }
    return load;
  }
  void ExpectOrder() const {
    std::vector<NodeId> staying;
    for (const Candidate& candidate : candidates) {
      if (!candidate.leaving) staying.push_back(candidate.node);
    }
    const std::size_t wanted = std::min(factor, staying.size());
    for (std::size_t shard = 0; shard < placement.shards().size(); ++shard) {
      const ShardPlace& place = placement.shards()[shard];
      EXPECT_EQ(place.Voters(), wanted) << "shard " << shard;
      EXPECT_EQ(place.seats.size(), wanted) << "shard " << shard;
    }
    const auto [least, most] =
        std::ranges::minmax(staying, {}, [this](NodeId node) { return LoadOf(node); });
    EXPECT_LE(LoadOf(most), LoadOf(least) + 1) << "of " << staying.size() << " nodes";
  }

  Placement placement;
  std::uint16_t sections = 5;
  std::size_t factor = 3;
  RepairObstacle obstacle = RepairObstacle::kNone;
  std::vector<Candidate> candidates;
  std::size_t copies = 0;  // sections that a node has begun to keep
};

TEST_F(DirectorySections, LaterNodesTakeTheirShareAndNoMore) {
  Found(3);
  Settle();
  EXPECT_EQ(copies, 0U);
  Join(4);
  Settle();
  ExpectOrder();
  EXPECT_EQ(copies, 3U) << "15 copies on 4 nodes";
  Join(5);
  Settle();
  ExpectOrder();
  EXPECT_EQ(copies, 6U);
  for (const std::uint64_t founder : {1, 2, 3}) {
    EXPECT_TRUE(placement.Keeps(NodeId(founder), SectionAt(0))) << "the first section stays";
  }
}

TEST_F(DirectorySections, ManyFoundersShareWithoutCopyingAnything) {
  Found(7, 8);
  Settle();
  ExpectOrder();
  EXPECT_EQ(copies, 0U);
}

TEST_F(DirectorySections, AKeeperGoesWhenItsSuccessorVotes) {
  Found(3);
  Join(4);
  ASSERT_TRUE(Decide());
  EXPECT_EQ(copies, 1U);
  EXPECT_FALSE(Decide()) << "one section is copied at a time, and nobody goes before";
  CarryOut();
  const auto leaves = [](const ShardPlace& place) {
    return std::ranges::any_of(place.seats, &Seat::leaving);
  };
  EXPECT_FALSE(std::ranges::any_of(placement.shards(), leaves));
  ASSERT_TRUE(Decide());
  EXPECT_TRUE(leaves(placement.shards()[1]));
  EXPECT_EQ(copies, 2U) << "the target is free for the next set";
  EXPECT_FALSE(Decide()) << "it has not left yet";
}

TEST_F(DirectorySections, ANodeThatIsDownKeepsItsSections) {
  Found(5);
  Settle();
  Join(6);
  Settle();
  const std::vector<ShardPlace> before = placement.shards();
  At(2).up = false;
  Settle();
  EXPECT_EQ(placement.shards(), before) << "a restart is not worth a copy";
}

TEST_F(DirectorySections, WhoGoesDownWhileItLearnsIsPassedOver) {
  Found(3);
  Join(4);
  Join(5);
  ASSERT_TRUE(Decide());
  const NodeId learner = placement.shards()[1].seats.back().node;
  At(learner.raw()).up = false;
  Settle();
  EXPECT_EQ(placement.SeatsOn(learner), 0U);
  EXPECT_GT(LoadOf(NodeId(9 - learner.raw())), 0U) << "the other one learns";
}

TEST_F(DirectorySections, WhoLeftASectionMayComeBackToIt) {
  Found(3);
  Join(4);
  Join(5);
  Settle();
  for (const std::uint64_t leaver : {5, 4}) {
    At(leaver).leaving = true;
    Settle();
    EXPECT_EQ(placement.SeatsOn(NodeId(leaver)), 0U);
    Lose(leaver);
    ExpectOrder();
  }
  std::set<raft::ReplicaId> numbers;
  for (const Seat& seat : placement.shards()[1].seats) numbers.insert(seat.replica);
  EXPECT_EQ(numbers.size(), 3U);
  EXPECT_GT(*numbers.rbegin(), raft::ReplicaId(5)) << "as another replica";
}

// Nobody who is needed for a majority is sent away, though there is somebody in its place.
TEST_F(DirectorySections, ALeaverWaitsWhileTooFewOfTheOthersAreUp) {
  Found(3, 1);
  At(1).leaving = true;
  At(2).up = false;
  Settle();
  EXPECT_TRUE(placement.Keeps(NodeId(1)));
  At(2).up = true;
  Settle();
  EXPECT_FALSE(placement.Keeps(NodeId(1)));
}

TEST_F(DirectorySections, AnUpgradeFindsHalfAMoveAndEndsIt) {
  Found(2);
  Join(3);
  PlaceChange assign{Kind::kAssign, ShardNumber(1), NodeId(3), {}};
  ASSERT_TRUE(placement.Apply(assign));
  Settle();
  ExpectOrder();
}

TEST_F(DirectorySections, WhatDoesNotFitChangesNothing) {
  Found(3);
  const std::vector<ShardPlace> before = placement.shards();
  for (const SectionChange& change :
       {SectionChange{{0, 0}, NodeId(4), true}, SectionChange{{5, 5}, NodeId(4), true},
        SectionChange{{0, 17}, NodeId(4), true}, SectionChange{{1, 5}, NodeId(1), true},
        SectionChange{{1, 5}, NodeId(4), false}}) {
    EXPECT_FALSE(placement.Apply(change));
  }
  EXPECT_EQ(placement.shards(), before);
  ASSERT_TRUE(placement.Apply(SectionChange{SectionAt(1), NodeId(1), false}));
  EXPECT_FALSE(placement.Apply(SectionChange{SectionAt(1), NodeId(1), true}))
      << "it has to go first";
  ASSERT_TRUE(placement.Apply(SectionChange{SectionAt(1), NodeId(2), false}));
  EXPECT_FALSE(placement.Apply(SectionChange{SectionAt(1), NodeId(3), false}))
      << "nobody else stays";
}

// Nodes come, leave, go down, come back and lose their disks, also while others are on their way;
// when that ends, it comes to rest, even and complete.
TEST_F(DirectorySections, AnyPictureComesToRestEvenAndComplete) {
  std::mt19937_64 random(20261223);
  for (int round = 0; round < 300; ++round) {
    const std::size_t founders = 1 + random() % 5;
    Found(founders, static_cast<std::uint16_t>(2 + random() % 23));
    std::uint64_t last = founders;
    for (int event = 0; event < 12; ++event) {
      Candidate& one = candidates[random() % candidates.size()];
      const auto staying = std::ranges::count(candidates, false, &Candidate::leaving);
      switch (random() % 5) {
        case 0:
          one.up = false;
          break;
        case 1:
          if (staying > 1) one.leaving = true;
          break;
        case 2:
          // Its disk is lost, while all the others have theirs.
          for (Candidate& candidate : candidates) candidate.up = true;
          Settle();
          if (std::ranges::count(candidates, false, &Candidate::leaving) > 3) Lose(one.node.raw());
          break;
        default:
          if (candidates.size() < 9) Join(++last);
      }
      for (std::size_t steps = random() % 12; steps > 0; --steps) {
        if (random() % 2 == 0) {
          Decide();
        } else {
          CarryOut([&random] { return random() % 3 == 0; });
        }
      }
    }
    for (Candidate& candidate : candidates) candidate.up = true;
    Settle();
    ExpectOrder();
    if (HasFailure()) FAIL() << "in round " << round;
  }
}

// ---- Repair, zones and arbiters ----------------------------------------------------------------

TEST_F(DirectorySections, ARepairWaitsForASpareNodeAndAddsBeforeItRemoves) {
  Found(3, 1);
  SetDown(3);
  EXPECT_FALSE(Decide());
  EXPECT_EQ(obstacle, RepairObstacle::kNoSpareNode);
  Join(4);
  ASSERT_TRUE(Decide());
  EXPECT_FALSE(Decide());
  EXPECT_TRUE(placement.Keeps(NodeId(3))) << "until its successor votes";
  Settle();
  EXPECT_EQ(placement.SeatsOn(NodeId(3)), 0U);
  EXPECT_EQ(GetLeastVotersUp(), 3U);
  EXPECT_EQ(obstacle, RepairObstacle::kNone);
}

TEST_F(DirectorySections, NodesThatWereRepairedAwayDoNotHoldUpLaterRepairs) {
  Found(3, 16);
  for (std::uint64_t id = 4; id <= 6; ++id) Join(id);
  Settle();
  for (std::uint64_t id = 1; id <= 3; ++id) {
    SetDown(id);
    Settle();
    EXPECT_EQ(GetLeastVotersUp(), 3U) << "without node " << id;
  }
  RestartAll();
  Settle();
  ExpectOrder();
}

TEST_F(DirectorySections, ALostZoneIsRebuiltOnlyIfItIsLessThanAThirdOfTheNodes) {
  Found(3, 16);
  for (std::uint64_t id = 4; id <= 6; ++id) Join(id);
  for (Candidate& candidate : candidates) candidate.zone = std::to_string(candidate.node.raw() % 3);
  Settle();
  SetDown(1);
  SetDown(4);
  EXPECT_FALSE(Decide());
  EXPECT_EQ(obstacle, RepairObstacle::kLargeOutage);
  EXPECT_EQ(GetLeastVotersUp(), 2U);
  Join(7);
  Settle();
  EXPECT_EQ(GetLeastVotersUp(), 3U);
}

TEST_F(DirectorySections, ASetWithoutAQuorumGetsNoLearner) {
  Found(3, 1);
  for (std::uint64_t id = 4; id <= 9; ++id) Join(id);
  SetDown(1);
  SetDown(2);
  EXPECT_FALSE(Decide());
  EXPECT_EQ(obstacle, RepairObstacle::kNoQuorum);
}

TEST_F(DirectorySections, ARestartingNodeIsNotTheOneThatIsRemoved) {
  Found(4, 1);
  SetDown(1, false);
  At(1).restarting = true;
  EXPECT_FALSE(Decide());
  At(1).restarting = false;
  Settle();
  EXPECT_EQ(placement.SeatsOn(NodeId(1)), 0U);
}

TEST_F(DirectorySections, EachNodeReceivesOneSetAtATime) {
  Found(3, 16);
  for (std::uint64_t id = 4; id <= 9; ++id) Join(id);
  while (Decide()) {
  }
  for (std::uint64_t id = 4; id <= 9; ++id) EXPECT_EQ(placement.SeatsOn(NodeId(id)), 1U);
  Settle();
  ExpectOrder();
  EXPECT_EQ(copies, 30U) << "five for each new node, and none twice";
}

TEST_F(DirectorySections, AnArbiterHostsOnlyWhatNoServerCanOrWhatNeedsItsZone) {
  Found(3, 4);
  At(1).arbiter = true;
  Settle();
  EXPECT_EQ(LoadOf(NodeId(1)), 4U);
  Join(4);
  Join(5);
  Settle();
  EXPECT_EQ(LoadOf(NodeId(1)), 0U);
  for (Candidate& candidate : candidates) candidate.zone = std::to_string(candidate.node.raw() / 2);
  Settle();
  EXPECT_EQ(LoadOf(NodeId(1)), 4U) << "it is alone in the third zone";
}

// Nodes join in any zone and role, fail, return and leave, and the factor changes, also in the
// middle of moves.
TEST_F(DirectorySections, AnyHistoryEndsFullyReplicatedOverAllZones) {
  std::mt19937_64 random(20261227);
  for (int round = 0; round < 150; ++round) {
    constexpr std::uint16_t kShardCounts[] = {1, 3, 16};
    const std::uint16_t shards = kShardCounts[random() % 3];
    Found(1 + random() % 5, shards);
    factor = 3;
    const std::uint64_t zones = random() % 5;
    const auto describe = [&](Candidate& candidate) {
      if (zones != 0) candidate.zone = std::to_string(random() % zones);
      candidate.arbiter = candidate.node != NodeId(1) && random() % 8 == 0;
    };
    std::ranges::for_each(candidates, describe);
    for (int event = 0; event < 16; ++event) {
      Candidate& one = candidates[random() % candidates.size()];
      const std::uint64_t kind = random() % 8;
      if (kind < 2) SetDown(one.node.raw(), kind == 0);
      if (kind == 2) RestartAll();
      if (kind == 3 && one.node != NodeId(1)) one.leaving = true;
      if (kind == 4) factor = 1 + 2 * (random() % 3);
      if (kind > 4) {
        Join(candidates.size() + 1);
        describe(candidates.back());
      }
      for (std::size_t steps = random() % 10; steps > 0; --steps) {
        const std::vector<std::size_t> before = CountVotersUp();
        const bool calm = std::ranges::none_of(candidates, &Candidate::leaving);
        Decide();
        const std::vector<std::size_t> after = CountVotersUp();
        for (std::size_t shard = 0; calm && shard < before.size(); ++shard) {
          EXPECT_GE(after[shard], std::min(before[shard], factor)) << "shard " << shard;
        }
        CarryOut([&random] { return random() % 2 == 0; });
      }
    }
    RestartAll();
    Settle();
    std::erase_if(candidates, [](const Candidate& c) { return c.leaving; });
    std::set<std::string> all_zones;
    for (const Candidate& candidate : candidates) all_zones.insert(candidate.zone);
    for (const ShardPlace& place : placement.shards()) {
      ASSERT_EQ(place.seats.size(), std::min(factor, candidates.size())) << "round " << round;
      std::set<std::string> used;
      bool has_server = false;
      for (const Seat& seat : place.seats) {
        ASSERT_TRUE(seat.voter && !seat.leaving && IsUp(seat.node)) << "round " << round;
        used.insert(At(seat.node.raw()).zone);
        has_server |= !At(seat.node.raw()).arbiter;
      }
      EXPECT_EQ(used.size(), std::min(factor, all_zones.size()));
      EXPECT_TRUE(has_server);
    }
    for (const Candidate& one : candidates) {
      for (const Candidate& other : candidates) {
        if (one.zone != other.zone || one.arbiter != other.arbiter) continue;
        EXPECT_LE(LoadOf(one.node), LoadOf(other.node) + 1);
      }
    }
    if (HasFailure()) FAIL() << "in round " << round;
  }
}

// ---- Leaders ----------------------------------------------------------------------------------

TEST_F(DirectorySections, LeadersAreAsManyNodesAsPossible) {
  Found(3);
  Join(4);
  Join(5);
  Settle();
  const auto order = SpreadLeaders(placement, {});
  std::set<NodeId> first;
  for (std::uint16_t number = 0; number < sections; ++number) {
    ASSERT_EQ(order[number].size(), 3U);
    first.insert(order[number].front());
    for (const NodeId node : order[number]) EXPECT_TRUE(placement.Keeps(node, SectionAt(number)));
  }
  EXPECT_EQ(first.size(), 5U);
  EXPECT_EQ(order[0].front(), NodeId(1)) << "the eldest, as the directory's";
}

TEST_F(DirectorySections, LeadersOfManyShardsAreEvenAndAMoveChangesFew) {
  constexpr std::uint16_t kSets = 1024;
  std::mt19937_64 random(7);
  for (std::uint16_t set = 0; set < kSets; ++set) {
    ShardPlace place;
    while (place.seats.size() < 3) {
      const NodeId node(1 + random() % 32);
      if (place.On(node) == nullptr) place.seats.push_back({++place.highest, node, true});
    }
    placement.Restore(ShardNumber(set), place);
  }
  const NodeId arbiter(1);
  const auto before = SpreadLeaders(placement, {arbiter});
  std::map<NodeId, int> led;
  for (const std::vector<NodeId>& order : before) {
    ASSERT_EQ(order.size(), 3U);
    EXPECT_NE(order[1], arbiter);
    ++led[order.front()];
  }
  EXPECT_FALSE(led.contains(arbiter));
  for (const auto& [node, count] : led) EXPECT_TRUE(count == 33 || count == 34) << count;
  ASSERT_TRUE(placement.Apply(SectionChange{{500, kSets}, before[500].front(), false}));
  const auto after = SpreadLeaders(placement, {arbiter});
  int changed = 0;
  for (std::size_t set = 0; set < kSets; ++set) changed += before[set][0] != after[set][0] ? 1 : 0;
  EXPECT_LE(changed, kSets / 20) << "a fresh assignment would change two thirds";
}

TEST_F(DirectorySections, SixteenSetsAreLedEvenlyByAnyNumberOfNodes) {
  Found(3, 16);
  for (std::uint64_t nodes = 3; nodes <= 16; Join(++nodes)) {
    Settle();
    std::map<NodeId, std::uint64_t> led;
    for (const auto& order : SpreadLeaders(placement, {})) ++led[order.front()];
    EXPECT_EQ(led.size(), nodes);
    for (const auto& [node, count] : led) EXPECT_LE(count, (16 + nodes - 1) / nodes);
  }
}

}  // namespace
}  // namespace tern::directory
