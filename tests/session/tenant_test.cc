// Tenants and mount points at the edge of the session (G13).

#include "broker/auth/account_source.h"
#include "broker/auth/tenant_access.h"
#include "broker/hook/validation.h"
#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// The parameter: whether sessions are durable.
class Tenants : public HookFixture, public testing::WithParamInterface<bool> {
 protected:
  Tenants() {
    options_.accounts = &source_;
    SetTenant("acme");
    SetTenant("acme2");
  }
  ~Tenants() override { rig_.reset(); }

  void StartWithoutHooks() { rig_ = std::make_unique<Rig>(options_); }
  void Edit(const std::function<void(auth::Accounts&)>& edit) {
    auto accounts = std::make_shared<auth::Accounts>(*source_.Get());
    ++accounts->revision;
    edit(*accounts);
    source_.Publish(accounts);
    if (rig_ != nullptr) rig_->EnforceAccounts();
  }
  void SetTenant(const std::string& name, tenancy::State state = tenancy::State::kEnabled) {
    Edit([&](auth::Accounts& accounts) {
      const tenancy::Tenant* const old = accounts.tenants.Find(name);
      accounts.tenants.Put({name, old != nullptr ? old->id : accounts.revision, {}, state});
      accounts.reserves_tenant_prefix = true;
    });
  }
  void Listen(const std::string& tenant, const std::string& mount_point = "") {
    rig_->UseListener({.policy = {true}, .tenant = tenant, .mount_point = mount_point});
  }
  static mqtt::Connect MakeConnect(std::string_view client_id, std::string_view will_topic = {}) {
    mqtt::Connect connect;
    connect.client_id = client_id;
    connect.clean_start = !GetParam();
    connect.properties.session_expiry_s = GetParam() ? 1000 : 0;
    if (!will_topic.empty())
      connect.will = {will_topic, mqtt::AsBytes("gone"), QoS::k1, true, 0, {}};
    return connect;
  }
  Peer& Join(const std::string& tenant, const mqtt::Connect& connect = MakeConnect("meter")) {
    Listen(tenant);
    return rig_->Connect(connect);
  }
  Peer& Knock(const std::string& tenant, const mqtt::Connect& connect = MakeConnect("meter")) {
    Listen(tenant);
    Peer& peer = rig_->Open();
    peer.Send(connect);
    return peer;
  }
  static Reason TrySubscribe(Peer& peer, std::string_view filter) {
    PacketBytes().Subscribe({{filter, QoS::k0, false, false, 0}}).SendTo(peer);
    return static_cast<Reason>(peer.TakeSuback().at(0));
  }
  static Reason TryUnsubscribe(Peer& peer, std::string_view filter) {
    mqtt::Unsubscribe unsubscribe;
    unsubscribe.packet_id = 1;
    unsubscribe.filters = mqtt::TopicFilters(std::span<const std::string_view>(&filter, 1));
    PacketBytes().Add(unsubscribe).SendTo(peer);
    return static_cast<Reason>(peer.TakeUnsuback().at(0));
  }
  static Reason TryPublish(Peer& peer, std::string_view topic, bool retain = false) {
    peer.Publish(topic, "x", QoS::k1, retain);
    return peer.TakeAck().value().reason;
  }

 private:
  auth::AccountSource source_;
};

INSTANTIATE_TEST_SUITE_P(Sessions, Tenants, testing::Bool());

TEST_P(Tenants, UseTheSameNamesApart_G13) {
  StartWithoutHooks();
  const Texts tenants = {"acme", "acme2", ""};
  std::map<std::string, Peer*> peers;
  for (const std::string& tenant : tenants) {
    peers[tenant] = &Join(tenant);
    EXPECT_FALSE(rig_->session_present());
    peers[tenant]->Subscribe("#", QoS::k0);
    peers[tenant]->Subscribe("$share/g/$own", QoS::k0);
  }
  for (const auto& [tenant, peer] : peers) {
    peer->Publish("status", "of " + tenant, QoS::k0, true);
    peer->Publish("$own", "of " + tenant);
  }
  for (const auto& [tenant, peer] : peers) {
    EXPECT_THAT(TakeMessages(*peer), ElementsAre("status=of " + tenant, "$own=of " + tenant));
    peer->Subscribe("+", QoS::k0);
    EXPECT_THAT(TakeMessages(*peer), ElementsAre("status=of " + tenant));
    EXPECT_EQ(TryUnsubscribe(*peer, "$share/g/$own"), Reason::kSuccess);
    EXPECT_EQ(TryPublish(*peer, "$own"), Reason::kNoMatchingSubscribers);
  }
  EXPECT_EQ(rig_->counters().outside_mount.Value(), 0U);
}

TEST_P(Tenants, ThePrefixIsClosedWithoutARule_G13) {
  StartWithoutHooks();
  for (const char* tenant : {"acme", ""}) {
    Peer& peer = Join(tenant);
    for (const char* filter : {"$tenant/#", "$tenant/acme/#", "$share/g/$tenant/+/a", "$tenant"}) {
      EXPECT_EQ(TrySubscribe(peer, filter), Reason::kNotAuthorized) << filter;
    }
    for (const char* topic : {"$tenant/acme/a", "$tenant/none/a", "$SYS/a", "$events/clients/a"}) {
      EXPECT_EQ(TryPublish(peer, topic), Reason::kNotAuthorized) << topic;
    }
    EXPECT_EQ(TakeConnackReason(Knock(tenant, MakeConnect("$tenant/acme/meter"))),
              Reason::kClientIdentifierNotValid);
    EXPECT_EQ(TakeConnackReason(Knock(tenant, MakeConnect("w", "$tenant/acme/a"))),
              Reason::kNotAuthorized);
  }
}

TEST_P(Tenants, ThePrefixIsOrdinaryUntilTheFirstTenant) {
  Edit([](auth::Accounts& accounts) {
    accounts.tenants.Erase("acme");
    accounts.tenants.Erase("acme2");
    accounts.reserves_tenant_prefix = false;
  });
  StartWithoutHooks();
  Peer& reader = Join("");
  reader.Subscribe("$tenant/#", QoS::k0);
  Peer& squatter = Join("", MakeConnect("$tenant/acme/other"));
  squatter.Publish("$tenant/acme/a", "1");
  EXPECT_THAT(TakeMessages(reader), ElementsAre("$tenant/acme/a=1"));

  SetTenant("acme");
  EXPECT_EQ(squatter.TakeDisconnect(), Reason::kNotAuthorized);
  Join("acme").Publish("a", "2");
  EXPECT_THAT(TakeMessages(reader), IsEmpty());
}

TEST_P(Tenants, ABackEndWithARuleReadsAndWritesAll) {
  UseAcl("topic readwrite #\ntopic readwrite $tenant/#\n");
  StartWithoutHooks();
  Peer& device = Join("acme");
  Peer& back_end = Join("");
  device.Subscribe("status", QoS::k0);
  back_end.Subscribe("$tenant/+/status", QoS::k0);
  device.Publish("status", "1");
  Join("acme2").Publish("status", "2");
  back_end.Publish("$tenant/acme/status", "3");
  EXPECT_THAT(TakeMessages(device), ElementsAre("status=1", "status=3"));
  EXPECT_THAT(TakeMessages(back_end), ElementsAre("$tenant/acme/status=1", "$tenant/acme2/status=2",
                                                  "$tenant/acme/status=3"));
  for (const char* topic : {"$tenant", "$tenant/acme", "$tenant/acme/", "$tenant/none/a",
                            "$tenant/acme/$a", "$tenant/acme$/a", "$tenant/acme$/$events/clients/a",
                            "$tenant/acme$/$tenant/a", "$tenant/acme$/$queue/a"}) {
    EXPECT_EQ(TryPublish(back_end, topic), Reason::kTopicNameInvalid) << topic;
  }
  EXPECT_EQ(TryPublish(back_end, "$tenant/acme$/$a"), Reason::kNoMatchingSubscribers);
  EXPECT_EQ(TrySubscribe(back_end, "$share/acme:g/$tenant/acme/a"), Reason::kNotAuthorized);
  EXPECT_EQ(TrySubscribe(device, "$tenant/#"), Reason::kNotAuthorized);
}

TEST_P(Tenants, RulesSeeLocalNamesAlsoForWillsAndRetainedMessages) {
  UseAcl("pattern write %t/%c\ntopic read #\n");
  StartWithoutHooks();
  Peer& device = Join("acme", MakeConnect("meter", "acme/meter"));
  EXPECT_EQ(TryPublish(device, "acme2/meter"), Reason::kNotAuthorized);
  device.Close();
  Peer& reader = Join("acme", MakeConnect("reader"));
  reader.Subscribe("#", QoS::k0);
  EXPECT_THAT(TakeMessages(reader), ElementsAre("acme/meter=gone"));

  UseAcl("topic read #\n");
  rig_->UseAccess(options_.access);
  reader.Subscribe("#", QoS::k0);
  EXPECT_THAT(TakeMessages(reader), IsEmpty());
}

TEST_P(Tenants, ASharedGroupPicksAMemberThatMayRead) {
  UseAcl("topic write #\npattern read %c/#\n");
  StartWithoutHooks();
  Peer& eu = Join("acme", MakeConnect("eu"));
  Peer& us = Join("acme", MakeConnect("us"));
  for (Peer* member : {&eu, &us}) member->Subscribe("$share/g/+/jobs", QoS::k0);
  for (const char* payload : {"1", "2", "3"}) us.Publish("eu/jobs", payload);
  EXPECT_THAT(TakeMessages(eu), ElementsAre("eu/jobs=1", "eu/jobs=2", "eu/jobs=3"));
}

TEST_P(Tenants, PresenceIsTheTenantsOwn) {
  static const config::Presence kPresence{{"meter"}};
  options_.configure = [](Sessions::Environment& environment) {
    environment.presence = &kPresence;
  };
  StartWithoutHooks();
  Peer& own = Join("acme", MakeConnect("reader"));
  Peer& global = Join("", MakeConnect("reader"));
  for (Peer* peer : {&own, &global}) peer->Subscribe("$events/#", QoS::k0);
  Join("acme");
  Join("acme2");
  EXPECT_THAT(
      TakeMessages(own),
      ElementsAre(HasSubstr(R"($events/clients/meter={"event":"connected","client_id":"meter")")));
  EXPECT_THAT(TakeMessages(global), IsEmpty());
}

TEST_P(Tenants, ThePrefixAddsNoLevelsToAWillOrARewrittenTopic) {
  options_.settings.max_topic_levels = 2;
  StartWithoutHooks();
  // Access is checked after the levels.
  EXPECT_EQ(TakeConnackReason(Knock("", MakeConnect("w", "$tenant/acme/a/b"))),
            Reason::kNotAuthorized);
  EXPECT_EQ(TakeConnackReason(Knock("", MakeConnect("w", "$tenant/acme/a/b/c"))),
            Reason::kTopicNameInvalid);

  hook::PublishResult result;
  result.action = hook::PublishResult::Action::kReplace;
  result.replacement.topic = "$tenant/acme/a/b";
  EXPECT_EQ(hook::FindFault(hook::Publish{}, result, options_.settings), nullptr);
  result.replacement.topic += "/c";
  EXPECT_THAT(hook::FindFault(hook::Publish{}, result, options_.settings), HasSubstr("levels"));
}

TEST_P(Tenants, ThePrefixCountsOnlyTowardsTheLongestString) {
  options_.settings.max_topic_levels = 2;
  StartWithoutHooks();
  mqtt::Connect small = MakeConnect("small");
  small.properties.maximum_packet_size = 68;
  Peer& reader = Join("acme", small);
  reader.Subscribe("a/b", QoS::k0);
  Peer& peer = Join("acme");
  peer.Publish("a/b", std::string(61, 'x'));
  peer.Publish("a/b", std::string(60, 'x'));
  EXPECT_THAT(TakeMessages(reader), ElementsAre("a/b=" + std::string(60, 'x')));

  std::string name(mqtt::kMaxStringSize - tenancy::QualifyName("acme", "").size(), 'n');
  EXPECT_EQ(TryPublish(peer, name), Reason::kNoMatchingSubscribers);
  EXPECT_EQ(TrySubscribe(peer, name), Reason::kSuccess);
  name += 'n';
  EXPECT_EQ(TryPublish(peer, name), Reason::kTopicNameInvalid);
  EXPECT_EQ(TrySubscribe(peer, name), Reason::kTopicFilterInvalid);
  EXPECT_EQ(TryUnsubscribe(peer, name), Reason::kNoSubscriptionExisted);
  EXPECT_EQ(TakeConnackReason(Knock("acme", MakeConnect(name))), Reason::kClientIdentifierNotValid);
  EXPECT_EQ(TakeConnackReason(Knock("acme", MakeConnect("w", name))), Reason::kTopicNameInvalid);
}

TEST_P(Tenants, StreamTopicsAreReservedWithoutAnyStream_G13) {
  StartWithoutHooks();
  Peer& peer = Join("acme");
  for (const char* filter : {"$stream/s", "$queue/q/a", "$share/g/$stream/s", "$stream/#"}) {
    EXPECT_EQ(TrySubscribe(peer, filter), Reason::kTopicFilterInvalid) << filter;
  }
  EXPECT_EQ(TryPublish(peer, "$stream/s"), Reason::kNotAuthorized);
}

TEST_P(Tenants, OnlyAnEnabledTenantHasClients) {
  UseAcl("topic readwrite #\ntopic read $tenant/#\n");
  StartWithoutHooks();
  Peer& back_end = Join("");
  back_end.Subscribe("$tenant/#", QoS::k0);
  Peer& disabled = Join("acme", MakeConnect("meter", "will"));
  Peer& deleted = Join("acme2", MakeConnect("meter", "will"));
  SetTenant("acme", tenancy::State::kDisabled);
  SetTenant("acme2", tenancy::State::kDeleting);
  for (Peer* peer : {&disabled, &deleted}) {
    EXPECT_EQ(peer->TakeDisconnect(), Reason::kNotAuthorized);
    peer->Close();
  }
  EXPECT_THAT(TakeMessages(back_end), ElementsAre("$tenant/acme/will=gone"));
  for (const char* tenant : {"acme", "acme2", "unknown"}) {
    EXPECT_EQ(TakeConnackReason(Knock(tenant)), Reason::kNotAuthorized) << tenant;
  }
  SetTenant("acme");
  Join("acme");
  EXPECT_EQ(rig_->session_present(), GetParam());
}

TEST_P(Tenants, ABanHitsOneTenant_G13) {
  Edit([](auth::Accounts& accounts) {
    for (const char* value : {"meter", "$tenant/acme/meter"}) {
      accounts.bans.Put(
          {*auth::MakeBanKey(auth::BanKind::kClient, value), auth::BanKind::kClient, value, ""});
    }
  });
  StartWithoutHooks();
  EXPECT_EQ(TakeConnackReason(Knock("")), Reason::kBanned);
  EXPECT_EQ(TakeConnackReason(Knock("acme")), Reason::kBanned);
  EXPECT_EQ(TakeConnackReason(Knock("acme2")), Reason::kSuccess);
}

TEST_P(Tenants, AnUnknownLoginDoesNotBecomeGlobal) {
  StartWithoutHooks();
  mqtt::Connect connect = MakeConnect("meter");
  connect.user_name = "deleted";
  connect.password = mqtt::AsBytes("secret");
  EXPECT_EQ(TakeConnackReason(Knock("", connect)), Reason::kBadUserNameOrPassword);
}

TEST_P(Tenants, ADisconnectBehindThrottledPublishesCancelsTheWill) {
  Edit([](auth::Accounts& accounts) { accounts.tenants.Put({"slow", 9, {.publish_rate = 1}}); });
  StartWithoutHooks();
  Peer& reader = Join("slow", MakeConnect("reader"));
  reader.Subscribe("will", QoS::k0);
  PacketBytes packets;
  for (int i = 0; i < 100; ++i) packets.Publish("a", "x", 0, QoS::k0);
  packets.Add(mqtt::Disconnect()).SendTo(Join("slow", MakeConnect("meter", "will")));
  Peer& next = Knock("slow");
  rig_->Pass(std::chrono::seconds(20));
  EXPECT_EQ(TakeConnackReason(next), Reason::kSuccess);
  EXPECT_THAT(TakeMessages(reader), IsEmpty());
}

TEST_P(Tenants, AFullTenantCannotStoreDataInADeletionOrWill) {
  Edit([](auth::Accounts& accounts) {
    accounts.tenants.Put({"full", 9, {.max_stored_bytes = 1}});
  });
  StartWithoutHooks();
  Peer& peer = Join("full");
  ASSERT_EQ(TryPublish(peer, "a", true), Reason::kNoMatchingSubscribers);
  rig_->Pass(std::chrono::seconds(2));
  const std::string data(1000, 'x');
  EXPECT_EQ(TakeConnackReason(Knock("full", MakeConnect("w", data + data))),
            Reason::kQuotaExceeded);
  EXPECT_EQ(TakeConnackReason(Knock("full", MakeConnect("w", "status"))), Reason::kSuccess);
  mqtt::Publish deletion;
  deletion.topic = "a";
  deletion.packet_id = 7;
  deletion.qos = QoS::k1;
  deletion.retain = true;
  deletion.properties.content_type = data;
  PacketBytes().Add(deletion).SendTo(peer);
  peer.Publish("a", "", QoS::k1, true);
  EXPECT_THAT(TakeAcks(peer), ElementsAre("7:151", "2"));
}

TEST_P(Tenants, ALoginWaitsUntilItsTenantIsCreated) {
  std::map<std::string, std::function<void(Reason)>> wanted;
  options_.configure = [&wanted](Sessions::Environment& environment) {
    environment.create_tenant = [&wanted](const auto& name, const auto& done) {
      wanted[name] = done;
    };
  };
  StartWithoutHooks();
  Peer& created = Knock("new");
  Peer& failed = Knock("failed");
  Peer& vanished = Knock("vanished");
  EXPECT_EQ(TakeConnackReason(created), std::nullopt);
  SetTenant("new");
  wanted.at("new")(Reason::kSuccess);
  wanted.at("failed")(Reason::kServerBusy);
  wanted.at("vanished")(Reason::kSuccess);
  EXPECT_EQ(TakeConnackReason(created), Reason::kSuccess);
  EXPECT_EQ(TakeConnackReason(failed), Reason::kServerBusy);
  EXPECT_EQ(TakeConnackReason(vanished), Reason::kNotAuthorized);
}

TEST_P(Tenants, AHookSeesLocalNamesAndCannotLeaveTheTenant_G13) {
  AddHook().intercept.topics = {"in"};
  Start();
  Peer& reader = Join("acme", MakeConnect("reader"));
  reader.Subscribe("#", QoS::k0);
  Peer& peer = Knock("acme", MakeConnect("meter", "in"));
  service().publishes.Answer(MakeReplacement("will", "1"));
  ASSERT_EQ(TakeConnackReason(peer), Reason::kSuccess);
  for (const char* topic : {"out", "$tenant/acme2/out"}) {
    peer.Publish("in", "x", QoS::k1);
    EXPECT_EQ(service().publishes.first().client->client_id, "meter");
    EXPECT_EQ(service().publishes.first().client->tenant, "acme");
    service().publishes.Answer(MakeReplacement(topic, "2"));
  }
  EXPECT_THAT(TakeAcks(peer), ElementsAre("1", "2:135"));
  peer.Close();
  EXPECT_THAT(TakeMessages(reader), ElementsAre("out=2", "will=1"));
}

TEST_P(Tenants, AMountPointIsAPlainPrefixThatRulesSee) {
  UseAcl("topic readwrite site/#\n");
  StartWithoutHooks();
  for (const char* tenant : {"", "acme"}) {
    Peer& outer = Join(tenant);
    outer.Subscribe("site/+", QoS::k0);
    Listen(tenant, "site/");
    Peer& inner = rig_->Connect(MakeConnect("inner"));
    inner.Subscribe("$share/g/#", QoS::k0);
    inner.Publish("$a", "1");
    outer.Publish("site", "2");  // "site/#" matches it.
    EXPECT_THAT(TakeMessages(inner), ElementsAre("$a=1"));
    EXPECT_THAT(TakeMessages(outer), ElementsAre("site/$a=1"));
  }
  EXPECT_EQ(rig_->counters().outside_mount.Value(), 2U);
}

TEST(TenantChoice, AnyDoubtRefuses) {
  auth::Accounts accounts;
  for (const char* tenant : {"a", ""}) {
    auth::User user;
    user.name = std::string("of-") + tenant;
    user.tenant = tenant;
    accounts.users.Put(user);
  }
  accounts.bans.Put(
      {*auth::MakeBanKey(auth::BanKind::kUser, "deleted"), auth::BanKind::kUser, "deleted", ""});
  struct Case {
    const char* user;
    const char* provider;
    auth::TenantSources sources;
    const char* expected;
  };
  const std::vector<Case> cases = {{"x", "jwt", {}, ""},
                                   {"x", "jwt", {"a", "a", "a"}, "a"},
                                   {"x", "jwt", {"a", {}, "b"}, "refused"},
                                   {"x", "jwt", {"", "a", "b"}, "refused"},
                                   {"x", "jwt", {"a", "", "a"}, "refused"},
                                   {"x", "jwt", {"$global", {}, "a"}, "refused"},
                                   {"x", "jwt", {"", {}, "$global"}, "refused"},
                                   {"x", "jwt", {"", "a/b"}, "refused"},
                                   {"x", "jwt", {"", {}, "", true}, "refused"},
                                   {"x", "jwt", {"$global", {}, "", true}, ""},
                                   {"of-", "users", {"", {}, "", true}, "refused"},
                                   {"of-", "users", {"a"}, "refused"},
                                   {"deleted", "certificate", {"b"}, "refused"},
                                   {"deleted", "jwt", {"", {}, "b"}, "b"},
                                   {"of-a", "users", {}, "a"},
                                   {"of-a", "users", {"$global"}, "refused"},
                                   {"of-a", "users", {"", "b"}, "refused"},
                                   {"of-a", "certificate", {}, "a"},
                                   {"of-a", "certificate", {"", "b"}, "b"},
                                   {"of-a", "jwt", {"", {}, "b"}, "b"}};
  for (const Case& each : cases) {
    auth::Identity identity;
    identity.user_name = each.user;
    identity.provider = each.provider;
    identity.verified = true;
    const auth::TenantChoice choice = auth::ChooseTenant(&accounts, identity, each.sources);
    EXPECT_EQ(choice.why_refused != nullptr ? "refused" : choice.tenant, each.expected)
        << "case " << &each - cases.data();
  }
}

}  // namespace
}  // namespace tern::session
