// `tenancy`, `tenants`, and the tenants and mount points of listeners.
#include <gmock/gmock.h>

#include "broker/config/tenant_warnings.h"
#include "broker/tenancy/names.h"
#include "tests/config/config_files.h"

namespace tern::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

using TenantConfig = ConfigFiles;

TEST_F(TenantConfig, OmittedQuotasAreTheDefaultsAndZeroIsUnlimited) {
  const auto file = Write("tenants.yaml", R"(
tenants:
  - {name: a, max_connections: 1, max_sessions: 2, max_subscriptions: 3, publish_rate: 4,
     publish_bytes_rate: 5, max_stored_bytes: 1KiB}
  - {name: b, max_connections: 0}
tenancy:
  defaults: {max_connections: 10, max_sessions: 20, max_subscriptions: 30, publish_rate: 40,
             publish_bytes_rate: 50})");
  const Loaded loaded = Load({.file = file,
                              .sets = {"tenancy.defaults.max_stored_bytes=60"},
                              .environment = {{"TERNMQ_TENANTS__2__NAME", "c"}}});
  ASSERT_THAT(loaded.problems, IsEmpty());
  EXPECT_THAT(loaded.settings.tenants,
              ElementsAre(Tenant{"a", {1, 2, 3, 4, 5, 1024}}, Tenant{"b", {0, 20, 30, 40, 50, 60}},
                          Tenant{"c", {10, 20, 30, 40, 50, 60}}));
  EXPECT_EQ(loaded.origins.at("tenants[1].max_sessions"), "tenancy.defaults");
  const Loaded again = LoadText(EffectiveYaml(loaded));
  EXPECT_THAT(again.problems, IsEmpty());
  EXPECT_EQ(again.settings.tenants, loaded.settings.tenants);
}

TEST_F(TenantConfig, QuotasTakeTheSpellingsThatPeopleUse) {
  EXPECT_THAT(LoadText("tenants: [{name: a, max_connections: 10_000, max_sessions: unlimited, "
                       "publish_rate: 5/s, publish_bytes_rate: 1KiB/s}]")
                  .settings.tenants,
              ElementsAre(Tenant{"a", {10'000, 0, 0, 5, 1024, 0}}));
  EXPECT_FALSE(LoadText("tenants: [{name: a, max_stored_bytes: 1KiB/s}]").ok());
  EXPECT_FALSE(LoadText("tenants: [{name: a, max_sessions: 1_}]").ok());
}

TEST_F(TenantConfig, UnknownTenantsAndStreamsAboveTheQuotaAreWarnedOf) {
  const Loaded loaded = LoadText(R"(
tenants: [{name: a, max_stored_bytes: 8MiB}]
listeners: [{bind: "127.0.0.1:1883", tenant: b}]
streams:
  - {name: s, tenant: a, filters: [x], max_bytes: 9MiB}
  - {name: s, tenant: c, filters: [x]})");
  EXPECT_THAT(loaded.problems, IsEmpty());
  for (const char* words : {"tenant b is not", "tenant c is not", "90 % of its max_stored_bytes"}) {
    EXPECT_THAT(loaded.warnings, testing::Contains(HasSubstr(words)));
  }
}

TEST_F(TenantConfig, QuotasAreAddedUpAgainstTheNodes) {
  const Settings settings = LoadText("listeners: [{bind: '127.0.0.1:1883'}]").settings;
  std::vector<NodeCapacity> nodes = {{2000, 1'000'000, 10}, {1000, 1'000'000, 10}};
  const auto check = [&](const tenancy::Quotas& each) {
    return ListOvercommitments(settings, std::vector(2, each), 100, nodes);
  };
  EXPECT_THAT(check({10, 400, 100, 0, 0, 300}), IsEmpty());
  EXPECT_THAT(check({.max_stored_bytes = 301}), ElementsAre(HasSubstr("room for 600B")));
  EXPECT_THAT(check({.max_connections = 11}), ElementsAre(HasSubstr("accept 20")));
  EXPECT_THAT(check({.max_sessions = 501}), ElementsAre(HasSubstr("have 1.9MiB")));
  EXPECT_THAT(check({.max_stored_bytes = (1U << 29U) + 1}),
              ElementsAre(HasSubstr("room for"), HasSubstr("retained store holds 1GiB")));
  nodes.emplace_back();
  EXPECT_THAT(check({.max_connections = 11}), IsEmpty());
}

TEST_F(TenantConfig, OnlyTenantsAndDefaultsAreReloaded) {
  Settings running = LoadText("tenants: [{name: a}, {name: b}]").settings;
  const Loaded loaded =
      LoadText("tenants: [{name: b}]\ntenancy: {required: true, defaults: {publish_rate: 5}}");
  std::vector<std::string> keys;
  for (const Change& change : Changes(running, loaded.settings)) {
    if (change.reloadable) keys.push_back(change.key);
  }
  EXPECT_THAT(keys,
              ElementsAre("tenancy.defaults.publish_rate", "tenants", "tenants[0].publish_rate"));
  TakeOver(loaded.settings, running);
  EXPECT_THAT(Changes(running, loaded.settings),
              ElementsAre(testing::Field(&Change::key, "tenancy.required")));
}

TEST_F(TenantConfig, WrongEntriesAreNamed) {
  const std::pair<std::string, std::string> cases[] = {
      {"{name: a}, {name: a}", "tenants[1].name: another tenant has this name"},
      {"{max_sessions: 1}", "tenants[0].name: is required"},
      {"{name: a/b}", "tenants[0].name: \"a/b\" is not valid"},
      {"{name: $global}", "tenants[0].name: \"$global\" is not valid"},
      {"{name: a, max_session: 1}", "did you mean tenants[0].max_sessions?"},
      {"{name: a, publish_rate: -1}", "tenants[0].publish_rate: \"-1\" is not valid"},
      {"a", "expected a list of tenants"}};
  for (const auto& [entries, problem] : cases) {
    EXPECT_THAT(LoadText("tenants: [" + entries + "]").problems, ElementsAre(HasSubstr(problem)));
  }
}

TEST_F(TenantConfig, WrongListenersAreNamed) {
  const std::pair<std::string, std::string> cases[] = {
      {"tenant: a/b", "tenant: expected $global or a name"},
      {"tenant: $other", "tenant: expected $global or a name"},
      {"mount_point: a/+/", "mount_point: expected"},
      {"mount_point: $tenant/a/", "mount_point: expected"},
      {"mount_point: " + std::string(1001, 'a'), "mount_point: expected"},
      {"tls: {tenant: cn}", "expected none, o or ou"},
      {"tls: {tenant: o}", "type: must be mqtts or wss"},
      {"type: mqtts, tls: {cert: c, key: k, tenant: o}", "tls.client_ca: is required"},
      {"type: wss, tenant: $global, tls: {cert: c, key: k, client_ca: a, tenant: ou}",
       "tls.tenant: would reject every client"}};
  for (const auto& [keys, problem] : cases) {
    EXPECT_THAT(LoadText("listeners: [{bind: 1883, " + keys + "}]").problems,
                ElementsAre(HasSubstr(problem)));
  }
}

TEST_F(TenantConfig, AFileHoldsAsManyTenantsAsACluster) {
  std::string text = "tenants:\n";
  for (std::size_t i = 0; i <= tenancy::kTenantsMax; ++i) {
    text += "- name: t" + std::to_string(i) + '\n';
  }
  EXPECT_THAT(LoadText(text).problems,
              ElementsAre(HasSubstr("tenants[10000]: exceeds the limit of 10000 tenants")));
}

}  // namespace
}  // namespace tern::config
