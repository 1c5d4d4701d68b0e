// `hooks`: sources, derived values, problems, and what is shown of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class HookConfig : public ConfigFiles {
 protected:
  HookConfig() { Write("file", "x"); }

  Loaded LoadHook(const std::string& keys) {
    return LoadText("auth: {allow_anonymous: true}\nhooks:\n  - {name: a, " + keys + "}\n");
  }
  static std::string Vernemq(const std::string& hooks) {
    return "vernemq: {url: \"http://localhost/h\", hooks: [" + hooks + "]}";
  }
};

TEST_F(HookConfig, AllKeysOfAGrpcHookAreRead) {
  const Loaded loaded = LoadHook(
      "grpc: \"unix:hook.sock\", authenticate: true, authorize: {publish: [cmd/#], subscribe: "
      "true}, intercept: {topics: [sensors/#], on_failure: pass}, events: [connected, dropped], "
      "timeout: 2s, batch: 8, max_calls: 3, max_queued_bytes: 1MiB, tls: {ca: file}");
  ASSERT_THAT(loaded.problems, IsEmpty());
  Hook expected;
  expected.name = "a";
  expected.grpc = "unix:" + (folder() / "hook.sock").string();
  expected.tls.ca = (folder() / "file").string();
  expected.tls.enabled = true;
  expected.authenticate = true;
  expected.authorize = {{"cmd/#"}, true};
  expected.intercept = {{"sensors/#"}, HookOnFailure::kPass};
  expected.events = {"connected", "dropped"};
  expected.timeout = std::chrono::seconds(2);
  expected.batch = 8;
  expected.max_calls = 3;
  expected.max_queued_bytes = 1U << 20U;
  EXPECT_THAT(loaded.settings.hooks, ElementsAre(expected));
  EXPECT_EQ(LoadText(EffectiveYaml(loaded)).settings.hooks, loaded.settings.hooks);
}

TEST_F(HookConfig, EnvironmentAndSetOverrideSingleKeys) {
  const Loaded loaded =
      Load({.sets = {"hooks[0].grpc=[::1]:50051", "hooks[1].grpc=unix:///run/b.sock"},
            .environment = {{"TERNMQ_HOOKS", "[{name: a, grpc: \"a:1\", authenticate: true}]"},
                            {"TERNMQ_HOOKS__1__NAME", "b"},
                            {"TERNMQ_HOOKS__1__EVENTS", "connected, disconnected"}}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  ASSERT_EQ(loaded.settings.hooks.size(), 2U);
  EXPECT_EQ(loaded.settings.hooks[0].grpc, "[::1]:50051");
  EXPECT_EQ(loaded.settings.hooks[1].grpc, "unix:/run/b.sock");
  EXPECT_THAT(loaded.settings.hooks[1].events, ElementsAre("connected", "disconnected"));
}

TEST_F(HookConfig, WebhooksDetermineTheInterests) {
  const Loaded loaded = LoadHook(
      Vernemq("auth_on_register_m5, auth_on_subscribe, auth_on_publish, on_register, "
              "on_client_wakeup, on_client_gone, on_subscribe_m5, on_unsubscribe, on_publish_m5"));
  ASSERT_THAT(loaded.problems, IsEmpty());
  const Hook& hook = loaded.settings.hooks.at(0);
  EXPECT_TRUE(hook.authenticate);
  EXPECT_TRUE(hook.authorize.subscribe);
  EXPECT_THAT(hook.intercept.topics, ElementsAre(""));
  EXPECT_THAT(hook.events,
              ElementsAre("connected", "disconnected", "published", "subscribed", "unsubscribed"));
  EXPECT_EQ(hook.timeout, std::chrono::seconds(5));
  const Loaded again = LoadText(EffectiveYaml(loaded));
  EXPECT_THAT(again.problems, IsEmpty());
  EXPECT_EQ(again.settings.hooks, loaded.settings.hooks);
}

TEST_F(HookConfig, TopicsAndTimeoutOfAVernemqHookCanBeSet) {
  const Loaded loaded =
      LoadHook(Vernemq("auth_on_publish") + ", intercept: {topics: [a/#]}, timeout: 1s");
  ASSERT_THAT(loaded.problems, IsEmpty());
  const Hook& hook = loaded.settings.hooks.at(0);
  EXPECT_FALSE(hook.authenticate);
  EXPECT_THAT(hook.intercept.topics, ElementsAre("a/#"));
  EXPECT_EQ(hook.timeout, std::chrono::seconds(1));
}

TEST_F(HookConfig, EachMistakeIsOneProblemThatNamesTheKey) {
  const std::string grpc = "grpc: \"a:1\", authenticate: true, ";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"authenticate: true", ".grpc: is required"},
      {"gprc: \"a:1\", authenticate: true", ".gprc: unknown key; did you mean hooks[0].grpc?"},
      {"grpc: \"a:1\"", ": would never be called"},
      {"grpc: a, authenticate: true", ".grpc: expected HOST:PORT"},
      {"grpc: \"https://a:1\", authenticate: true", ".grpc: expected HOST:PORT without a scheme"},
      {"grpc: \"unix:\", authenticate: true", ".grpc: expected the path of a socket"},
      {"grpc: \"unix:/" + std::string(107, 'x') + "\", authenticate: true", ".grpc: the path of"},
      {grpc + Vernemq("on_register"), ".grpc: cannot be combined with vernemq.url"},
      {grpc + "vernemq: {hooks: [on_register]}", ".vernemq.hooks: applies only with vernemq.url"},
      {grpc + "events: [published]", ".events: \"published\" is not an event"},
      {grpc + "intercept: {topics: [a/#/b]}", ".intercept.topics: \"a/#/b\" is not a valid"},
      {grpc + "authorize: {publish: [$share/g/a]}", ".authorize.publish: \"$share/g/a\" is a"},
      {grpc + "intercept: {on_failure: pass}", ".intercept.on_failure: requires intercept.topics"},
      {grpc + "intercept: {on_failure: drop}", ".intercept.on_failure: \"drop\" is not valid"},
      {grpc + "tls: {cert: file}", ".tls.key: is required with tls.cert"},
      {grpc + "tls: {ca: missing}", ".tls.ca: "},
      {grpc + "tls: {ca: file, enabled: false}", ".tls.enabled: is false, but"},
      {grpc + "batch: 0", ".batch: \"0\" is not valid"},
      {"vernemq: {hooks: [on_register]}", ".vernemq.url: is required"},
      {"vernemq: {url: \"a:1\", hooks: [on_register]}", ".vernemq.url: expected a URL"},
      {Vernemq(""), ".vernemq.hooks: expected at least one"},
      {Vernemq("on_deliver_m5"), ".vernemq.hooks: on_deliver_m5 is not supported, because"},
      {Vernemq("on_auth_m5"), ".vernemq.hooks: on_auth_m5 is not supported, because"},
      {Vernemq("on_offline_message"), ".vernemq.hooks: on_offline_message is not supported, bec"},
      {Vernemq("on_session_expired"), ".vernemq.hooks: on_session_expired is not supported, bec"},
      {Vernemq("on_client_gone_m5"), ".vernemq.hooks: on_client_gone_m5 is not a supported"},
      {Vernemq("on_register") + ", tls: {ca: file}", ".vernemq.url: must begin with https://"},
      {Vernemq("on_register") + ", authenticate: true", ".authenticate: contradicts"},
      {Vernemq("auth_on_register") + ", authenticate: false", ".authenticate: contradicts"},
      {Vernemq("on_register") + ", events: [dropped]", ".events: contradicts"},
      {Vernemq("on_register") + ", intercept: {topics: [a]}", ".intercept.topics: requires"},
      {Vernemq("auth_on_publish") + ", authorize: {publish: [a]}", ".authorize.publish: does not"},
      {Vernemq("auth_on_publish") + ", intercept: {on_failure: pass}",
       ".intercept.on_failure: must be refuse"}};
  for (const auto& [keys, problem] : cases) {
    EXPECT_THAT(LoadHook(keys).problems, ElementsAre(HasSubstr(":3: hooks[0]" + problem))) << keys;
  }
}

TEST_F(HookConfig, NamesAreUniqueAndHooksAreLimited) {
  const auto list = [](const std::string& names) {
    std::string text = "hooks:\n";
    for (const char name : names) {
      text.append("  - {grpc: \"a:1\", events: [connected], name: ").append(1, name).append("}\n");
    }
    return text;
  };
  EXPECT_THAT(LoadText(list("abcdefgh")).problems, IsEmpty());
  EXPECT_THAT(OnlyProblem(LoadText(list("abcdefghij"))), HasSubstr("the limit of 8 hooks"));
  EXPECT_THAT(OnlyProblem(LoadText(list("aba"))), HasSubstr("already the name of hooks[0]"));
}

TEST_F(HookConfig, UnencryptedPasswordsToAnotherHostAreAWarning) {
  for (const char* keys : {"grpc: \"auth.example.org:1\", authenticate: true",
                           "grpc: \"127.example.org:1\", authenticate: true",
                           "vernemq: {url: \"http://192.0.2.1/h\", hooks: [auth_on_register]}",
                           "vernemq: {url: \"http://u:p@b\", hooks: [on_register]}"}) {
    EXPECT_THAT(LoadHook(keys).warnings, ElementsAre(HasSubstr("without encryption"))) << keys;
  }
  for (const char* keys : {"grpc: \"auth.example.org:1\", authenticate: true, tls: {enabled: true}",
                           "grpc: \"auth.example.org:1\", events: [connected]",
                           "grpc: \"localhost:1\", authenticate: true",
                           "vernemq: {url: \"http://[::1]/h\", hooks: [auth_on_register]}",
                           "vernemq: {url: \"https://b/h\", hooks: [auth_on_register]}"}) {
    const Loaded loaded = LoadHook(keys);
    EXPECT_THAT(loaded.problems, IsEmpty()) << keys;
    EXPECT_THAT(loaded.warnings, IsEmpty()) << keys;
  }
}

TEST_F(HookConfig, AnAuthenticatingHookLetsClientsConnect) {
  EXPECT_THAT(LoadText("hooks: [{name: a, " + Vernemq("auth_on_register") + "}]").warnings,
              IsEmpty());
}

TEST_F(HookConfig, ChangesNeedARestartAndShowNoCredentials) {
  const Loaded before = LoadText("auth: {allow_anonymous: true}");
  const Loaded after = LoadHook("vernemq: {url: \"https://u:hunter2@b/h\", hooks: [on_register]}");
  EXPECT_THAT(EffectiveYaml(after), Not(HasSubstr("hunter2")));
  for (const Effective& setting : EffectiveSettings(after)) {
    EXPECT_THAT(setting.value, Not(HasSubstr("hunter2")));
  }
  const std::vector<Change> changes = Changes(before.settings, after.settings);
  ASSERT_GE(changes.size(), 2U);
  EXPECT_EQ(changes[1].key, "hooks[0].vernemq.url");
  EXPECT_EQ(changes[1].after, "https://b/h");
  for (const Change& change : changes) EXPECT_FALSE(change.reloadable) << change.key;
  Settings running = before.settings;
  TakeOver(after.settings, running);
  EXPECT_THAT(running.hooks, IsEmpty());
}

}  // namespace
}  // namespace tern::config
