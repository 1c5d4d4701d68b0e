// `streams` and `queues` in the configuration.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using std::chrono::milliseconds;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class StreamConfig : public ConfigFiles {
 protected:
  Loaded LoadLists(const std::string& text) {
    return LoadText("auth: {allow_anonymous: true}\n" + text);
  }
};

TEST_F(StreamConfig, AllKeysAreReadAndShown) {
  const Loaded loaded = LoadLists(R"(
streams:
  - {name: s, filters: [a/#, b], partitions: 4, max_age: never, max_bytes: 8KiB, full: refuse, keep_qos0: false}
queues:
  - {name: q, filter: c/#, partitions: 2, max_bytes: 4KiB, full: drop_oldest, order: topic, ack_timeout: 2s,
     retry: {attempts: 3, min: 5ms, max: 4s}, dead_letters: {max_age: 1h, max_bytes: 2KiB}}
  - {name: r, filter: b, stream: s, start: latest})");
  ASSERT_THAT(loaded.problems, IsEmpty());
  using streams::QueueSpec, streams::QueueStart, streams::WhenFull;
  EXPECT_THAT(loaded.settings.streams,
              ElementsAre(streams::StreamSpec{
                  "s", {"a/#", "b"}, 4, streams::kNoMaxAge, 8192, WhenFull::kRefuse, false}));
  EXPECT_THAT(
      loaded.settings.queues,
      ElementsAre(
          QueueSpec{"q", "c/#", "", 2, 4096, WhenFull::kDropOldest, QueueStart::kEarliest,
                    streams::QueueOrder::kTopic, milliseconds(2000), 3, milliseconds(5),
                    milliseconds(4000), std::chrono::hours(1), 2048},
          QueueSpec{.name = "r", .filter = "b", .stream = "s", .start = QueueStart::kLatest}));
  const Loaded again = LoadText(EffectiveYaml(loaded));
  EXPECT_THAT(again.problems, IsEmpty());
  EXPECT_EQ(again.settings.streams, loaded.settings.streams);
  EXPECT_EQ(again.settings.queues, loaded.settings.queues);
}

TEST_F(StreamConfig, EachMistakeIsOneProblemThatNamesItsKey) {
  const std::string queue = "streams: [{name: s, filters: a/#}]\nqueues: [{name: q, ";
  const std::pair<std::string, const char*> cases[] = {
      {"streams: {name: s}", "streams: expected a list of streams"},
      {"streams: [{filters: a}]", "streams[0].name: is required"},
      {"streams: [{name: a/b, filters: a}]", "streams[0].name: \"a/b\" is not valid"},
      {"streams: [{name: .., filters: a}]", "streams[0].name: must not be"},
      {"streams: [{name: s.dead, filters: a}]", "streams[0].name: the suffix .dead"},
      {"streams: [{name: s}]", "streams[0].filters: expected 1 to 16"},
      {"streams: [{name: s, filters: [a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q]}]", "expected 1 to 16"},
      {"streams: [{name: s, filters: a/#/b}]", "streams[0].filters: \"a/#/b\" is not valid"},
      {"streams: [{name: s, filters: $queue/a}]", "without $share, $stream or $queue"},
      {"streams: [{name: s, filters: " + std::string(32, '/') + "}]", "more than 32 levels"},
      {"streams: [{name: s, filters: a, max_age: 0}]", "streams[0].max_age: \"0\" is not valid"},
      {"streams: [{name: s, filters: a, max_bytes: 10}]",
       "streams[0].max_bytes: expected at least"},
      {"streams: [{name: s, filters: a}]\nqueues: [{name: s, filter: a}]",
       "queues[0].name: another"},
      {queue + "}]", "queues[0].filter: is required"},
      {queue + "filter: a, retry: {atempts: 1}}]", "did you mean queues[0].retry.attempts?"},
      {queue + "filter: a, retry: {min: 1h}}]", "queues[0].retry.min: must not exceed"},
      {queue + "filter: a, start: latest}]", "queues[0].start: requires stream"},
      {queue + "filter: b, stream: s}]", "queues[0].filter: matches no topic of stream \"s\""},
      {queue + "filter: a, stream: s, partitions: 2}]", "queues[0].partitions: cannot be combined"},
      {queue + "filter: a}, {name: r, filter: a, stream: q}]",
       "queues[1].stream: stream \"q\" belongs"}};
  for (const auto& [text, problem] : cases) {
    EXPECT_THAT(LoadLists(text).problems, ElementsAre(HasSubstr(problem))) << text;
  }
}

TEST_F(StreamConfig, AQueueMayNameAStreamThatIsCreatedAtRunTime) {
  const Loaded loaded = LoadLists("queues: [{name: q, filter: a, stream: s}]");
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_THAT(loaded.warnings,
              Contains(HasSubstr("queues[0].stream: stream \"s\" does not exist")));
}

TEST_F(StreamConfig, OverridesAreReloadableChanges) {
  const Variables environment{{"TERNMQ_STREAMS", "[{name: s, filters: a}]"}};
  Settings running = Load({.environment = environment}).settings;
  const Settings next =
      Load({.sets = {"streams[0].max_age=never"}, .environment = environment}).settings;
  EXPECT_THAT(Changes(running, next),
              ElementsAre(testing::FieldsAre("streams[0].max_age", "7d", "never", true)));
  TakeOver(next, running);
  EXPECT_EQ(running.streams, next.streams);
}

}  // namespace
}  // namespace tern::config
