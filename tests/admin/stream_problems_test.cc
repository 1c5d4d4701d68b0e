#include "broker/admin/streams/stream_problems.h"

#include <gmock/gmock.h>

#include <memory>
#include <string>
#include <vector>

#include "broker/admin/overview/node_problems.h"

namespace tern::admin {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class WorkQueueProblems : public ::testing::Test {
 protected:
  void DefineQueue() {
    streams::Definitions definitions{.revision = 1, .last_id = 2};
    definitions.streams[1] = {.id = 1, .name = "q"};
    definitions.streams[2] = {.id = 2, .name = "q.dead"};
    definitions.queues[1] = {.id = 1, .name = "q", .stream = 1};
    status_.catalog = std::make_shared<streams::Catalog>(definitions, 1);
  }

  streams::QueueStatus& queue() { return status_.queues[{1, 0}]; }

  std::vector<std::string> CheckAfter(std::uint64_t seconds) {
    status_.now_us += seconds * 1'000'000;
    ternmq::admin::v1::NodeFindings findings;
    problems_.Check(status_, findings);
    std::vector<std::string> kinds;
    for (const auto& item : findings.items()) kinds.push_back(item.kind());
    return kinds;
  }

  StreamStatus status_{std::make_shared<streams::Catalog>(streams::Definitions(), 1), 1, {0}};
  StreamProblems problems_;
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
  EXPECT_THAT(findings.items(0).message(),
              ::testing::EndsWith("node a is not in effect: node b lacks it"));
}

}  // namespace
}  // namespace tern::admin
