// When the other nodes can do without one whose data is damaged, and what proves a rollback.
#include "cluster/life/survey.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/life/admission.h"
#include "tests/raft/harness.h"

namespace tern::life {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

bool HasQuorumWithout(raft::Harness& group, std::uint64_t leader, std::uint64_t down) {
  return HasLiveQuorum(group.core(leader),
                       [down](std::uint64_t replica) { return replica != down; });
}

TEST(Survey, OnlyALeaderWithAMajorityOfLiveVotersHasAQuorum) {
  raft::Harness three(3);
  three.Elect(1);
  EXPECT_TRUE(HasQuorumWithout(three, 1, 3));
  EXPECT_FALSE(HasQuorumWithout(three, 2, 3)) << "a follower";
  EXPECT_FALSE(HasLiveQuorum(three.core(1), [](std::uint64_t replica) { return replica == 1; }));
  raft::Harness two(2);
  two.Elect(1);
  EXPECT_FALSE(HasQuorumWithout(two, 1, 2));
}

TEST(Survey, AVoterThatLacksACommittedEntryDoesNotCount) {
  raft::Harness group(3);
  group.Elect(1);
  group.Isolate(2);
  group.Propose(1, "stored by 1 and 3");
  group.Settle();
  EXPECT_FALSE(HasQuorumWithout(group, 1, 3));
  group.Heal();
  group.Run(4);
  EXPECT_TRUE(HasQuorumWithout(group, 1, 3));
}

TEST(Survey, ANewLeaderHasNoQuorumBeforeItsFirstCommit) {
  raft::Harness group(3);
  group.DropIf(
      [](const raft::Message& message) { return message.type == raft::MessageType::kAppend; });
  group.core(1).Campaign();
  group.Settle();
  ASSERT_EQ(group.Leader(), 1U);
  EXPECT_FALSE(HasQuorumWithout(group, 1, 3));
}

TEST(Survey, DataIsNeededUntilEveryGroupHasAQuorumWithoutIt) {
  const auto explain = [](const std::vector<SurveyReport>& reports) {
    return ExplainWhyDataIsNeeded(reports, 2);
  };
  EXPECT_THAT(explain({}), HasSubstr("no other node answers"));
  EXPECT_THAT(explain({{{}, true, {1, 2}}}), HasSubstr("no quorum for the cluster directory"));
  EXPECT_THAT(explain({{{}, true, {0, 1}}}), HasSubstr("no quorum for shard 1"));
  EXPECT_THAT(explain({{{}, true, {0, 1}}, {{}, false, {2}}}), HasSubstr("not declared"));
  EXPECT_THAT(explain({{{}, true, {0, 1}}, {{}, true, {2}}}), IsEmpty());
}

TEST(Survey, OnlyAnotherProcessWithTheSameOrALaterBootProvesARollback) {
  const directory::BootId own{5, 50};
  EXPECT_FALSE(ProvesRollback({{4, 40}, true, {}}, own));
  EXPECT_FALSE(ProvesRollback({own, true, {}}, own));
  EXPECT_TRUE(ProvesRollback({{5, 51}, true, {}}, own));
  EXPECT_TRUE(ProvesRollback({{6, 60}, true, {}}, own));
}

TEST(Survey, AReportIsNeverOlderThanItsRequest) {
  FrontDesk desk;
  SurveyReport report{{7, 70}, true, {0, 3}};
  const auto ask = [&desk](std::uint64_t round) {
    return DecodeSurveyReport(desk.Answer(EncodeSurveyRequest({{1}, {2}, round})));
  };
  EXPECT_EQ(ask(1), std::nullopt);
  desk.surveys().Evaluate([&report](const SurveyRequest&) { return report; });
  EXPECT_EQ(ask(1), report);
  EXPECT_EQ(ask(2), std::nullopt);
  EXPECT_THAT(desk.TakeAsked(), IsEmpty()) << "a survey is no join request";
}

TEST(SurveyDesk, AnswersWhenEveryLoopHasReported) {
  SurveyDesk desk;
  const auto report = [&desk](std::uint32_t loop, const std::optional<SurveyReport>& part) {
    desk.Evaluate([&part](const SurveyRequest& /*request*/) { return part; }, loop, 2);
  };
  EXPECT_THAT(desk.Answer({.round = 1}), IsEmpty());
  report(1, SurveyReport{{}, false, {3}});
  report(1, SurveyReport{{}, true, {4}});
  report(0, std::nullopt);
  EXPECT_THAT(desk.Answer({.round = 1}), IsEmpty());
  report(0, SurveyReport{{}, true, {0, 1}});
  EXPECT_EQ(DecodeSurveyReport(desk.Answer({.round = 1})), (SurveyReport{{}, false, {0, 1, 3}}));

  for (const std::uint32_t loop : {0U, 1U}) {
    EXPECT_THAT(desk.Answer({.round = 2}), IsEmpty());
    report(loop, SurveyReport{{}, true, {}});
  }
  EXPECT_EQ(DecodeSurveyReport(desk.Answer({.round = 2})), (SurveyReport{{}, true, {}}));
}

}  // namespace
}  // namespace tern::life
