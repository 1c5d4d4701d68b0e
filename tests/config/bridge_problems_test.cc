// Invalid `bridges`: each mistake is one problem that names file, line and key.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;

class BridgeProblems : public ConfigFiles {
 protected:
  BridgeProblems() { Write("file", "x"); }

  // The only problem, without the folder and the file's name.
  std::string FindProblem(const std::string& text) {
    const std::string problem = OnlyProblem(LoadText(text));
    const std::string file = (folder() / "ternmq.yaml").string();
    return problem.starts_with(file) ? problem.substr(file.size()) : problem;
  }

  // The bridge starts in line 2; `keys` is line 5.
  static std::string WithKeys(const std::string& keys) {
    return "bridges:\n  - name: a\n    addresses: [mqtts://b]\n    topics: [{filter: c}]\n    " +
           keys + '\n';
  }

  // `rule` is the second rule, in line 6.
  static std::string WithRule(const std::string& rule, const std::string& keys = "") {
    return "bridges:\n  - name: a\n    addresses: [b]\n    topics:\n      - {filter: up/#}\n      "
           "- " +
           rule + '\n' + keys;
  }
};

using ProblemCases = std::vector<std::pair<const char*, const char*>>;

TEST_F(BridgeProblems, InvalidKeysOfABridge) {
  const ProblemCases cases = {
      {"keepalife: 5", ":5: bridges[0].keepalife: unknown key; did you mean bridges[0].keepalive?"},
      {"topic: [{filter: a}]",
       ":5: bridges[0].topic: unknown key; did you mean bridges[0].topics?"},
      {"tls: {crt: file}",
       ":5: bridges[0].tls.crt: unknown key; did you mean bridges[0].tls.cert?"},
      {"tls: true", ":5: bridges[0].tls: is a section"},
      {"version: 3.1", ":5: bridges[0].version: \"3.1\" is not valid; expected auto, 3.1.1, 5.0"},
      {"keepalive: 0", ":5: bridges[0].keepalive: \"0\" is not valid"},
      {"keepalive: 65536", ":5: bridges[0].keepalive: \"65536\" is not valid"},
      {"remote: {max_inflight: 0}", ":5: bridges[0].remote.max_inflight: \"0\" is not valid"},
      {"remote: {max_inflight: 16384}", ":5: bridges[0].remote.max_inflight: \"16384\" is not"},
      {"remote: {max_qos: 3}", ":5: bridges[0].remote.max_qos: \"3\" is not valid"},
      {"queue: {messages: 0}", ":5: bridges[0].queue.messages: \"0\" is not valid"},
      {"reconnect: {min: 1m}", ":5: bridges[0].reconnect.min: 1m is longer than reconnect.max"},
      {"reconnect: {max: 500ms}", ":2: bridges[0].reconnect.min: 1s is longer than reconnect.max"},
      {"reconnect: {min: 1m, max: x}", ":5: bridges[0].reconnect.max: \"x\" is not valid"},
      {"bind: localhost", ":5: bridges[0].bind: expected an IP address"},
      {"bind: 127.0.0.1:1", ":5: bridges[0].bind: expected an IP address"},
      {"client_id: a+b", ":5: bridges[0].client_id: cannot be part of the default state topic"},
      {"client_id: \xFF", ":5: bridges[0].client_id: must be valid UTF-8"},
      {"state: {topic: a/+}",
       ":5: bridges[0].state.topic: a topic name must not contain wildcards"},
      {"password_file: file", ":2: bridges[0].user_name: is required with password_file"},
      {"tls: {cert: file}", ":2: bridges[0].tls.key: is required with tls.cert"},
      {"tls: {key: file}", ":2: bridges[0].tls.cert: is required with tls.key"},
      {"tls: {psk_file: file, ca: file}", ":5: bridges[0].tls.psk_file: cannot be combined"},
      {"tls: {psk_file: file, cert: file, key: file}", ":5: bridges[0].tls.psk_file: cannot be"},
      {"tls: {server_name: \"b:8883\"}", ":5: bridges[0].tls.server_name: expected a host name"}};
  for (const auto& [keys, problem] : cases)
    EXPECT_THAT(FindProblem(WithKeys(keys)), StartsWith(problem));
  EXPECT_THAT(FindProblem(WithKeys("tls: {alpn: " + std::string(256, 'x') + "}")),
              StartsWith(":5: bridges[0].tls.alpn: a protocol name must not be longer"));
  EXPECT_THAT(LoadText(WithKeys("password_file: file\n    version: 5")).problems, IsEmpty());
}

TEST_F(BridgeProblems, FilesMustBeReadable) {
  for (const auto& [keys, key] :
       ProblemCases{{"password_file: missing\n    user_name: u", "password_file"},
                    {"tls: {ca: missing}", "tls.ca"},
                    {"tls: {cert: missing, key: file}", "tls.cert"},
                    {"tls: {cert: file, key: missing}", "tls.key"},
                    {"tls: {psk_file: missing}", "tls.psk_file"}}) {
    EXPECT_EQ(FindProblem(WithKeys(keys)), std::string(":5: bridges[0].") + key + ": " +
                                               (folder() / "missing").string() +
                                               " cannot be read: No such file or directory");
  }
  EXPECT_THAT(FindProblem(WithKeys("tls: {psk_file: .}")), HasSubstr("is a directory"));
}

TEST_F(BridgeProblems, InlineSecretsThatConflict) {
  for (const auto& [keys, sentence] : ProblemCases{
           {"password: p", "user_name: is required"},
           {"password: p\n    password_file: file\n    user_name: u", "cannot be combined"},
           {"tls: {psk_identity: i}", "tls.psk: is required"},
           {"tls: {psk_identity: i, psk: ab, ca: file}", "cannot be combined"}}) {
    EXPECT_THAT(FindProblem(WithKeys(keys)), HasSubstr(sentence));
  }
}

TEST_F(BridgeProblems, InvalidRules) {
  const ProblemCases cases = {
      {"a/#", ": expected a rule, for example"},
      {"{filter: a, qso: 1}", ".qso: unknown key; did you mean bridges[0].topics[1].qos?"},
      {"{filter: a, qos: 3}", ".qos: \"3\" is not valid"},
      {"{filter: a, direction: up}", ".direction: \"up\" is not valid; expected out, in or both"},
      {"{filter: [a, b]}", ".filter: is a list"},
      {"{qos: 1}", ".filter: is required"},
      {"{filter: '', local_prefix: a}", ".filter: is required"},
      {"{filter: '', remote_prefix: a}", ".filter: is required"},
      {"{filter: a/#/b}", ".filter: is not a valid topic filter: '#' must be the last level"},
      {"{filter: '#', local_prefix: a}",
       ".filter: is not a valid topic filter when appended to local_prefix"},
      {"{filter: +/b, remote_prefix: a}",
       ".filter: is not a valid topic filter when appended to remote_prefix"},
      {"{filter: a, local_prefix: +/}", ".local_prefix: must not contain the wildcards"},
      {"{filter: a, remote_prefix: '#'}", ".remote_prefix: must not contain the wildcards"},
      {"{filter: a, remote_prefix: \xFF}", ".remote_prefix: must be valid UTF-8"},
      {"{filter: $share/g}", ".filter: is not a valid topic filter"},
      {"{filter: $share/g/a, direction: both}", ".filter: receives what bridges[0].topics[1]"},
      {"{filter: $share/g/$SYS/#, direction: in}", ".filter: incoming messages cannot be"},
      {"{filter: $SYS/#, direction: in}", ".filter: incoming messages cannot be published"},
      {"{filter: a, direction: both, local_prefix: $events/}", ".local_prefix: incoming messages"}};
  for (const auto& [rule, problem] : cases) {
    EXPECT_THAT(FindProblem(WithRule(rule)),
                StartsWith(std::string(":6: bridges[0].topics[1]") + problem));
  }
  EXPECT_THAT(LoadText(WithRule("{filter: $SYS/#, direction: in, local_prefix: r/}")).problems,
              IsEmpty());
}

TEST_F(BridgeProblems, RulesThatEchoNeedNoLocalOrTheBridgeBit) {
  const std::string plain = "    version: 3.1.1\n    try_private: false\n";
  const std::string overlapping = "{filter: +/a, direction: in}";
  EXPECT_THAT(
      FindProblem(WithRule(overlapping, plain)),
      StartsWith(
          ":6: bridges[0].topics[1].filter: receives remote topics that bridges[0].topics[0] "
          "sends; with version 3.1.1 and try_private: false the remote broker would echo"));
  EXPECT_THAT(
      FindProblem(WithRule("{filter: a, direction: both}", plain)),
      StartsWith(":6: bridges[0].topics[1].direction: receives remote topics that it also"));
  EXPECT_THAT(LoadText(WithRule("{filter: down/#, direction: in}", plain)).problems, IsEmpty());
  EXPECT_THAT(LoadText(WithRule(overlapping, "    version: 3.1.1\n")).problems, IsEmpty());
  EXPECT_THAT(LoadText(WithRule(overlapping, "    try_private: false\n")).problems, IsEmpty());
}

TEST_F(BridgeProblems, MissingAndMisshapenParts) {
  const ProblemCases cases = {
      {"{name: a}", ":1: bridges: expected a list of bridges"},
      {"[a]", ":1: bridges: expected a list of bridges"},
      {"[a, {name: a, addresses: b, topics: [{filter: c}]}]", ":1: bridges[0]: expected a bridge"},
      {"\n- {addresses: b, topics: [{filter: c}]}", ":2: bridges[0].name: is required"},
      {"\n- {name: a/b, addresses: b, topics: [{filter: c}]}",
       ":2: bridges[0].name: \"a/b\" is not"},
      {"\n- {name: a, topics: [{filter: c}]}", ":2: bridges[0].addresses: expected at least one"},
      {"\n- {name: a, addresses: [], topics: [{filter: c}]}",
       ":2: bridges[0].addresses: expected at"},
      {"\n- {name: a, addresses: b}", ":2: bridges[0].topics: expected at least one rule"},
      {"\n- {name: a, addresses: b, topics: [c]}",
       ":2: bridges[0].topics: expected a list of rules"},
      {"\n- {name: a, addresses: [b, ws://c], topics: [{filter: c}], tls: {ca: file}}",
       ":2: bridges[0].addresses: tls keys are set, but no address uses TLS"},
      {"\n- {name: a, addresses: ['mqtt://u:secret@b'], topics: [{filter: c}]}",
       ":2: bridges[0].addresses: \"mqtt://***@b\" is not valid; a URL cannot contain "
       "credentials"}};
  for (const auto& [value, problem] : cases) {
    EXPECT_THAT(FindProblem(std::string("bridges: ") + value), StartsWith(problem));
  }
  EXPECT_EQ(FindProblem("bridge: []"), ":1: bridge: unknown key; did you mean bridges?");
  EXPECT_THAT(OnlyProblem(Load({.sets = {"bridges[1].name=a"}})), HasSubstr("the next index is 0"));
}

TEST_F(BridgeProblems, BridgesMustNotCollide) {
  const std::string first = "bridges:\n- {name: a, addresses: [x, y], topics: &t [{filter: c}]}\n";
  EXPECT_THAT(FindProblem(first + "- {name: a, addresses: z, topics: *t}"),
              StartsWith(":3: bridges[1].name: a is already the name of bridges[0]"));
  EXPECT_THAT(
      FindProblem(first + "- {name: b, client_id: a, addresses: 'tcp://Y:1883', topics: *t}"),
      StartsWith(":3: bridges[1].client_id: bridges[0] connects to y:1883 with the same"));
  EXPECT_THAT(
      LoadText(first + "- {name: b, client_id: a, addresses: 'y:1884', topics: *t}").problems,
      IsEmpty());
}

TEST_F(BridgeProblems, NumbersOfBridgesAndRulesAreLimited) {
  std::string bridges = "bridges:\n";
  for (int i = 0; i < 67; ++i) {
    bridges += "- {name: b" + std::to_string(i) + ", addresses: x, topics: [{filter: c}]}\n";
  }
  EXPECT_EQ(FindProblem(bridges), ":66: bridges[64]: exceeds the limit of 64 bridges");
  std::string rules = "bridges:\n- name: a\n  addresses: x\n  topics:\n";
  for (int i = 0; i < 2052; ++i) rules += "  - {filter: c}\n";
  EXPECT_EQ(FindProblem(rules), ":2053: bridges[0].topics[2048]: exceeds the limit of 2048 rules");
}

TEST_F(BridgeProblems, ATenantsBridgeNamesNoTenantLocally) {
  EXPECT_THAT(FindProblem(WithKeys("tenant: a/b")), HasSubstr("bridges[0].tenant: \"a/b\" is not"));
  EXPECT_THAT(FindProblem(WithKeys("tenant: a\n    state: {topic: $tenant/b/s}")),
              HasSubstr("without $tenant"));
  for (const char* rule :
       {"{filter: $share/g/$tenant/#}", "{filter: x, local_prefix: $tenant/b/}"}) {
    EXPECT_THAT(FindProblem(WithRule(rule, "    tenant: a")), HasSubstr("without $tenant"));
  }
  EXPECT_THAT(FindProblem(WithRule("{filter: " + std::string(65'530, 'x') + "}", "    tenant: a")),
              HasSubstr("exceeds 65535 bytes"));
}

}  // namespace
}  // namespace tern::config
