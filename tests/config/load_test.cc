#include "broker/config/load.h"

#include <gmock/gmock.h>

#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;
using testing::IsEmpty;

class ConfigLoad : public ConfigFiles {};

TEST_F(ConfigLoad, WithoutAFileOneLoopbackListenerServesAnonymousClients) {
  const Loaded loaded = Load({});
  EXPECT_THAT(loaded.problems, IsEmpty());
  ASSERT_EQ(loaded.settings.listeners.size(), 1U);
  EXPECT_EQ(loaded.settings.listeners[0].bind, (HostPort{"127.0.0.1", 1883}));
  EXPECT_EQ(loaded.settings.admin.http, (HostPort{"127.0.0.1", 8080}));
  EXPECT_EQ(loaded.settings.node.data_dir, "./data");
  EXPECT_TRUE(loaded.settings.auth.allow_anonymous);
  EXPECT_FALSE(loaded.settings.node.name.empty());
}

TEST_F(ConfigLoad, WithAFileNothingIsAnonymousUnlessItSaysSo) {
  const Loaded silent = LoadText("mqtt: {max_inflight: 5}\n");
  EXPECT_THAT(silent.problems, IsEmpty());
  EXPECT_FALSE(silent.settings.auth.allow_anonymous);
  EXPECT_THAT(silent.warnings, Contains(HasSubstr("no client can connect")));
  const Loaded saying = LoadText(kAnonymous);
  EXPECT_THAT(saying.problems, IsEmpty());
  EXPECT_TRUE(saying.settings.auth.allow_anonymous);
  EXPECT_THAT(saying.warnings, IsEmpty());
}

TEST_F(ConfigLoad, AnonymousByDefaultStaysOnLoopback) {
  const Loaded loaded = Load({.sets = {"listeners[0].bind=0.0.0.0:1883"}});
  EXPECT_THAT(OnlyProblem(loaded), HasSubstr("set auth.allow_anonymous explicitly"));
  const Loaded said =
      Load({.sets = {"listeners[0].bind=0.0.0.0:1883", "auth.allow_anonymous=true"}});
  EXPECT_THAT(said.problems, IsEmpty());
  EXPECT_THAT(said.warnings, Contains(HasSubstr("0.0.0.0:1883 is reachable")));
}

TEST_F(ConfigLoad, AcceptsTheKeysOfOlderLayoutsWithAWarning) {
  const Loaded loaded =
      Load({.sets = {"cluster.listen=127.0.0.1:7883", "cluster.seeds=[127.0.0.1:7883]",
                     "cluster.expect=3", "cluster.formats=5", "cluster.store_leaders=9"}});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_THAT(loaded.warnings, Contains(HasSubstr("keeps a copy in the folder before-upgrade")));
  EXPECT_THAT(loaded.warnings, Contains(HasSubstr("every shard has its own")));
}

TEST_F(ConfigLoad, AcceptsEveryFormatAndWarnsOfThoseThatAreNoLongerWritten) {
  for (int format = 0; format <= 13; ++format) {
    const Loaded loaded = Load({.sets = {"cluster.formats=" + std::to_string(format)}});
    EXPECT_THAT(loaded.problems, IsEmpty()) << format;
    EXPECT_EQ(
        testing::Value(loaded.warnings, Contains(HasSubstr("converts the data to format 12"))),
        format >= 1 && format <= 11)
        << format;
  }
}

TEST_F(ConfigLoad, ReadsEverySectionOfAFile) {
  const Loaded loaded = LoadText(R"(
node: {name: tern-0, data_dir: /var/lib/ternmq, threads: 3}
listeners:
  - {type: mqtt, bind: "127.0.0.1:1883", max_connections: 10}
  - bind: "[::1]:1884"
auth: {allow_anonymous: true}
mqtt:
  max_packet_size: 2MiB
  max_session_expiry: 1h
  queue_full: drop_oldest
  shared_subscriptions: {strategy: sticky}
  retain_available: false
admin: {http: off}
log: {level: debug, format: json}
)");
  EXPECT_THAT(loaded.problems, IsEmpty());
  const Settings& settings = loaded.settings;
  EXPECT_EQ(settings.node.name, "tern-0");
  EXPECT_EQ(settings.node.data_dir, "/var/lib/ternmq");
  EXPECT_EQ(settings.node.threads, 3U);
  ASSERT_EQ(settings.listeners.size(), 2U);
  EXPECT_EQ(settings.listeners[0].max_connections, 10U);
  EXPECT_EQ(settings.listeners[1].bind, (HostPort{"::1", 1884}));
  EXPECT_EQ(settings.mqtt.max_packet_size, 2U << 20U);
  EXPECT_EQ(settings.mqtt.max_session_expiry, std::chrono::hours(1));
  EXPECT_EQ(settings.mqtt.queue_full, QueueFull::kDropOldest);
  EXPECT_EQ(settings.mqtt.shared_subscriptions.strategy, SharedStrategy::kSticky);
  EXPECT_FALSE(settings.mqtt.retain_available);
  EXPECT_TRUE(settings.admin.http.empty());
  EXPECT_EQ(settings.log.level, log::Level::kDebug);
  EXPECT_EQ(settings.log.format, log::Format::kJson);
}

TEST_F(ConfigLoad, LaterSourcesOverrideEarlierOnes) {
  const auto file = Write("a.yaml",
                          "auth: {allow_anonymous: true}\n"
                          "mqtt: {max_inflight: 1, receive_maximum: 1, max_qos: 1}\n");
  const Loaded loaded =
      Load({.file = file,
            .sets = {"mqtt.max_qos=0", "mqtt.max_qos=2"},
            .environment = {{"TERNMQ_MQTT__RECEIVE_MAXIMUM", "2"}, {"TERNMQ_MQTT__MAX_QOS", "0"}}});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.mqtt.max_inflight, 1);
  EXPECT_EQ(loaded.settings.mqtt.max_grown_inflight, 0);
  EXPECT_EQ(loaded.settings.mqtt.receive_maximum, 2);
  EXPECT_EQ(loaded.settings.mqtt.max_qos, 2);
  EXPECT_THAT(loaded.origins.at("mqtt.max_inflight"), EndsWith("a.yaml:2"));
  EXPECT_EQ(loaded.origins.at("mqtt.receive_maximum"), "environment TERNMQ_MQTT__RECEIVE_MAXIMUM");
  EXPECT_EQ(loaded.origins.at("mqtt.max_qos"), "--set");
}

TEST_F(ConfigLoad, ListenersCanBeOverriddenAddedAndReplaced) {
  const Loaded changed =
      Load({.sets = {"listeners[0].bind=127.0.0.1:1", "listeners[1].bind=[::1]:2"}});
  EXPECT_THAT(changed.problems, IsEmpty());
  ASSERT_EQ(changed.settings.listeners.size(), 2U);
  EXPECT_EQ(changed.settings.listeners[1].bind, (HostPort{"::1", 2}));

  const Loaded replaced =
      Load({.sets = {"listeners=[{bind: \"127.0.0.1:5\"}, {bind: \"127.0.0.1:6\"}]"}});
  EXPECT_THAT(replaced.problems, IsEmpty());
  ASSERT_EQ(replaced.settings.listeners.size(), 2U);
  EXPECT_EQ(replaced.settings.listeners[0].bind.port, 5);

  const Loaded variable = Load({.environment = {{"TERNMQ_LISTENERS__1__BIND", "127.0.0.1:8"},
                                                {"TERNMQ_LISTENERS__0__BIND", "127.0.0.1:7"}}});
  EXPECT_THAT(variable.problems, IsEmpty());
  ASSERT_EQ(variable.settings.listeners.size(), 2U);
  EXPECT_EQ(variable.settings.listeners[0].bind.port, 7);
}

TEST_F(ConfigLoad, RelativePathsOfAFileAreRelativeToItsFolder) {
  Write("token", "token-token-token\n");
  const Loaded loaded = LoadText("admin: {token_file: token}\nnode: {data_dir: data}\n");
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.admin.token_file, (folder() / "token").string());
  EXPECT_EQ(loaded.settings.node.data_dir, (folder() / "data").string());
  EXPECT_EQ(Load({.sets = {"node.data_dir=data"}}).settings.node.data_dir, "data");
}

TEST_F(ConfigLoad, TheDefaultPacketSizeKeepsOlderConfigurationsValid) {
  const std::pair<const char*, std::uint32_t> cases[] = {
      {"storage.segment_bytes=16MiB", 7}, {"mqtt.max_output_bytes=1MiB", 1},
      {"mqtt.max_output_bytes=8MiB", 4},  {"mqtt.max_output_bytes=64GiB", 7},
      {"mqtt.max_queued_bytes=1KiB", 7},  {"cluster.formats=7", 7}};
  for (const auto& [set, mib] : cases) {
    const Loaded loaded = Load({.sets = {set}});
    EXPECT_THAT(loaded.problems, IsEmpty()) << set;
    EXPECT_EQ(loaded.settings.mqtt.max_packet_size, mib << 20U) << set;
  }
  EXPECT_EQ(Load({}).settings.storage.segment_bytes, 32U << 20U);
  EXPECT_EQ(Load({}).settings.mqtt.max_output_bytes, 16U << 20U);
}

TEST_F(ConfigLoad, LargePacketsEnlargeNoSegmentUnlessGrowingIsTurnedOff) {
  const std::string large = "mqtt.max_packet_size=256MiB";
  const Storage grown = Load({.sets = {large}}).settings.storage;
  EXPECT_TRUE(grown.grow_segments);
  EXPECT_EQ(grown.segment_bytes, 32U << 20U);
  for (const char* const set : {"storage.grow_segments=false", "storage.segment_bytes=512MiB"}) {
    const Loaded loaded = Load({.sets = {large, set}});
    EXPECT_THAT(loaded.problems, IsEmpty()) << set;
    EXPECT_FALSE(loaded.settings.storage.grow_segments) << set;
    EXPECT_GT(loaded.settings.storage.segment_bytes, 256U << 20U) << set;
  }
  EXPECT_FALSE(Load({}).settings.storage.grow_segments);
}

TEST_F(ConfigLoad, OnlyAddressesOfOneFamilyClash) {
  const auto clash = [](const std::string& first, const std::string& second) {
    return !Load({.sets = {"auth.allow_anonymous=false", "listeners[0].bind=" + first + ":1883",
                           second + ":1883"}})
                .ok();
  };
  EXPECT_FALSE(clash("0.0.0.0", "listeners[1].bind=[::]"));
  EXPECT_TRUE(clash("*", "listeners[1].bind=[::1]"));
  EXPECT_TRUE(clash("127.0.0.1", "listeners[1].bind=*"));
  EXPECT_TRUE(clash("0.0.0.0", "cluster.listen=[::]"));
}

TEST_F(ConfigLoad, LimitsAboveThePacketSizeFollowItUnlessGiven) {
  const Loaded loaded = Load({.sets = {"mqtt.max_packet_size=256MiB"}});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.mqtt.max_output_bytes, 512U << 20U);
  EXPECT_EQ(loaded.settings.mqtt.max_queued_bytes, 512U << 20U);
  EXPECT_THAT(Load({.sets = {"mqtt.max_packet_size=2MiB", "mqtt.max_output_bytes=1MiB"}}).problems,
              ElementsAre("--set: mqtt.max_output_bytes: 1MiB is less than one packet: "
                          "mqtt.max_packet_size is 2MiB"));
  EXPECT_EQ(Load({.sets = {"mqtt.max_queued_bytes=64KiB"}}).settings.mqtt.max_queued_bytes,
            64U << 10U);
}

TEST_F(ConfigLoad, StorageBuffersFollowTheMemoryBudget) {
  const auto buffers_mib = [](const std::string& memory) {
    const Loaded loaded = Load({.sets = {"node.memory=" + memory}});
    EXPECT_THAT(loaded.warnings, testing::SizeIs(memory == "1" ? 1 : 0));
    const Storage& storage = loaded.settings.storage;
    return std::vector{storage.journal_bytes >> 20U, storage.young_bytes >> 20U,
                       storage.table_memory >> 20U, storage.queue_memory >> 20U};
  };
  EXPECT_THAT(buffers_mib("1"), ElementsAre(16U, 2U, 8U, 2U));
  EXPECT_THAT(buffers_mib("256MiB"), ElementsAre(32U, 16U, 32U, 16U));
  EXPECT_THAT(buffers_mib("2GiB"), ElementsAre(256U, 128U, 64U, 128U));
  EXPECT_THAT(buffers_mib("1024TiB"), ElementsAre(256U, 128U, 64U, 128U));
}

TEST_F(ConfigLoad, StorageBuffersThatAreSetStayAndWarnIfTheyDoNotFit) {
  const Loaded fits = Load({.sets = {"node.memory=256MiB", "storage.queue_memory=32MiB"}});
  EXPECT_EQ(fits.settings.storage.queue_memory, 32U << 20U);
  EXPECT_THAT(fits.warnings, IsEmpty());
  EXPECT_EQ(fits.origins.at("storage.young_bytes"), "for node.memory");
  const Loaded large = Load({.sets = {"node.memory=256MiB", "storage.journal_bytes=256MiB"}});
  EXPECT_THAT(large.problems, IsEmpty());
  EXPECT_EQ(large.settings.storage.journal_bytes, 256U << 20U);
  EXPECT_THAT(large.warnings, ElementsAre(HasSubstr("unset storage.journal_bytes, or raise")));
}

TEST_F(ConfigLoad, AMemoryBudgetThatIsTooSmallIsAWarning) {
  const auto warnings = [](std::vector<std::string> sets) {
    const Loaded loaded = Load({.sets = std::move(sets)});
    EXPECT_THAT(loaded.problems, IsEmpty());
    return loaded.warnings;
  };
  EXPECT_THAT(warnings({"node.memory=96"}), ElementsAre(HasSubstr("budget is 96 bytes")));
  EXPECT_THAT(
      warnings({"node.memory=96MiB"}),
      ElementsAre(HasSubstr("of mqtt.max_queued_bytes and mqtt.retain_max_bytes, clients")));
  EXPECT_THAT(warnings({"node.memory=96MiB", "mqtt.max_queued_bytes=8MiB"}),
              ElementsAre(HasSubstr("default of mqtt.retain_max_bytes, clients")));
  EXPECT_THAT(warnings({"node.memory=160MiB"}), IsEmpty());
  EXPECT_THAT(
      warnings({"node.memory=96MiB", "mqtt.max_queued_bytes=8MiB", "mqtt.retain_max_bytes=16MiB"}),
      IsEmpty());
}

TEST_F(ConfigLoad, DurableQueuesAreLongerUnlessALimitIsSet) {
  const auto limits = [](std::vector<std::string> sets) {
    const Mqtt mqtt = Load({.sets = std::move(sets)}).settings.mqtt;
    return std::vector<std::uint64_t>{mqtt.max_queued_messages, mqtt.max_queued_bytes >> 20U,
                                      mqtt.durable_queue_messages, mqtt.durable_queue_bytes >> 20U};
  };
  EXPECT_THAT(limits({}), ElementsAre(10'000U, 64U, 500'000U, 1024U));
  EXPECT_THAT(limits({"mqtt.max_packet_size=256MiB"}), ElementsAre(10'000U, 512U, 500'000U, 1024U));
  EXPECT_THAT(limits({"mqtt.max_queued_messages=10000", "mqtt.max_queued_bytes=2MiB"}),
              ElementsAre(10'000U, 2U, 10'000U, 2U));
  EXPECT_THAT(limits({"mqtt.max_queued_messages=5", "mqtt.durable_queue_messages=7"}),
              ElementsAre(5U, 64U, 7U, 1024U));
}

TEST_F(ConfigLoad, VariablesOfKubernetesForAServiceOfThisNameAreNotOurs) {
  const Loaded loaded = Load({.environment = {{"TERNMQ_SERVICE_HOST", "10.0.0.1"},
                                              {"TERNMQ_PORT", "tcp://10.0.0.1:1883"},
                                              {"TERNMQ_PORT_1883_TCP_ADDR", "10.0.0.1"},
                                              {"HOME", "/"}}});
  EXPECT_THAT(loaded.problems, IsEmpty());
}

TEST_F(ConfigLoad, TheEffectiveConfigurationLoadsAsItself) {
  Loaded first =
      Load({.sets = {"mqtt.max_packet_size=3MiB", "listeners[0].max_connections=7",
                     "log.level=warn", "admin.http=off", "node.data_dir=/var/lib/ternmq"}});
  ASSERT_TRUE(first.ok());
  const std::string yaml = EffectiveYaml(first);
  EXPECT_THAT(yaml, HasSubstr("# --set"));
  EXPECT_THAT(yaml, HasSubstr("# default"));
  const Loaded second = LoadText(yaml);
  EXPECT_THAT(second.problems, IsEmpty()) << yaml;
  EXPECT_THAT(Changes(first.settings, second.settings), IsEmpty()) << yaml;
}

TEST_F(ConfigLoad, ChangesSayWhatCanBeTakenOverWhileRunning) {
  const Settings before = Load({}).settings;
  const Settings after =
      Load({.sets = {"log.level=debug", "listeners[0].bind=127.0.0.1:1"}}).settings;
  const std::vector<Change> changes = Changes(before, after);
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].key, "log.level");
  EXPECT_EQ(changes[0].after, "debug");
  EXPECT_TRUE(changes[0].reloadable);
  EXPECT_EQ(changes[1].key, "listeners[0].bind");
  EXPECT_FALSE(changes[1].reloadable);
}

TEST_F(ConfigLoad, LimitsBudgetAndLogLevelAreTakenOverAndNothingElse) {
  Settings running = Load({.sets = {"node.memory=1025MiB"}}).settings;  // the same storage buffers
  const Loaded loaded = Load(
      {.sets = {"limits.connect_rate=7", "limits.flapping_window=2m",
                "limits.publish_bytes_rate=1MiB", "limits.ban_file=/dev/null", "node.memory=1GiB",
                "log.level=warn", "node.threads=3", "auth.acl_file=/acl", "mqtt.max_qos=1"}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  TakeOver(loaded.settings, running);
  EXPECT_EQ(running.limits.connect_rate, 7U);
  EXPECT_EQ(running.limits.flapping_window, std::chrono::minutes(2));
  EXPECT_EQ(running.limits.publish_bytes_rate, 1U << 20U);
  EXPECT_EQ(running.limits.ban_file, "/dev/null");
  EXPECT_EQ(running.node.memory, 1U << 30U);
  EXPECT_EQ(running.log.level, log::Level::kWarn);
  std::vector<std::string> pending;
  for (const Change& change : Changes(running, loaded.settings)) {
    EXPECT_FALSE(change.reloadable) << change.key;
    pending.push_back(change.key);
  }
  EXPECT_THAT(pending, ElementsAre("node.threads", "auth.acl_file", "mqtt.max_qos"));
}

TEST_F(ConfigLoad, TheReferenceNamesEveryKeyOfTheContract) {
  const std::string reference = Reference();
  for (const char* key : {"node.name",
                          "node.data_dir",
                          "node.threads",
                          "node.workers",
                          "node.memory",
                          "listeners[].type",
                          "listeners[].bind",
                          "listeners[].path",
                          "listeners[].proxy_protocol",
                          "listeners[].max_connections",
                          "listeners[].tls.cert",
                          "listeners[].tls.key",
                          "listeners[].tls.client_ca",
                          "listeners[].tls.require_client_cert",
                          "auth.allow_anonymous",
                          "auth.password_file",
                          "auth.acl_file",
                          "mqtt.max_packet_size",
                          "mqtt.max_inflight",
                          "mqtt.receive_maximum",
                          "mqtt.max_queued_messages",
                          "mqtt.queue_full",
                          "mqtt.max_session_expiry",
                          "mqtt.max_keepalive",
                          "mqtt.topic_alias_maximum",
                          "mqtt.max_topic_levels",
                          "mqtt.retain_available",
                          "mqtt.shared_subscriptions.strategy",
                          "cluster.listen",
                          "cluster.advertise",
                          "cluster.seeds",
                          "cluster.expect",
                          "cluster.shards",
                          "cluster.replication_factor",
                          "cluster.tls.cert",
                          "cluster.tls.key",
                          "cluster.tls.ca",
                          "storage.sync",
                          "storage.journal_bytes",
                          "storage.segment_bytes",
                          "storage.checkpoint_interval",
                          "storage.table_memory",
                          "storage.free_bytes_min",
                          "storage.young_bytes",
                          "admin.http",
                          "admin.token_file",
                          "log.level",
                          "log.format"}) {
    EXPECT_THAT(reference, HasSubstr("| `" + std::string(key) + "` |"));
  }
}

TEST_F(ConfigLoad, ValuesAreReadAsPeopleTypeThem) {
  const Loaded loaded = Load(
      {.file = Write("ternmq.yaml",
                     "\uFEFF# saved with CR\rauth: {allow_anonymous: True}\rlog: {level: DEBUG}\r"
                     "node: {memory: 2Gi}\rlisteners: [{bind: 22010}]\radmin: {http: OFF}\r"
                     "storage: {sync: \"Interval:0.5s\"}\r"),
       .sets = {"mqtt.progress_timeout=1h30m", "listeners[0].type=WS",
                "listeners[0].allowed_origins=https://a.example, https://b.example"},
       .environment = {{"TERNMQ_MQTT__MAX_PACKET_SIZE", "64KB\n"}}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  const Settings& settings = loaded.settings;
  EXPECT_TRUE(settings.auth.allow_anonymous);
  EXPECT_EQ(settings.log.level, log::Level::kDebug);
  EXPECT_EQ(settings.node.memory, 2ULL << 30U);
  EXPECT_EQ(settings.listeners[0].bind, (HostPort{"0.0.0.0", 22010}));
  EXPECT_THAT(settings.listeners[0].allowed_origins,
              ElementsAre("https://a.example", "https://b.example"));
  EXPECT_TRUE(settings.admin.http.empty());
  EXPECT_EQ(settings.storage.sync.interval, std::chrono::milliseconds(500));
  EXPECT_EQ(settings.mqtt.progress_timeout, std::chrono::minutes(90));
  EXPECT_EQ(settings.mqtt.max_packet_size, 64'000U);
}

TEST_F(ConfigLoad, APortAloneDoesNotExposeAnonymousAccess) {
  EXPECT_THAT(OnlyProblem(Load({.sets = {"listeners[0].bind=1883"}})),
              HasSubstr("set auth.allow_anonymous explicitly"));
}

TEST_F(ConfigLoad, ATabInTheIndentationIsNamed) {
  EXPECT_THAT(OnlyProblem(LoadText("auth:\n\tallow_anonymous: true\n")),
              HasSubstr("line 2 is indented with a tab"));
}

TEST_F(ConfigLoad, ANoBreakSpaceInPlaceOfSyntaxIsNamed) {
  for (const char* text :
       {"log:\n  level:\u00a0warn\n  format: json\n", "log:\n  level:\u00a0warn\n",
        "log:\n\u00a0\u00a0level: warn\n", "log:\n  level: \u00a0warn\n"}) {
    EXPECT_THAT(LoadText(text).problems,
                testing::Contains(testing::ContainsRegex("yaml:2: .*no-break space")))
        << text;
  }
  EXPECT_THAT(OnlyProblem(LoadText("node: {data_dir: a\u00a0b} #\u00a0\nlog: {level: x}\n")),
              HasSubstr("log.level"));
}

TEST_F(ConfigLoad, WarningIsALogLevel) {
  EXPECT_EQ(LoadText("log.level: WARNING\n").settings.log.level, log::Level::kWarn);
}

TEST_F(ConfigLoad, TildeIsTheHomeDirectoryUnlessTheLiteralPathExists) {
  const char* original = getenv("HOME");
  const std::string saved = original != nullptr ? original : "";
  setenv("HOME", "/home/tern", 1);
  const std::string text = std::string(kAnonymous) + "node: {data_dir: ~/data}\n";
  EXPECT_EQ(LoadText(text).settings.node.data_dir, "/home/tern/data");
  std::filesystem::create_directories(folder() / "~/data");
  const Loaded upgraded = LoadText(text);
  EXPECT_EQ(upgraded.settings.node.data_dir, (folder() / "~/data").string());
  EXPECT_THAT(upgraded.warnings, ElementsAre(HasSubstr("a directory named '~'")));
  setenv("HOME", saved.c_str(), 1);
}

TEST_F(ConfigLoad, ABanThatIsProbablyMistypedIsAWarning) {
  Write("bans", "user bob #left\n");
  const Loaded loaded = LoadText(std::string(kAnonymous) + "limits: {ban_file: bans}\n");
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_THAT(loaded.warnings, ElementsAre(HasSubstr("bans:1: '#' and the text after it")));
}

}  // namespace
}  // namespace tern::config
