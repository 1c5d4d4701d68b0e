// What is wrong is named with its place and key, and nothing is ignored.
#include <gmock/gmock.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::Each;
using testing::HasSubstr;
using testing::SizeIs;

class ConfigProblems : public ConfigFiles {};

struct BadText {
  const char* name;
  const char* text;     // of the file, below a first line that allows anonymous clients
  const char* problem;  // without the name of the file
};

class BadFile : public ConfigFiles, public testing::WithParamInterface<BadText> {};

TEST_P(BadFile, IsRefusedWithLineAndKey) {
  const Loaded loaded = LoadText(std::string(kAnonymous) + GetParam().text);
  EXPECT_EQ(OnlyProblem(loaded), (folder() / "ternmq.yaml").string() + GetParam().problem);
}

INSTANTIATE_TEST_SUITE_P(
    Config, BadFile,
    testing::Values(
        BadText{"UnknownKey", "mqtt:\n  max_inflght: 3\n",
                ":3: mqtt.max_inflght: unknown key; did you mean mqtt.max_inflight?"},
        BadText{"UnknownKeyLikeNoOther", "mqtt:\n  colour: red\n", ":3: mqtt.colour: unknown key"},
        BadText{"UnknownSectionIsNamedOnce", "mqqt:\n  max_inflight: 3\n  max_qos: 1\n",
                ":2: mqqt: unknown key; did you mean mqtt?"},
        BadText{"KeyInTheWrongSection", "max_inflight: 3\n",
                ":2: max_inflight: unknown key; did you mean mqtt.max_inflight?"},
        BadText{"UnknownListenerKey",
                "listeners:\n  - {bind: \"127.0.0.1:1\"}\n  - bnd: \"127.0.0.1:2\"\n    bind: "
                "\"127.0.0.1:3\"\n",
                ":4: listeners[1].bnd: unknown key; did you mean listeners[1].bind?"},
        BadText{"WrongType", "mqtt:\n  max_inflight: many\n",
                ":3: mqtt.max_inflight: \"many\" is not valid; expected a number from 1 to 65535"},
        BadText{"OutOfRange", "mqtt: {max_qos: 3}\n",
                ":2: mqtt.max_qos: \"3\" is not valid; expected a number from 0 to 2"},
        BadText{"WrongSize", "mqtt: {max_packet_size: 1GiB}\n",
                ":2: mqtt.max_packet_size: \"1GiB\" is not valid; expected a size from 128 to "
                "268435460"},
        BadText{"WrongDuration", "mqtt: {connect_timeout: 1 week}\n",
                ":2: mqtt.connect_timeout: \"1 week\" is not valid; expected a duration from 100ms "
                "to 10m"},
        BadText{
            "WrongWord", "mqtt: {queue_full: drop}\n",
            ":2: mqtt.queue_full: \"drop\" is not valid; expected reject_newest or drop_oldest"},
        BadText{"WrongZone", "node: {zone: eu west}\n",
                ":2: node.zone: \"eu west\" is not valid; expected up to 64 letters, digits, '.', "
                "'_' and '-'"},
        BadText{"StandaloneArbiter", "node: {role: arbiter}\n",
                ":2: node.role: is arbiter, but cluster.seeds is empty; list the cluster's nodes "
                "there"},
        BadText{"WrongAddress", "admin: {http: 80800}\n",
                ":2: admin.http: \"80800\" is not valid; expected ADDRESS:PORT, for example "
                "127.0.0.1:8080 or [::1]:8080, or off"},
        BadText{"NoValue", "mqtt:\n  max_qos:\n",
                ":3: mqtt.max_qos: has no value; expected a number from 0 to 2"},
        BadText{"ListForOne", "mqtt: {max_qos: [1, 2]}\n",
                ":2: mqtt.max_qos: is a list; expected a number from 0 to 2"},
        BadText{"SectionForOne", "mqtt: {max_qos: {a: 1}}\n",
                ":2: mqtt.max_qos: must not have nested keys; expected a number from 0 to 2"},
        BadText{"OneForSection", "mqtt: 5\n", ":2: mqtt: is a section; expected nested keys"},
        BadText{"OneForListeners", "listeners: \"127.0.0.1:1883\"\n",
                ":2: listeners: expected a list of listeners, for example "
                "[{type: mqtt, bind: \"127.0.0.1:1883\"}]"},
        BadText{"TextsForListeners", "listeners: [\"127.0.0.1:1883\"]\n",
                ":2: listeners: expected a list of listeners, for example "
                "[{type: mqtt, bind: \"127.0.0.1:1883\"}]"},
        BadText{"NoListeners", "listeners: []\n", ":2: listeners: expected at least one listener"},
        BadText{"ListenerWithoutAddress", "listeners:\n  - {type: mqtt}\n",
                ":3: listeners[0].bind: is required, for example 127.0.0.1:1883"},
        BadText{"KeyTwice", "mqtt:\n  max_qos: 1\n  max_qos: 2\n",
                ":4: mqtt.max_qos: duplicate key, first set in line 3"},
        BadText{"ClashingListeners",
                "listeners:\n  - {bind: \"127.0.0.1:1883\"}\n  - {bind: \"0.0.0.0:1883\"}\n",
                ":4: listeners[1].bind: 0.0.0.0:1883 clashes with listeners[0].bind, which is "
                "127.0.0.1:1883"},
        BadText{"ClashingAdmin", "admin: {http: \"127.0.0.1:1883\"}\n",
                ":2: admin.http: 127.0.0.1:1883 clashes with listeners[0].bind, which is "
                "127.0.0.1:1883"},
        BadText{"KeepAlivesCrossed", "mqtt: {min_keepalive: 60, max_keepalive: 30}\n",
                ":2: mqtt.min_keepalive: is longer than mqtt.max_keepalive"},
        BadText{"WatermarkAboveLimit", "mqtt: {output_high_water: 32MiB}\n",
                ":2: mqtt.output_high_water: is more than mqtt.max_output_bytes"},
        BadText{"PublicAdminWithoutToken", "admin: {http: \"0.0.0.0:8080\"}\n",
                ":2: admin.http: 0.0.0.0:8080 is reachable from other machines and needs "
                "admin.token_file"},
        BadText{"AdminOnBothFamiliesWithoutToken", "admin: {http: \"*:8080\"}\n",
                ":2: admin.http: *:8080 is reachable from other machines and needs "
                "admin.token_file"},
        BadText{"AdminCertificateWithoutKey", "admin: {tls: {cert: a.crt}}\n",
                ":2: admin.tls.cert: requires admin.tls.key"},
        BadText{"ForwardedForWithoutWebSocket",
                "listeners: [{bind: \"127.0.0.1:1883\", forwarded_for_from: [10.0.0.0/8]}]\n",
                ":2: listeners[0].forwarded_for_from: applies only to listeners of type ws or wss; "
                "others use proxy_protocol"},
        BadText{
            "MissingTokenFile", "admin: {token_file: /nonexistent/token}\n",
            ":2: admin.token_file: /nonexistent/token: cannot be read: No such file or directory"},
        BadText{"OriginsWithoutWebSocket",
                "listeners: [{bind: \"127.0.0.1:1\", allowed_origins: \"https://a\"}]\n",
                ":2: listeners[0].allowed_origins: applies only to listeners of type ws or wss"},
        BadText{"OriginWithAPath",
                "listeners: [{type: ws, bind: \"127.0.0.1:1\", allowed_origins: \"https://a/\"}]\n",
                ":2: listeners[0].allowed_origins: \"https://a/\" is not a valid origin; expected "
                "for example https://example.org:8443"},
        BadText{"TlsWithoutCertificate", "listeners: [{type: mqtts, bind: \"127.0.0.1:1\"}]\n",
                ":2: listeners[0].tls.cert: is required unless tls.psk_file is set"},
        BadText{"TlsWithoutKey",
                "listeners: [{type: mqtts, bind: \"127.0.0.1:1\", tls: {cert: a}}]\n",
                ":2: listeners[0].tls.key: expected one key per certificate, found 1 certificates "
                "and 0 keys"},
        BadText{"TlsVerifiesAgainstNobody",
                "listeners: [{type: mqtts, bind: \"127.0.0.1:1\", tls: {cert: a, key: b, "
                "require_client_cert: true}}]\n",
                ":2: listeners[0].tls.client_ca: is required to verify client certificates"},
        BadText{"TlsVersionsCrossed",
                "listeners: [{type: mqtts, bind: \"127.0.0.1:1\", tls: {cert: a, key: b, "
                "min_version: 1.3, max_version: 1.2}}]\n",
                ":2: listeners[0].tls.min_version: is newer than tls.max_version"},
        BadText{"TlsOnAPlainListener", "listeners: [{bind: \"127.0.0.1:1\", tls: {cert: a.crt}}]\n",
                ":2: listeners[0].type: must be mqtts or wss when tls keys are set"},
        BadText{"ProxyFromAnywhere", "listeners: [{bind: \"127.0.0.1:1\", proxy_protocol: true}]\n",
                ":2: listeners[0].proxy_from: is required with proxy_protocol; list the load "
                "balancers' networks, because a PROXY header can claim any client address"},
        BadText{"ProxyFromWithoutProxy",
                "listeners: [{bind: \"127.0.0.1:1\", proxy_from: 10.0.0.0/8}]\n",
                ":2: listeners[0].proxy_from: requires proxy_protocol: true"},
        BadText{"ProxyFromNoNetwork",
                "listeners: [{bind: \"127.0.0.1:1\", proxy_from: [10.0.0.0/33]}]\n",
                ":2: listeners[0].proxy_from: \"10.0.0.0/33\" is not valid; expected networks such "
                "as 10.0.0.0/8, addresses, or unix"},
        BadText{"ClusterWithoutSeeds", "cluster: {expect: 3}\n",
                ":2: cluster.expect: is greater than 1, but cluster.seeds is empty; list the other "
                "nodes there"},
        BadText{"SeedsWithoutSize", "cluster: {seeds: [\"a:1\"], listen: \"127.0.0.1:1\"}\n",
                ":2: cluster.seeds: requires cluster.expect, the number of nodes that bootstrap "
                "the cluster"},
        BadText{
            "SeedsWithoutPort", "cluster: {seeds: [\"a:1\"], expect: 3}\n",
            ":2: cluster.seeds: requires cluster.listen, the address for traffic between nodes"},
        BadText{"AdvertisesEveryAddress",
                "cluster: {seeds: [\"a:1\"], expect: 3, listen: \"0.0.0.0:7883\"}\n",
                ":2: cluster.listen: must be reachable from other nodes, but 0.0.0.0:7883 is not; "
                "set cluster.advertise to a reachable HOST:PORT"},
        BadText{"WordOfAnAuthSetting", "auth.deny_3_1_1: maybe\n",
                ":2: auth.deny_3_1_1: \"maybe\" is not valid; expected drop or close"},
        BadText{"SegmentOfOddSize", "storage: {segment_bytes: 33554433}\n",
                ":2: storage.segment_bytes: must be a multiple of 4096"},
        BadText{"SegmentTooSmallForAMessage",
                "storage: {segment_bytes: 16MiB}\nmqtt: {max_packet_size: 64MiB}\n",
                ":2: storage.segment_bytes: 16MiB is too small for mqtt.max_packet_size; at least "
                "89344KiB is required"},
        BadText{
            "WordOfSync", "storage: {sync: sometimes}\n",
            ":2: storage.sync: \"sometimes\" is not valid; expected always or interval:T with T "
            "from 1ms to 1m"},
        BadText{"LineEndInAValue", "mqtt: {max_qos: \"1\\n2\"}\n",
                ":2: mqtt.max_qos: \"1\\x0a2\" is not valid; expected a number from 0 to 2"},
        BadText{"LineEndInsteadOfAnEscape", "node: {name: \"a\\\x01\"}\n",
                ":2: invalid YAML: unknown escape character: \\x01"},
        BadText{"NotYaml", "mqtt: {max_qos: 1\nlog: [\n",
                ":3: invalid YAML: end of map flow not found"},
        BadText{"TwoDocuments", "---\nmqtt: {}\n", ": contains more than one YAML document"}),
    [](const testing::TestParamInfo<BadText>& bad) { return std::string(bad.param.name); });

TEST_F(ConfigProblems, AllAreFoundInOneRun) {
  const Loaded loaded = LoadText("mqtt: {max_qos: 9, max_inflight: 0, typo: 1}\nlogs: {}\n");
  EXPECT_THAT(loaded.problems, SizeIs(4));
  EXPECT_THAT(loaded.problems, Each(HasSubstr("ternmq.yaml:")));
}

TEST_F(ConfigProblems, ARefusedValueLeavesTheDefault) {
  const Loaded loaded = LoadText("mqtt: {max_inflight: 0}\n");
  EXPECT_EQ(loaded.settings.mqtt.max_inflight, Settings().mqtt.max_inflight);
}

TEST_F(ConfigProblems, AFileThatIsNotThereIsNamed) {
  EXPECT_EQ(OnlyProblem(Load({.file = "/nonexistent/ternmq.yaml"})),
            "/nonexistent/ternmq.yaml: cannot be read: No such file or directory");
  EXPECT_EQ(OnlyProblem(Load({.file = folder()})),
            folder().string() + ": is a directory, not a file");
}

TEST_F(ConfigProblems, AnUnreadableFileIsNamed) {
  const auto file = Write("a.yaml", kAnonymous);
  ASSERT_EQ(chmod(file.c_str(), 0), 0);
  // Root reads every file: look at it as nobody.
  const bool root = geteuid() == 0;
  ASSERT_EQ(root ? seteuid(65534) : 0, 0);
  const Loaded loaded = Load({.file = file});
  ASSERT_EQ(root ? seteuid(0) : 0, 0);
  EXPECT_EQ(OnlyProblem(loaded), file.string() + ": cannot be read: Permission denied");
}

TEST_F(ConfigProblems, AnEmptyFileIsAConfigurationOfDefaults) {
  const Loaded loaded = LoadText("");
  EXPECT_TRUE(loaded.ok());
  EXPECT_FALSE(loaded.settings.auth.allow_anonymous);
}

TEST_F(ConfigProblems, ALargeOrBinaryFileIsNoConfiguration) {
  EXPECT_THAT(OnlyProblem(LoadText(std::string((1U << 20U) + 1, '#'))),
              HasSubstr("exceeds the 1 MiB limit"));
  EXPECT_FALSE(LoadText(std::string("\0\xff\x80{[", 5)).ok());
}

TEST_F(ConfigProblems, ManyAliasesOfAliasesAreCutOff) {
  std::string bomb = "a: &a {x1: 1, x2: 1, x3: 1, x4: 1, x5: 1, x6: 1, x7: 1, x8: 1, x9: 1}\n";
  for (char name = 'b'; name <= 'k'; ++name) {
    const std::string last = std::string("*") + static_cast<char>(name - 1) + " ";
    bomb += std::string(1, name) + ": &" + name + " {x1: " + last + ", x2: " + last +
            ", x3: " + last + ", x4: " + last + ", x5: " + last + ", x6: " + last +
            ", x7: " + last + "}\n";
  }
  const Loaded loaded = LoadText(bomb);
  EXPECT_THAT(loaded.problems,
              testing::Contains(HasSubstr("too many entries, or nested too deeply")));
}

TEST_F(ConfigProblems, ASetNamesItself) {
  EXPECT_EQ(OnlyProblem(Load({.sets = {"mqtt.max_inflght=3"}})),
            "--set: mqtt.max_inflght: unknown key; did you mean mqtt.max_inflight?");
  EXPECT_EQ(OnlyProblem(Load({.sets = {"mqtt.max_inflight"}})),
            "--set mqtt.max_inflight: expected KEY=VALUE, for example mqtt.max_inflight=64");
  EXPECT_THAT(OnlyProblem(Load({.sets = {"listeners[2].bind=127.0.0.1:1"}})),
              HasSubstr("the next index is 1"));
  EXPECT_THAT(OnlyProblem(Load({.sets = {"listeners[0]=127.0.0.1:1"}})),
              HasSubstr("expected a listener"));
  EXPECT_THAT(OnlyProblem(Load({.sets = {"listeners=[{bind: "}})), HasSubstr("invalid YAML"));
}

TEST_F(ConfigProblems, AVariableNamesItself) {
  EXPECT_EQ(OnlyProblem(Load({.environment = {{"TERNMQ_MQTT__MAX_INFLGHT", "3"}}})),
            "environment TERNMQ_MQTT__MAX_INFLGHT: mqtt.max_inflght: unknown key; did you mean "
            "TERNMQ_MQTT__MAX_INFLIGHT?");
  EXPECT_THAT(OnlyProblem(Load({.environment = {{"TERNMQ_LISTENERS__0__BNID", "127.0.0.1:1"}}})),
              HasSubstr("did you mean TERNMQ_LISTENERS__0__BIND?"));
  EXPECT_THAT(OnlyProblem(Load({.environment = {{"TERNMQ_MQTT_MAX_INFLIGHT", "3"}}})),
              HasSubstr("did you mean TERNMQ_MQTT__MAX_INFLIGHT?"));
}

}  // namespace
}  // namespace tern::config
