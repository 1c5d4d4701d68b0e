#include "cluster/raft/membership.h"

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "cluster/raft/membership_history.h"
#include "cluster/raft/quorum.h"
#include "tests/support/seed.h"

namespace tern::raft {
namespace {

using Kind = MembershipChange::Kind;

Membership Founders(std::initializer_list<std::uint64_t> raw) {
  std::vector<ReplicaId> ids;
  for (std::uint64_t id : raw) ids.emplace_back(id);
  return FoundingMembership(ids);
}

MembershipChange Change(Kind kind, std::uint64_t id) {
  return {kind, ReplicaId(id)};
}

TEST(Membership, FoundersAreSortedVoters) {
  const Membership membership = Founders({3, 1, 2});
  EXPECT_EQ(membership.voters, (std::vector{ReplicaId(1), ReplicaId(2), ReplicaId(3)}));
  EXPECT_EQ(membership.highest, ReplicaId(3));
  EXPECT_DEATH((void)Founders({1, 1}), "distinct ids");
  EXPECT_DEATH((void)Founders({0, 1}), "above zero");
}

TEST(Membership, ANewReplicaJoinsAsALearnerAndIsPromoted) {
  Membership membership = Changed(Founders({1}), Change(Kind::kAddLearner, 2));
  EXPECT_TRUE(membership.IsLearner(ReplicaId(2)));
  EXPECT_FALSE(membership.IsVoter(ReplicaId(2)));
  membership = Changed(membership, Change(Kind::kPromote, 2));
  EXPECT_TRUE(membership.IsVoter(ReplicaId(2)));
  EXPECT_FALSE(membership.IsLearner(ReplicaId(2)));
}

TEST(Membership, ChangesThatMakeNoSenseAreNamed) {
  const Membership three = Changed(Founders({1, 2}), Change(Kind::kAddLearner, 3));
  EXPECT_EQ(Check(three, Change(Kind::kAddLearner, 1)), ChangeError::kAlreadyMember);
  EXPECT_EQ(Check(three, Change(Kind::kAddLearner, 3)), ChangeError::kAlreadyMember);
  EXPECT_EQ(Check(three, Change(Kind::kPromote, 2)), ChangeError::kNotLearner);
  EXPECT_EQ(Check(three, Change(Kind::kDemote, 3)), ChangeError::kNotVoter);
  EXPECT_EQ(Check(three, Change(Kind::kRemove, 9)), ChangeError::kNotMember);
  const Membership one = Changed(three, Change(Kind::kRemove, 2));
  EXPECT_EQ(Check(one, Change(Kind::kRemove, 1)), ChangeError::kLastVoter);
  EXPECT_EQ(Check(one, Change(Kind::kDemote, 1)), ChangeError::kLastVoter);
  EXPECT_EQ(Check(one, MembershipChange{static_cast<Kind>(77), ReplicaId(1)}),
            ChangeError::kNotMember);
  EXPECT_DEATH((void)Changed(one, Change(Kind::kRemove, 1)), "checked before");
}

// ATTACKS 35: a replica id is never reused; a lost disk is a new id.
TEST(Membership, AnIdIsNeverUsedAgain) {
  Membership membership = Changed(Founders({1, 2}), Change(Kind::kAddLearner, 5));
  membership = Changed(membership, Change(Kind::kRemove, 5));
  EXPECT_EQ(Check(membership, Change(Kind::kAddLearner, 5)), ChangeError::kIdUsedBefore);
  EXPECT_EQ(Check(membership, Change(Kind::kAddLearner, 4)), ChangeError::kIdUsedBefore);
  EXPECT_EQ(Check(membership, Change(Kind::kAddLearner, 6)), ChangeError::kNone);
  EXPECT_TRUE(membership.WasRemoved(ReplicaId(5)));
  EXPECT_FALSE(membership.WasRemoved(ReplicaId(6)));
  EXPECT_FALSE(membership.WasRemoved(ReplicaId(1)));
}

TEST(Membership, HasRoomForSoManyMembersAndNoMore) {
  Membership membership = Founders({1});
  for (std::uint64_t id = 2; id <= kMembersMax; ++id) {
    membership = Changed(membership, Change(Kind::kAddLearner, id));
  }
  EXPECT_EQ(Check(membership, Change(Kind::kAddLearner, kMembersMax + 1)),
            ChangeError::kTooManyMembers);
}

// The slow obvious version: a map from id to what it is.
TEST(Membership, ChangesAgreeWithAMap) {
  const unsigned seed = TestSeed();
  SCOPED_TRACE(::testing::Message() << "seed " << seed);
  std::mt19937 random(seed);
  for (int run = 0; run < 300; ++run) {
    Membership membership = Founders({1, 2, 3});
    std::map<std::uint64_t, char> model{{1, 'v'}, {2, 'v'}, {3, 'v'}};
    std::uint64_t highest = 3;
    for (int step = 0; step < 40; ++step) {
      const auto kind = static_cast<Kind>(1 + random() % 4);
      const std::uint64_t id = 1 + random() % 8;
      const auto found = model.find(id);
      const char is = found == model.end() ? '-' : found->second;
      std::size_t voters = 0;
      for (const auto& [member, what] : model) voters += what == 'v' ? 1 : 0;
      const bool last = is == 'v' && voters == 1;
      const bool fine = kind == Kind::kAddLearner ? is == '-' && id > highest
                        : kind == Kind::kPromote  ? is == 'l'
                        : kind == Kind::kDemote   ? is == 'v' && !last
                                                  : is != '-' && !last;
      ASSERT_EQ(Check(membership, Change(kind, id)) == ChangeError::kNone, fine);
      if (!fine) continue;
      const std::vector<ReplicaId> voters_before = membership.voters;
      membership = Changed(membership, Change(kind, id));
      if (kind == Kind::kAddLearner) {
        model[id] = 'l';
        highest = id;
      } else if (kind == Kind::kRemove) {
        model.erase(id);
      } else {
        model[id] = kind == Kind::kPromote ? 'v' : 'l';
      }
      ASSERT_TRUE(IsWellFormed(membership));
      for (std::uint64_t member = 1; member <= 8; ++member) {
        const auto now = model.find(member);
        ASSERT_EQ(membership.IsVoter(ReplicaId(member)), now != model.end() && now->second == 'v');
        ASSERT_EQ(membership.IsLearner(ReplicaId(member)),
                  now != model.end() && now->second == 'l');
      }
    }
  }
}

// Thesis 4.1: any majority before one change overlaps any majority after it.
TEST(Membership, MajoritiesAroundOneChangeOverlap) {
  for (std::uint32_t before = 1; before < 64; ++before) {
    for (int bit = 0; bit < 6; ++bit) {
      const std::uint32_t after = before ^ (1u << bit);
      if (after == 0) continue;
      const auto is_majority = [](std::uint32_t group, std::uint32_t of) {
        return static_cast<std::size_t>(__builtin_popcount(group & of)) >=
               MajorityOf(static_cast<std::size_t>(__builtin_popcount(of)));
      };
      for (std::uint32_t a = 0; a < 64; ++a) {
        if ((a & ~before) != 0 || !is_majority(a, before)) continue;
        for (std::uint32_t b = 0; b < 64; ++b) {
          if ((b & ~after) != 0 || !is_majority(b, after)) continue;
          ASSERT_NE(a & b, 0u) << before << " " << after;
        }
      }
    }
  }
}

TEST(Membership, EncodingIsReadBack) {
  Membership membership = Founders({1, 2, 900});
  membership = Changed(membership, Change(Kind::kAddLearner, 1ULL << 40));
  membership = Changed(membership, Change(Kind::kRemove, 2));
  EXPECT_EQ(DecodeMembership(EncodeMembership(membership).bytes()), membership);
  EXPECT_EQ(DecodeMembership(EncodeMembership(Membership{}).bytes()), Membership{});
}

TEST(Membership, DamagedEncodingsAreRefused) {
  const SharedBytes good = EncodeMembership(Founders({1, 2, 3}));
  std::vector<std::uint8_t> bytes(good.bytes().begin(), good.bytes().end());
  const auto with = [&](std::size_t at, std::uint8_t value) {
    auto copy = bytes;
    copy[at] = value;
    return DecodeMembership(copy);
  };
  EXPECT_TRUE(DecodeMembership(bytes).has_value());
  EXPECT_FALSE(with(0, 2).has_value()) << "a newer format version";
  EXPECT_FALSE(with(1, 4).has_value()) << "more voters than bytes";
  EXPECT_FALSE(with(3, 1).has_value()) << "an id above the highest";
  EXPECT_FALSE(with(11, 2).has_value()) << "one id twice";
  EXPECT_FALSE(with(11, 0).has_value()) << "id zero";
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeMembership(std::span(bytes).first(size)).has_value());
  }
}

TEST(MembershipHistory, ACutLogTakesItsMembershipsWithIt) {
  MembershipHistory history(LogIndex(0), Founders({1}));
  history.Append(LogIndex(5), Founders({1, 2}));
  history.Append(LogIndex(9), Founders({1, 2, 3}));
  EXPECT_EQ(history.LatestIndex(), LogIndex(9));
  EXPECT_EQ(history.At(LogIndex(4)), Founders({1}));
  EXPECT_EQ(history.At(LogIndex(5)), Founders({1, 2}));
  EXPECT_EQ(history.At(LogIndex(100)), Founders({1, 2, 3}));
  history.TruncateFrom(LogIndex(9));
  EXPECT_EQ(history.Latest(), Founders({1, 2}));
  history.TruncateFrom(LogIndex(1));
  EXPECT_EQ(history.Latest(), Founders({1}));
}

TEST(MembershipHistory, ForgetsOnlyWhatNobodyCanAskFor) {
  MembershipHistory history(LogIndex(0), Founders({1}));
  history.Append(LogIndex(5), Founders({1, 2}));
  history.Append(LogIndex(9), Founders({1, 2, 3}));
  history.ForgetBefore(LogIndex(7));
  EXPECT_EQ(history.At(LogIndex(7)), Founders({1, 2}));
  EXPECT_EQ(history.Latest(), Founders({1, 2, 3}));
  EXPECT_DEATH((void)history.At(LogIndex(3)), "forgotten");
  EXPECT_DEATH(history.Append(LogIndex(9), Founders({1})), "order of the log");
  history.Reset(LogIndex(20), Founders({7}));
  EXPECT_EQ(history.Latest(), Founders({7}));
  EXPECT_EQ(history.LatestIndex(), LogIndex(20));
}

}  // namespace
}  // namespace tern::raft
