// A node that is in a hurry lets elections come to their end.
#include "cluster/life/campaigns.h"

#include <gtest/gtest.h>

namespace tern::life {
namespace {

using raft::Term;

// How long it waits when it has seen this term begin.
std::uint64_t Pause(Campaigns& campaigns, std::uint64_t term, bool preferred = true) {
  const std::uint64_t began_ms = term * 10'000;
  std::uint64_t now_ms = began_ms;
  while (!campaigns.MayStand(Term(term), preferred, now_ms)) ++now_ms;
  return now_ms - began_ms;
}

TEST(Campaigns, EachElectionHasMoreTimeUntilSomebodyLeads) {
  Campaigns campaigns;
  campaigns.Led(Term(1));
  EXPECT_EQ(Pause(campaigns, 1), 0U);
  EXPECT_EQ(Pause(campaigns, 2), Campaigns::kFirstMs);
  EXPECT_EQ(Pause(campaigns, 3), 2 * Campaigns::kFirstMs);
  for (std::uint64_t term = 4; term < 20; ++term) Pause(campaigns, term);
  EXPECT_EQ(Pause(campaigns, 20), Campaigns::kLongestMs);
  campaigns.Led(Term(20));
  EXPECT_EQ(Pause(campaigns, 20), 0U);
  EXPECT_EQ(Pause(campaigns, 21), Campaigns::kFirstMs);
}

TEST(Campaigns, AfterASplitVoteOneIsFirst) {
  Campaigns preferred;
  Campaigns other;
  EXPECT_LT(Pause(preferred, 1), Pause(other, 1, false));
}

}  // namespace
}  // namespace tern::life
