// Valid `bridges`: their values, sources, display and reload.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/config/bridge_rules.h"
#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* kEveryBridgeKey = R"(bridges:
  - name: cloud
    addresses: ["mqtts://a.example.org:8884", "wss://[2001:db8::1]/x"]
    round_robin: true
    version: 5.0
    try_private: false
    loop_guard: false
    client_id: plant-7
    user_name: "line\nbreak"
    password_file: password
    bind: 192.0.2.7
    local_user: bridge
    tls: {ca: ca.crt, cert: c.crt, key: c.key, alpn: [mqtt, x], server_name: b, min_version: 1.3}
    session_expiry: 0
    keepalive: 2m
    reconnect: {min: 250ms, max: 5s}
    queue: {messages: 7, bytes: 2MiB, full: drop_oldest, keep_qos0: true}
    remote: {max_qos: 1, retain: false, max_packet_size: 128KiB, max_inflight: 16383, rate: 100}
    state: {topic: state/7, remote: false}
    topics:
      - {filter: "sensors/#", direction: both, qos: 1, local_prefix: "", remote_prefix: "plant7/"}
      - {direction: in, qos: 2, local_prefix: shadow, remote_prefix: $aws/shadow}
  - name: psk
    addresses: mqtts://a.example.org
    tls: {psk_file: psk}
    topics:
      - filter: $SYS/#
)";

class BridgeLoad : public ConfigFiles {
 protected:
  BridgeLoad() {
    for (const char* name : {"password", "ca.crt", "c.crt", "c.key", "psk"}) Write(name, "x");
  }

  static std::string FormatBridge(const std::string& name,
                                  const std::string& rules = "{filter: a}") {
    return "  - {name: " + name + ", addresses: [remote], topics: [" + rules + "]}\n";
  }

  static std::vector<std::string> DescribeChanges(const Loaded& before, const Loaded& after) {
    std::vector<std::string> lines;
    for (const Change& change : Changes(before.settings, after.settings)) {
      EXPECT_TRUE(change.reloadable) << change.key;
      lines.push_back(change.key + ": " + change.before + " -> " + change.after);
    }
    return lines;
  }
};

TEST_F(BridgeLoad, EveryKeyReachesItsMember) {
  const Loaded loaded = LoadText(kEveryBridgeKey);
  ASSERT_THAT(loaded.problems, IsEmpty());
  ASSERT_EQ(loaded.settings.bridges.size(), 2U);
  const Bridge expected{
      .name = "cloud",
      .addresses = {{"mqtts://a.example.org:8884", "a.example.org", 8884, "", true, false},
                    {"wss://[2001:db8::1]/x", "2001:db8::1", 443, "/x", true, true}},
      .round_robin = true,
      .version = BridgeVersion::k5,
      .try_private = false,
      .loop_guard = false,
      .client_id = "plant-7",
      .user_name = "line\nbreak",
      .password = "",
      .password_file = folder() / "password",
      .bind = "192.0.2.7",
      .local_user = "bridge",
      .tls = {folder() / "ca.crt",
              folder() / "c.crt",
              folder() / "c.key",
              {"mqtt", "x"},
              "b",
              "",
              "",
              "",
              TlsVersion::k13},
      .session_expiry = std::chrono::seconds(0),
      .keepalive = std::chrono::minutes(2),
      .reconnect = {std::chrono::milliseconds(250), std::chrono::seconds(5)},
      .queue = {7, 2U << 20U, QueueFull::kDropOldest, true},
      .remote = {1, false, 128U << 10U, 16383, 100},
      .state = {"state/7", false},
      .topics = {{"sensors/#", BridgeDirection::kBoth, 1, "", "plant7/"},
                 {"", BridgeDirection::kIn, 2, "shadow", "$aws/shadow"}}};
  EXPECT_TRUE(loaded.settings.bridges[0] == expected) << EffectiveYaml(loaded);
  EXPECT_EQ(loaded.settings.bridges[1].tls.psk_file, (folder() / "psk").string());
}

TEST_F(BridgeLoad, ClientIdAndStateTopicFollowTheName) {
  const Loaded loaded =
      LoadText("bridges:\n" + FormatBridge("a") + FormatBridge("b, client_id: c"));
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.bridges[0].client_id, "a");
  EXPECT_EQ(loaded.settings.bridges[0].state.topic, "$SYS/broker/connection/a/state");
  EXPECT_EQ(loaded.settings.bridges[1].state.topic, "$SYS/broker/connection/c/state");
}

TEST_F(BridgeLoad, VersionsHaveAliases) {
  for (const auto& [word, version] :
       {std::pair("auto", BridgeVersion::kAuto), std::pair("3.1.1", BridgeVersion::k311),
        std::pair("mqttv311", BridgeVersion::k311), std::pair("5", BridgeVersion::k5),
        std::pair("mqttv50", BridgeVersion::k5)}) {
    const Loaded loaded = LoadText("bridges:\n" + FormatBridge(std::string("a, version: ") + word));
    ASSERT_THAT(loaded.problems, IsEmpty());
    EXPECT_EQ(loaded.settings.bridges[0].version, version) << word;
  }
}

TEST_F(BridgeLoad, AnEmptyListIsValid) {
  for (const char* text : {"bridges: []\n", "bridges:\n#  - name: a\n"}) {
    const Loaded loaded = LoadText(text);
    EXPECT_THAT(loaded.problems, IsEmpty());
    EXPECT_TRUE(loaded.settings.bridges.empty());
  }
}

TEST_F(BridgeLoad, ManyRulesDoNotCountAgainstTheLimitOfOtherKeys) {
  std::string rules;
  for (int i = 0; i < 256; ++i) {
    rules += "{filter: a, direction: in, qos: 1, local_prefix: l, remote_prefix: r},";
  }
  std::string text = "bridges:\n";
  for (int i = 0; i < 7; ++i) text += FormatBridge(std::to_string(i), rules);
  const Loaded loaded = LoadText(text + "log: {level: warn}\n");
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.bridges.at(6).topics.size(), 256U);
}

TEST_F(BridgeLoad, EnvironmentAndSetOverrideTheFile) {
  const auto file =
      Write("ternmq.yaml", "bridges:\n" + FormatBridge("a", "{filter: a}, {filter: b}"));
  const Loaded loaded =
      Load({.file = file,
            .sets = {"bridges[0].addresses=x:1,ws://y", "bridges[0].topics[2].filter=c/#"},
            .environment = {{"TERNMQ_BRIDGES__0__TOPICS__1__QOS", "2"}}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  const Bridge& bridge = loaded.settings.bridges.at(0);
  ASSERT_EQ(bridge.addresses.size(), 2U);
  EXPECT_EQ(bridge.addresses[1].host, "y");
  EXPECT_EQ(bridge.topics.at(1).qos, 2);
  EXPECT_EQ(bridge.topics.at(2).filter, "c/#");

  const Loaded rules = Load({.file = file, .sets = {"bridges[0].topics=[{filter: z}]"}});
  EXPECT_TRUE(rules.settings.bridges.at(0).topics == std::vector<BridgeTopic>{{"z"}});
  EXPECT_FALSE(rules.origins.contains("bridges[0].topics[1].filter"));
  EXPECT_TRUE(
      Load({.file = file, .environment = {{"TERNMQ_BRIDGES", "[]"}}}).settings.bridges.empty());
}

TEST_F(BridgeLoad, VariablesApplyInNumericOrder) {
  Variables variables = {{"TERNMQ_BRIDGES", "[{name: a, addresses: b}]"}};
  for (int i = 11; i >= 0; --i) {
    variables.emplace_back("TERNMQ_BRIDGES__0__TOPICS__" + std::to_string(i) + "__FILTER",
                           std::to_string(i));
  }
  const Loaded loaded = Load({.environment = variables});
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(loaded.settings.bridges.at(0).topics.at(11).filter, "11");
}

TEST_F(BridgeLoad, TheEffectiveConfigurationLoadsAsItself) {
  const Loaded first = LoadText(kEveryBridgeKey);
  const std::string yaml = EffectiveYaml(first);
  const Loaded second = LoadText(yaml);
  ASSERT_THAT(second.problems, IsEmpty()) << yaml;
  EXPECT_TRUE(first.settings.bridges == second.settings.bridges) << yaml;
}

TEST_F(BridgeLoad, SettingsAreListedWithOriginAndAreInTheReference) {
  const std::vector<Effective> all = EffectiveSettings(LoadText(kEveryBridgeKey));
  const auto qos = std::ranges::find(all, "bridges[0].topics[1].qos", &Effective::key);
  ASSERT_TRUE(qos != all.end());
  EXPECT_EQ(qos->value, "2");
  EXPECT_THAT(qos->origin, testing::EndsWith("ternmq.yaml:22"));
  EXPECT_TRUE(qos->reloadable);
  EXPECT_THAT(
      Reference(),
      HasSubstr("| `bridges[].remote.max_inflight` | a number from 1 to 16383 | `256` | yes |"));
  EXPECT_THAT(Reference(),
              HasSubstr("| `bridges[].topics[].direction` | out, in or both | `out` |"));
}

TEST_F(BridgeLoad, ReloadMatchesBridgesByNameAndAppliesEverything) {
  Loaded running =
      LoadText("bridges:\n" + FormatBridge("a") + FormatBridge("b") + FormatBridge("c"));
  const Loaded next = LoadText("bridges:\n" + FormatBridge("b") +
                               FormatBridge("c, keepalive: 5", "{filter: z}") + FormatBridge("d"));
  EXPECT_THAT(DescribeChanges(running, next),
              ElementsAre("bridges: a,b,c -> b,c,d", "bridges[1].keepalive: 1m -> 5s",
                          "bridges[1].topics[0].filter: a -> z"));
  TakeOver(next.settings, running.settings);
  EXPECT_TRUE(running.settings.bridges == next.settings.bridges);
  EXPECT_THAT(DescribeChanges(running, next), IsEmpty());
}

TEST(BridgeRules, EchoingRulesOverlapOnTheRemoteSide) {
  using Pair = std::pair<std::size_t, std::size_t>;
  Bridge bridge;
  bridge.topics = {{"#", BridgeDirection::kIn, 0, "", "down/"},
                   {"#", BridgeDirection::kOut, 0, "", "up/"},
                   {"up/a", BridgeDirection::kOut}};
  EXPECT_EQ(FindEchoingRules(bridge), std::nullopt);
  bridge.topics.push_back({"+/status", BridgeDirection::kOut, 0, "local/", ""});
  EXPECT_EQ(FindEchoingRules(bridge), Pair(3, 0));
  bridge.topics = {{"a", BridgeDirection::kIn}, {"b", BridgeDirection::kBoth}};
  EXPECT_EQ(FindEchoingRules(bridge), Pair(1, 1));
}

}  // namespace
}  // namespace tern::config
