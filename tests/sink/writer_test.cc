// Batches, retries and dead letters of a Writer.

#include <numeric>
#include <random>

#include "tests/sink/writer_rig.h"

namespace tern::sink {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

TEST_F(SinkWriter, WritesFullBatchesAtOnceAndTheRestAfterTheWait) {
  const Texts all = PublishNumbers("s/", 19);
  RunFor(0);
  EXPECT_THAT(target.sizes, ElementsAre(8, 8));
  RunFor(50);
  EXPECT_EQ(target.data.rows, all);
  Publish("s/other", "x");
  RunFor(500);
  EXPECT_EQ(position().next_offset, 20U);
  EXPECT_EQ(position().finished, 19U);
}

TEST_F(SinkWriter, NoRowIsMissingOrRepeatedThroughCrashesAndLostCommits) {
  std::mt19937 random(1);
  Texts good;
  Texts bad;
  settings.retry_max = settings.retry_min;
  for (int i = 0; i < 300; ++i) {
    const char kind = "!?......"[random() % 8];
    Publish("s/0", (kind == '.' ? good : bad).emplace_back(kind + std::to_string(i)));
    for (int step = 0; step < 3; ++step) {
      target.failure.kind = random() % 8 == 0 ? Result::Kind::kRetry : Result::Kind::kOk;
      target.commits_anyway = random() % 2 == 0;
      Step();
      if (random() % 15 == 0) Restart();
    }
    Pass(50);
  }
  target.failure = {};
  RunFor(1000);
  EXPECT_EQ(target.data.rows, good);
  EXPECT_EQ(ReadAll("q.dead"), bad);
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"),
              testing::Each(testing::AnyOf("bad", "no value?")));
}

TEST_F(SinkWriter, PausesLongerAfterEachFailureUntilTheRecordIsSkipped) {
  target.has_cursors = false;
  target.failure = {Result::Kind::kRetry, "status 500"};
  PublishNumbers("s/", 8);
  RunFor(1450);
  EXPECT_THAT(target.sizes, SizeIs(4));  // at 0, 100, 300 and 700 ms
  target.failure.retry_after_ms = 3'600'000;
  RunFor(30'000, 1000);
  EXPECT_THAT(target.sizes, SizeIs(5));
  RunFor(1000, 1000);
  EXPECT_THAT(target.sizes, SizeIs(6));
  EXPECT_EQ(writer->ListStates().at(0).kind, PartitionState::Kind::kRetrying);
  target.failure = {};
  writer->Skip();
  RunFor(0);
  EXPECT_THAT(target.data.rows, SizeIs(7));
  EXPECT_THAT(ReadAll("q.dead", "ternmq-reason"), ElementsAre("skipped: status 500"));
  EXPECT_EQ(writer->ListStates().at(0).kind, PartitionState::Kind::kRunning);
}

TEST_F(SinkWriter, TheNextLeaderDoesNotWriteADeadLetter) {
  Publish("s/0", "!");
  RunFor(50);
  ASSERT_EQ(position().dead_letters, 1U);
  ASSERT_EQ(position().next_offset, 0U);
  target.rejected = 'x';
  Restart();
  RunFor(600);
  EXPECT_THAT(target.data.rows, IsEmpty());
  EXPECT_EQ(position().next_offset, 1U);
}

TEST_F(SinkWriter, WritesNothingWhileItsSettingsAreNotInEffect) {
  settings.source.stream = "other";
  Restart();
  PublishNumbers("s/", 1);
  RunFor(100);
  EXPECT_THAT(target.sizes, IsEmpty());
}

TEST_F(SinkWriter, BatchesShrinkAfterATimeoutAndRegrowGradually) {
  settings.batch_messages = 64;
  target.size_max = 20;
  Texts all = PublishNumbers("s/", 64);
  RunFor(1000);
  EXPECT_EQ(target.data.rows, all);
  EXPECT_THAT(std::span(target.sizes).first(3), ElementsAre(64, 32, 16));
  target.size_max = SIZE_MAX;
  target.sizes.clear();
  PublishNumbers("s/", 600);
  RunFor(100);
  EXPECT_LT(target.sizes.front(), 32U);
  EXPECT_EQ(std::ranges::max(target.sizes), 64U);
}

TEST_F(SinkWriter, ManyRejectedRecordsDoNotCostAFullBatchEach) {
  settings.batch_messages = 200;
  for (int i = 0; i < 400; ++i) Publish("s/0", i % 10 == 5 ? "!" : "a");
  RunFor(100);
  EXPECT_THAT(target.data.rows, SizeIs(360));
  EXPECT_LT(std::accumulate(target.sizes.begin(), target.sizes.end(), std::size_t{0}), 2000U);
}

TEST_F(SinkWriter, OneSkipFindsTheCulprit) {
  settings.retry_min = settings.retry_max;
  for (const char* payload : {"a", "b", "c", "d", "e", "poison", "f", "g"}) Publish("s/0", payload);
  RunFor(100);
  ASSERT_TRUE(GetState().is_stuck);
  writer->Skip();
  RunFor(100);
  EXPECT_THAT(target.data.rows, ElementsAre("a", "b", "c", "d", "e", "f", "g"));
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("poison"));
  Publish("s/0", "poison");
  RunFor(100);
  EXPECT_TRUE(GetState().is_stuck);
}

TEST_F(SinkWriter, ADeferredRecordWaitsUntilItHoldsUpAWritableOne) {
  settings.retry_max = settings.retry_min;
  for (int i = 0; i < 3; ++i) Publish("s/0", "<early");
  RunFor(1000);
  EXPECT_EQ(GetState().last_error, "no partition");
  EXPECT_EQ(position().dead_letters, 0U);
  target.deferred = '>';
  RunFor(200);
  EXPECT_THAT(target.data.rows, SizeIs(3));

  // The writable one is beyond the buffer.
  for (int i = 0; i < 20; ++i) Publish("s/0", ">old");
  RunFor(500);
  for (int i = 0; i < 20; ++i) Publish("s/0", i < 19 ? ">old" : "new");
  RunFor(500);
  EXPECT_EQ(target.data.rows.back(), "new");
  EXPECT_EQ(position().dead_letters, 39U);
  RetryAll();
  RunFor(500);
  EXPECT_EQ(position().dead_letters, 78U);
  EXPECT_EQ(GetState().kind, PartitionState::Kind::kRunning);
}

TEST_F(SinkWriter, APartitionThatIsCreatedJustAfterAFailedWriteCostsNoRecord) {
  settings.retry_max = settings.retry_min;
  for (int i = 0; i < 2; ++i) Publish("s/0", "<early");
  RunFor(1000);
  target.after_write = [this] {
    if (target.sizes.back() == 1) target.deferred = '>';
  };
  RunFor(1000);
  EXPECT_THAT(target.data.rows, SizeIs(2));
  EXPECT_EQ(position().dead_letters, 0U);
}

TEST_F(SinkWriter, LateReadingsDoNotCostABacklogThatTheDeadLettersCannotHold) {
  settings.retry_max = settings.retry_min;
  defined.streams[3].retention.max_bytes = 2000;
  Define();
  Restart();
  const auto publish = [this](int count, const char* payload) {
    for (; count > 0; --count) Publish("s/0", payload);
    RunFor(1000);
  };
  for (int burst = 0; burst < 4; ++burst) {
    publish(40, "<now");
    publish(10, "late");
  }
  EXPECT_EQ(position().dead_letters, 0U);
  target.deferred = '>';
  RunFor(500);
  EXPECT_THAT(target.data.rows, SizeIs(200));

  publish(40, ">old");
  for (int sample = 0; sample < 3; ++sample) publish(5, "now");
  EXPECT_THAT(target.data.rows, SizeIs(215));
}

TEST_F(SinkWriter, SkippedRecordsAreCountedAndAreNoDeadLetters) {
  queue().filter = settings.source.filter = "s/#";
  settings.exclude = {"s/+/set"};
  Define();
  Restart();
  for (const auto if_missing : {config::SinkIfMissing::kDeadLetter, config::SinkIfMissing::kSkip}) {
    settings.if_missing = if_missing;
    Publish("s/0/set", "?");
    for (const char* payload : {"-", "a", "-", "?"}) Publish("s/0", payload);
    RunFor(1000);
  }
  EXPECT_THAT(target.data.rows, ElementsAre("a", "a"));
  EXPECT_THAT(ReadAll("q.dead"), ElementsAre("-", "-", "?", "?"));
  EXPECT_EQ(position().sink.history.skipped, 4U);
  EXPECT_EQ(position().next_offset, 10U);
}

TEST_F(SinkWriter, DeadLettersThatTheirLimitDeletesAreLost) {
  defined.streams[3].retention.max_bytes = 8000;
  Define();
  for (int i = 0; i < 40; ++i) Publish("s/0", std::string(400, '?'));
  RunFor(2000);
  EXPECT_GT(position().lost, 0U);
  EXPECT_EQ(position().lost + ReadAll("q.dead").size(), 40U);
}

TEST_F(SinkWriter, ABatchThatWasNotLoggedIsCountedByTheNextWriter) {
  RunFor(0);
  PublishNumbers("s/", 8);
  while (target.data.rows.empty()) Step();
  Restart();
  RunFor(100);
  EXPECT_EQ(position().finished, 8U);
}

TEST_F(SinkWriter, ItReadsNoMoreThanItsBufferAndOneLargeRecord) {
  shared.buffer_bytes = 8192;
  settings.batch_messages = 1000;
  RunFor(0);
  for (int i = 0; i < 100; ++i) Publish("s/0", std::string(i == 50 ? 100'000 : 1000, 'a'));
  RunFor(100);
  EXPECT_THAT(target.data.rows, SizeIs(100));
  EXPECT_LE(std::ranges::max(target.sizes), 17U);
}

TEST_F(SinkWriter, OnlyTheLeaderWritesAndNothingAgesOutMeanwhile) {
  stream().retention.max_age_ms = 1000;
  Define();
  Assign(false);
  Publish("s/0", "expired", 1);
  RunFor(5000, 1000);
  EXPECT_THAT(target.sizes, IsEmpty());
  EXPECT_EQ(TrySubscribe(Connect("thief"), "$queue/q"), 0x8F);
  Assign();
  RunFor(50);
  EXPECT_THAT(target.data.rows, ElementsAre("expired"));
}

}  // namespace
}  // namespace tern::sink
