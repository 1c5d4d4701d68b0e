#include "broker/admin/streams/stream_problems.h"

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/admin/overview/node_problems.h"
#include "broker/admin/sinks/sink_info.h"

namespace tern::admin {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class WorkQueueProblems : public ::testing::Test {
 protected:
  void DefineQueue(bool is_sink = false, bool is_paused = false) {
    streams::Definitions definitions{.revision = 1, .last_id = 2};
    definitions.streams[1] = {.id = 1, .name = "q", .retention = {.max_bytes = 10'000}};
    definitions.streams[2] = {.id = 2, .name = "q.dead"};
    definitions.queues[1] = {
        .id = 1, .name = "q", .stream = 1, .is_sink = is_sink, .is_paused = is_paused};
    status_.catalog = std::make_shared<streams::Catalog>(definitions, 1);
  }

  streams::QueueStatus& queue() { return status_.queues[{1, 0}]; }

  std::vector<std::string> CheckAfter(std::uint64_t seconds) {
    status_.now_us += seconds * 1'000'000;
    ternmq::admin::v1::NodeFindings findings;
    problems_.Check(status_, findings);
    FindSinkProblems(status_, "a", report_, findings);
    std::vector<std::string> kinds;
    for (const auto& item : findings.items()) kinds.push_back(item.kind());
    return kinds;
  }

  StreamStatus status_{std::make_shared<streams::Catalog>(streams::Definitions(), 1), 1, {0}};
  StreamProblems problems_;
  ternmq::admin::v1::SinkReport report_;
};

TEST_F(WorkQueueProblems, ABacklogIsListedSoonerWithoutMembers) {
  DefineQueue();
  queue().oldest_time_us = status_.now_us;
  EXPECT_THAT(CheckAfter(60), IsEmpty());
  EXPECT_THAT(CheckAfter(1), ElementsAre("consumer_without_members"));
  queue().members = {{"worker", 1}};
  EXPECT_THAT(CheckAfter(839), IsEmpty());
  queue().is_blocked = true;
  EXPECT_THAT(CheckAfter(1), ElementsAre("consumer_blocked", "consumer_lagging"));
}

TEST_F(WorkQueueProblems, MembersThatFinishNothingAreListed) {
  DefineQueue();
  queue().members = {{"worker", 1}};
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  EXPECT_THAT(CheckAfter(600), IsEmpty());
  queue().lag = 3;
  EXPECT_THAT(CheckAfter(40), IsEmpty());
  EXPECT_THAT(CheckAfter(1), ElementsAre("consumer_stalled"));
  ++queue().finished;
  EXPECT_THAT(CheckAfter(1), IsEmpty());
  EXPECT_THAT(CheckAfter(41), ElementsAre("consumer_stalled"));
  queue().lag = 0;
  EXPECT_THAT(CheckAfter(1), IsEmpty());
}

TEST_F(WorkQueueProblems, ASinkNeedsNoMembersAndAPauseExplainsItsLag) {
  DefineQueue(/*is_sink=*/true);
  report_.add_led_shards(0);
  queue().oldest_time_us = status_.now_us;
  EXPECT_THAT(CheckAfter(61), ElementsAre("sink_blocked"));
  report_.add_sinks()->set_name("q");
  EXPECT_THAT(CheckAfter(1), IsEmpty());
  EXPECT_THAT(CheckAfter(900), ElementsAre("consumer_lagging"));
  DefineQueue(/*is_sink=*/true, /*is_paused=*/true);
  EXPECT_THAT(CheckAfter(1), ElementsAre("sink_paused"));
  queue().oldest_time_us = 0;
  EXPECT_THAT(CheckAfter(1), IsEmpty());
}

TEST_F(WorkQueueProblems, OnlyUnwrittenMessagesFillASinksStream) {
  DefineQueue(/*is_sink=*/true);
  const streams::Queue& sink = *status_.catalog->FindQueue("q");
  status_.partitions[{1, 0}].end = {.offset = 100, .bytes = 10'000};
  EXPECT_FALSE(ShowSink(status_, {}, sink).has_full_in_s());
  queue().lag = 20;
  queue().oldest_time_us = status_.now_us;
  status_.now_us += 10'000'000;
  EXPECT_DOUBLE_EQ(ShowSink(status_, {}, sink).full_in_s(), 40);
}

TEST_F(WorkQueueProblems, ANewLeaderListsOnlyNewLosses) {
  DefineQueue();
  queue().lost = 5;
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  status_.queues.clear();
  EXPECT_THAT(CheckAfter(5), IsEmpty());
  queue().lost = 7;
  EXPECT_THAT(CheckAfter(5), IsEmpty());
  queue().lost = 8;
  EXPECT_THAT(CheckAfter(5), ElementsAre("consumer_losing"));
  EXPECT_THAT(CheckAfter(899), ElementsAre("consumer_losing"));
  EXPECT_THAT(CheckAfter(1), IsEmpty());
}

TEST_F(WorkQueueProblems, ALossBeforeTheFirstCheckOfANewQueueIsListed) {
  EXPECT_THAT(CheckAfter(0), IsEmpty());
  DefineQueue();
  queue().lost = 1;
  EXPECT_THAT(CheckAfter(5), ElementsAre("consumer_losing"));
}

TEST_F(WorkQueueProblems, DeadLettersAreListedUntilTheyAreOldOrGone) {
  DefineQueue();
  streams::PartitionStatus& dead = status_.partitions[{2, 0}];
  dead.end = {.offset = 1, .time_us = status_.now_us};
  EXPECT_THAT(CheckAfter(899), ElementsAre("dead_letters"));
  EXPECT_THAT(CheckAfter(1), IsEmpty());
  dead.first = dead.end = {.offset = 2, .time_us = status_.now_us};
  EXPECT_THAT(CheckAfter(1), IsEmpty());
}

TEST(DefinitionProblems, NameTheNodeAndTheCause) {
  NodeFacts facts;
  facts.node = "a";
  facts.unapplied_definitions["s"] = "node b lacks it";
  const auto findings = FindNodeProblems(facts);
  ASSERT_EQ(findings.items_size(), 1);
  EXPECT_EQ(findings.items(0).kind(), "definition_not_applied");
  facts.unapplied_definitions = {{"tenant acme", "node b lacks it"}};
  EXPECT_EQ(FindNodeProblems(facts).items(0).subject_type(), "tenant");
  EXPECT_EQ(FindNodeProblems(facts).items(0).subject(), "acme");
  EXPECT_THAT(findings.items(0).message(),
              ::testing::EndsWith("node a is not in effect: node b lacks it"));
}

}  // namespace
}  // namespace tern::admin
