#include "cluster/raft/quorum.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

#include "tests/support/seed.h"

namespace tern::raft {
namespace {

// The obvious version: the greatest value that at least a majority is at or above.
std::uint64_t SlowReached(const std::vector<std::uint64_t>& values) {
  std::uint64_t best = 0;
  for (std::uint64_t candidate : values) {
    std::size_t reached = 0;
    for (std::uint64_t value : values) reached += value >= candidate ? 1 : 0;
    if (reached * 2 > values.size()) best = std::max(best, candidate);
  }
  return best;
}

TEST(Quorum, AMajorityIsMoreThanHalf) {
  EXPECT_EQ(MajorityOf(1), 1u);
  EXPECT_EQ(MajorityOf(2), 2u);
  EXPECT_EQ(MajorityOf(3), 2u);
  EXPECT_EQ(MajorityOf(4), 3u);
  EXPECT_EQ(MajorityOf(5), 3u);
}

TEST(Quorum, NobodyReachesNothing) {
  std::vector<std::uint64_t> none;
  EXPECT_EQ(ReachedByMajority(none), 0u);
}

TEST(Quorum, ReachedByMajorityAgreesWithTheSlowVersion) {
  const unsigned seed = TestSeed();
  SCOPED_TRACE(::testing::Message() << "seed " << seed);
  std::mt19937 random(seed);
  for (int run = 0; run < 5000; ++run) {
    std::vector<std::uint64_t> values(random() % 9);
    for (auto& value : values) value = random() % 6;
    const std::uint64_t expected = SlowReached(values);
    ASSERT_EQ(ReachedByMajority(values), expected);
  }
}

Membership Voters(std::size_t count) {
  std::vector<ReplicaId> ids;
  for (std::size_t i = 1; i <= count; ++i) ids.emplace_back(i);
  return FoundingMembership(ids);
}

// All answers of up to five voters: yes, no, none. Won exactly if no continuation can lose, lost
// exactly if none can win.
TEST(Quorum, TallyAgreesWithAllContinuations) {
  for (std::size_t count = 1; count <= 5; ++count) {
    const Membership membership = Voters(count);
    std::size_t combinations = 1;
    for (std::size_t i = 0; i < count; ++i) combinations *= 3;
    for (std::size_t code = 0; code < combinations; ++code) {
      VoteTally tally;
      std::size_t yes = 0;
      std::size_t no = 0;
      std::size_t rest = code;
      for (std::size_t voter = 1; voter <= count; ++voter, rest /= 3) {
        if (rest % 3 == 0) continue;
        tally.Record(ReplicaId(voter), rest % 3 == 1);
        ++(rest % 3 == 1 ? yes : no);
      }
      const bool won = yes * 2 > count;
      const bool can_win = (count - no) * 2 > count;
      const VoteOutcome expected = won       ? VoteOutcome::kWon
                                   : can_win ? VoteOutcome::kPending
                                             : VoteOutcome::kLost;
      ASSERT_EQ(tally.Outcome(membership), expected) << count << " voters, code " << code;
    }
  }
}

TEST(Quorum, TallyCountsAVoterOnceAndStrangersNever) {
  const Membership three = Voters(3);
  VoteTally tally;
  tally.Record(ReplicaId(1), false);
  tally.Record(ReplicaId(1), true);
  tally.Record(ReplicaId(7), true);
  tally.Record(ReplicaId(8), true);
  EXPECT_EQ(tally.Outcome(three), VoteOutcome::kPending);
  tally.Record(ReplicaId(2), false);
  EXPECT_EQ(tally.Outcome(three), VoteOutcome::kLost);
}

TEST(Quorum, NobodyWinsAnEmptyMembership) {
  VoteTally tally;
  tally.Record(ReplicaId(1), true);
  EXPECT_NE(tally.Outcome(Membership{}), VoteOutcome::kWon);
}

}  // namespace
}  // namespace tern::raft
