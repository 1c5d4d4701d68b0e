// `streams`, `queues` and `sinks` in the configuration.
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
using testing::Not;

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
      {"streams: [{name: s, tenant: +, filters: a}]", "streams[0].tenant: \"+\" is not valid"},
      {"streams: [{name: s, tenant: a, filters: $tenant/b/c}]", "written without $tenant"},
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

TEST_F(StreamConfig, SinksAreReadAndShown) {
  const std::string secret = Write("secret", "x").string();
  const Loaded loaded = LoadLists(R"(
streams: [{name: s, filters: a/#}]
sinks:
  - {name: p, filter: b, partitions: 2, batch: {messages: 5, bytes: 2KiB, wait: 0}, retry: {max: 2s},
     postgresql: {url: "postgresql://h/d", password_file: secret, table: t, columns: {z: " {1}", 'a.b"': "{2}"}}}
  - {name: h, stream: s, start: latest, http: {url: "https://h/", format: raw, tls: {ca: secret}}})");
  ASSERT_THAT(loaded.problems, IsEmpty());
  std::vector<Sink> expected(2);
  expected[0].source = {.name = "p", .filter = "b", .partitions = 2, .is_sink = true};
  expected[0].batch_messages = 5;
  expected[0].batch_bytes = 2048;
  expected[0].batch_wait = {};
  expected[0].retry_max = milliseconds(2000);
  expected[0].postgresql = {
      "postgresql://h/d", secret, "t", "ternmq_offsets", {{"z", " {1}"}, {"a.b\"", "{2}"}}, {}, {}};
  expected[1].source = {
      .name = "h", .stream = "s", .start = streams::QueueStart::kLatest, .is_sink = true};
  expected[1].http = {"https://h/", SinkHttpFormat::kRaw, "", {secret, "", ""}};
  EXPECT_TRUE(loaded.settings.sinks == expected);
  EXPECT_THAT(EffectiveYaml(loaded), Not(HasSubstr("kafka")));
  const Loaded again = LoadText(EffectiveYaml(loaded));
  EXPECT_THAT(again.problems, IsEmpty());
  EXPECT_TRUE(again.settings.sinks == expected);
}

TEST_F(StreamConfig, EachMistakeInASinkIsOneProblem) {
  std::string columns;
  for (int i = 0; i < 260; ++i) columns += std::to_string(i) + ": x, ";
  std::string sinks = "filter: a, http: {url: u}";
  for (int i = 0; i < 70; ++i)
    sinks.append("}, {filter: a, http: {url: u}, name: ").append(std::to_string(i));
  const std::pair<std::string, const char*> cases[] = {
      {"filter: a", "sinks[0]: expected exactly one of"},
      {"filter: a, http: {url: u}, postgresql: {table: t}", "sinks[0]: expected exactly one of"},
      {"filter: a, postgres: {url: u}", "did you mean sinks[0].postgresql?"},
      {"filter: a, postgresql: {table: t}", "sinks[0].postgresql.url: is required"},
      {"filter: a, postgresql: {columns: {t: {time}}}", "expected a template in quotes"},
      {"filter: a, postgresql: {columns: [t]}", "expected names with templates"},
      {"filter: a, postgresql: {columns: {" + columns + "}}", "columns.256: exceeds the limit"},
      {"filter: a, http: {url: u, headers_file: none}", "none cannot be read"},
      {"filter: a, http: {url: u}, retry: {min: 1h}", "sinks[0].retry.min: must not exceed"},
      {"http: {url: u}", "sinks[0].filter: is required without stream"},
      {"http: {url: u}, stream: s, max_bytes: 1MiB", "sinks[0].max_bytes: cannot be combined"},
      {"http: {url: u}, filter: a}, {name: s, http: {url: u}", "sinks[1].name: another"},
      {sinks, "sinks[64]: exceeds the limit of 64 sinks"}};
  for (const auto& [text, problem] : cases) {
    EXPECT_THAT(
        LoadLists("streams: [{name: s, filters: a}]\nsinks: [{name: k, " + text + "}]").problems,
        ElementsAre(HasSubstr(problem)))
        << text;
  }
}

TEST_F(StreamConfig, OverridesReplaceAMappingOrOneOfItsEntries) {
  const Loaded loaded = Load(
      {.sets = {"sinks[0].influxdb.tags={c: d}", "sinks[0].influxdb.fields.a={1}"},
       .environment = {
           {"TERNMQ_SINKS",
            "[{name: k, filter: a, influxdb: {url: u, tags: {a: b}, fields: {a: b, c: d}}}]"}}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.sinks[0].influxdb.tags, (SinkMapping{{"c", "d"}}));
  EXPECT_EQ(loaded.settings.sinks[0].influxdb.fields, (SinkMapping{{"a", "{1}"}, {"c", "d"}}));
}

TEST_F(StreamConfig, CredentialsInTheUrlOfASinkAreNeverShown) {
  const auto load = [this](const std::string& url) {
    return LoadLists("sinks: [{name: k, filter: a, http: {url: '" + url + "'}}]");
  };
  for (const char* url :
       {"http://hunter2:hunter2@h/?a", "http://h/?p=hunter2", "http://h?p=@hunter2"}) {
    const Loaded loaded = load(url);
    EXPECT_THAT(EffectiveYaml(loaded), Not(HasSubstr("hunter2")));
    for (const Effective& each : EffectiveSettings(loaded)) {
      EXPECT_THAT(each.value, Not(HasSubstr("hunter2")));
    }
    EXPECT_THAT(Changes(load("http://h/?a").settings, loaded.settings),
                ElementsAre(testing::FieldsAre("sinks[0].http.url", "http://h/?***",
                                               Not(HasSubstr("hunter2")), true)));
  }
}

TEST_F(StreamConfig, EntriesAreMatchedByTenantAndName) {
  const Loaded loaded =
      LoadLists("streams: [{name: s, filters: a}, {name: s, tenant: t, filters: b}]");
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(LoadText(EffectiveYaml(loaded)).settings.streams, loaded.settings.streams);
  Settings next = loaded.settings;
  next.streams.erase(next.streams.begin());
  EXPECT_THAT(Changes(loaded.settings, next),
              ElementsAre(testing::FieldsAre("streams", "s,t:s", "t:s", true)));
}

}  // namespace
}  // namespace tern::config
