// Hooks that authenticate clients and authorize their subscriptions and publishes.

#include "tests/session/hook_rig.h"

namespace tern::session {
namespace {

using mqtt::QoS;
using mqtt::Reason;
using mqtt::Version;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

using LoginVerdict = hook::LoginResult::Verdict;

// Of "secret".
constexpr const char* kHookTestHash =
    "$6$MDEyMzQ1Njc4OWFi$qEXipeLbgxRlwd06QHfY5WITkUZg0jLg9SZbXzq3"
    "ifXjfj+v3GbJGrSfC5PAg3UNCS+UFfbhUIZX4bmIAs330w==";

hook::LoginResult MakeLoginResult(LoginVerdict verdict, int cache_s = 0) {
  hook::LoginResult result;
  result.verdict = verdict;
  result.cache_for = seconds(cache_s);
  return result;
}

class HookLogin : public HookFixture {
 protected:
  HookLogin() { AddHook().authenticate = true; }

  Peer& LogIn(std::string_view user = "alice", std::string_view password = "secret",
              std::string_view client_id = "c") {
    mqtt::Connect connect;
    connect.client_id = client_id;
    if (!user.empty()) connect.user_name = user;
    if (!password.empty()) connect.password = mqtt::AsBytes(password);
    Peer& peer = rig_->Open();
    peer.Send(connect);
    return peer;
  }
  std::optional<Reason> Decide(Peer& peer, const hook::OrFailure<hook::LoginResult>& answer) {
    service().logins.Answer(answer);
    return TakeConnackReason(peer);
  }
};

TEST_F(HookLogin, TheServiceIsToldTheConnectAndOnlyAllowLetsIn) {
  Start();
  const mqtt::UserProperty property{"k", "v"};
  mqtt::Connect connect;
  connect.client_id = "c";
  connect.clean_start = false;
  connect.user_name = "alice";
  connect.password = mqtt::AsBytes("pw");
  connect.properties.user_properties = mqtt::UserProperties(std::span(&property, 1));
  Peer& peer = rig_->Open();
  peer.Send(connect);
  const hook::Login login = service().logins.first();
  EXPECT_EQ(login.client.client_id, "c");
  EXPECT_EQ(login.client.user_name, "alice");
  EXPECT_EQ(login.password, "pw");
  EXPECT_EQ(login.client.version, Version::k5);
  EXPECT_FALSE(login.client.clean_start);
  EXPECT_THAT(login.user_properties, ElementsAre(testing::Pair("k", "v")));
  EXPECT_EQ(Decide(peer, MakeLoginResult(LoginVerdict::kAllow)), Reason::kSuccess);
  EXPECT_EQ(Decide(LogIn(), MakeLoginResult(LoginVerdict::kDeny)), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(Decide(LogIn(), hook::Failure{}), Reason::kServerUnavailable);
  // Although anonymous clients are allowed.
  EXPECT_EQ(Decide(LogIn(), MakeLoginResult(LoginVerdict::kNext)), Reason::kBadUserNameOrPassword);
}

TEST_F(HookLogin, AnAnonymousClientIsNotAskedAboutWhereItIsAllowed) {
  Start();
  EXPECT_EQ(TakeConnackReason(LogIn("", "")), Reason::kSuccess);
}

TEST_F(HookLogin, ElsewhereAHookMayAdmitAClientWithoutCredentials) {
  options_.allow_anonymous = false;
  Start();
  EXPECT_EQ(Decide(LogIn("", ""), MakeLoginResult(LoginVerdict::kNext)), Reason::kNotAuthorized);
  EXPECT_EQ(Decide(LogIn("", ""), MakeLoginResult(LoginVerdict::kAllow)), Reason::kSuccess);
}

TEST_F(HookLogin, NextAsksTheNextHookAndThenTheFiles) {
  AddHook().authenticate = true;
  options_.auth.password_file = "passwords";
  options_.access.passwords = auth::ParsePasswords(std::string("alice:") + kHookTestHash).file;
  Start();
  const auto log_in = [&](std::string_view password,
                          const hook::OrFailure<hook::LoginResult>& second) {
    Peer& peer = LogIn("alice", password);
    EXPECT_EQ(service(1).logins.size(), 0U);
    service(0).logins.Answer(MakeLoginResult(LoginVerdict::kNext));
    service(1).logins.Answer(second);
    return TakeConnackReason(peer);
  };
  EXPECT_EQ(log_in("secret", MakeLoginResult(LoginVerdict::kNext)), Reason::kSuccess);
  EXPECT_EQ(log_in("wrong", MakeLoginResult(LoginVerdict::kNext)), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(log_in("wrong", MakeLoginResult(LoginVerdict::kAllow)), Reason::kSuccess);
  EXPECT_EQ(log_in("secret", MakeLoginResult(LoginVerdict::kDeny)), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(log_in("secret", hook::Failure{}), Reason::kServerUnavailable);
}

TEST_F(HookLogin, TheAnswersIdentityTakesEffect) {
  settings_[0].intercept.topics = {"#"};
  Start();
  hook::LoginResult result = MakeLoginResult(LoginVerdict::kAllow);
  result.user_name = "bob";
  result.rules = {{auth::Access::kReadWrite, "%u/#", true}};
  result.valid_for = seconds(5);
  result.attributes = {{"tenant", "acme"}};
  result.max_payload_size = 3;
  Peer& peer = LogIn();
  ASSERT_EQ(Decide(peer, result), Reason::kSuccess);
  PacketBytes()
      .Publish("alice/x", "1", 1)
      .Publish("bob/x", "long", 2)
      .Publish("bob/x", "3", 3)
      .SendTo(peer);
  EXPECT_EQ(service().publishes.first().client->user_name, "bob");
  EXPECT_EQ(service().publishes.first().client->attributes, result.attributes);
  service().publishes.Reply({MakePass()});
  EXPECT_THAT(TakeAcks(peer), ElementsAre("1:135", "2:131", "3"));
  rig_->Pass(seconds(6));
  EXPECT_EQ(peer.TakeDisconnect(), Reason::kNotAuthorized);
}

TEST_F(HookLogin, NonsenseLetsNobodyInAndIsNotCached) {
  Start();
  std::vector answers(7, MakeLoginResult(LoginVerdict::kAllow, 60));
  answers[0].verdict = static_cast<LoginVerdict>(7);
  answers[1].user_name = std::string("a\0b", 3);
  answers[2].rules = {{auth::Access::kRead, "a/#/b", false}};
  answers[3].rules = {{static_cast<auth::Access>(9), "a", false}};
  answers[4].valid_for = seconds(-1);
  answers[5].attributes = {{"k", "\xFF"}};
  answers[6].attributes = {{"k", std::string(20'000, 'v')}};
  for (const auto& answer : answers) EXPECT_EQ(Decide(LogIn(), answer), Reason::kServerUnavailable);
}

TEST_F(HookLogin, TheCacheNeedsTheSameLoginAndEndsWithItsTimeOrAReload) {
  Start();
  const auto deny = MakeLoginResult(LoginVerdict::kDeny);
  ASSERT_EQ(Decide(LogIn(), MakeLoginResult(LoginVerdict::kAllow, 10)), Reason::kSuccess);
  EXPECT_EQ(TakeConnackReason(LogIn()), Reason::kSuccess);
  EXPECT_EQ(status().calls[0].cache_hits, 1U);
  EXPECT_EQ(Decide(LogIn("alice", "other"), deny), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(Decide(LogIn("alices", "ecret"), deny), Reason::kBadUserNameOrPassword);
  EXPECT_EQ(Decide(LogIn("alice", "secret", "d"), deny), Reason::kBadUserNameOrPassword);
  rig_->Pass(seconds(10));
  ASSERT_EQ(Decide(LogIn(), MakeLoginResult(LoginVerdict::kAllow, 10)), Reason::kSuccess);
  hooks_->ClearCaches();
  Peer& during_reload = LogIn();
  hooks_->ClearCaches();
  ASSERT_EQ(Decide(during_reload, MakeLoginResult(LoginVerdict::kAllow, 10)), Reason::kSuccess);
  EXPECT_EQ(Decide(LogIn(), deny), Reason::kBadUserNameOrPassword);
}

TEST_F(HookLogin, TheCacheDoesNotExtendValidFor) {
  Start();
  hook::LoginResult result = MakeLoginResult(LoginVerdict::kAllow, 100);
  result.valid_for = seconds(10);
  ASSERT_EQ(Decide(LogIn(), result), Reason::kSuccess);
  rig_->Pass(seconds(8));
  Peer& again = LogIn();
  ASSERT_EQ(TakeConnackReason(again), Reason::kSuccess);
  rig_->Pass(seconds(3));
  EXPECT_TRUE(again.closed());
  EXPECT_FALSE(LogIn().NextType().has_value());
}

TEST_F(HookLogin, ACertificatesUserAndTheAddressReachTheService) {
  Start();
  auto credentials = std::make_shared<auth::Credentials>();
  credentials->user_name = "claimed";
  credentials->transport_user = "device";
  for (const auto& [peer, address] : {std::pair{"[::1]:80", "::1"}, {"10.0.0.1:80", "10.0.0.1"}}) {
    credentials->peer = peer;
    auth::Verdict verdict;
    hooks_->MakeLoginProvider()->Ask(credentials,
                                     [&](auth::Verdict got) { verdict = std::move(got); });
    EXPECT_EQ(service().logins.first().client.address, address);
    EXPECT_EQ(service().logins.first().client.port, 80);
    service().logins.Answer(MakeLoginResult(LoginVerdict::kAllow, 10));
    ASSERT_NE(verdict.identity, nullptr);
    EXPECT_EQ(verdict.identity->user_name, "device");
  }
  credentials->peer = "10.0.0.1:81";
  hooks_->MakeLoginProvider()->Ask(credentials, [](const auth::Verdict&) {});
  EXPECT_EQ(service().logins.size(), 0U);
}

class HookAuthorize : public HookFixture {
 protected:
  HookAuthorize() { AddHook().authorize = {{"cmd/#"}, true}; }

  auto& calls(std::size_t hook = 0) { return service(hook).accesses; }
  std::vector<std::uint8_t> Subscribe(Peer& peer,
                                      const hook::OrFailure<hook::AccessResult>& answer) {
    PacketBytes().Subscribe({{"a", QoS::k1}}).SendTo(peer);
    calls().Answer(answer);
    return peer.TakeSuback();
  }
};

TEST_F(HookAuthorize, CanOnlyForbidASubscriptionThatTheRulesAllow) {
  UseAcl("topic a\ntopic b\n");
  Start();
  for (const std::uint32_t expiry_s : {0U, 100U}) {
    Peer& peer = rig_->Connect("c", Version::k5, true, expiry_s);
    PacketBytes()
        .Subscribe({{"a", QoS::k1}, {"secret"}, {"$share/g/b"}})
        .Publish("a", "after", 0, QoS::k0)
        .Publish("b", "no", 0, QoS::k0)
        .SendTo(peer);
    EXPECT_FALSE(peer.NextType().has_value());
    EXPECT_EQ(calls().first().action, auth::Action::kSubscribe);
    EXPECT_EQ(calls().first().topics.at(1).topic, "$share/g/b");
    hook::AccessResult result = MakeDecision(true);
    result.topics.emplace_back();
    calls().Answer(result);
    EXPECT_THAT(peer.TakeSuback(), ElementsAre(1, 0x87, 0x87));
    EXPECT_THAT(TakeMessages(peer), ElementsAre("a=after"));
    PacketBytes().Subscribe({{"secret"}}).SendTo(peer);
    EXPECT_THAT(peer.TakeSuback(), ElementsAre(0x87));
  }
}

TEST_F(HookAuthorize, AFailedSubscribeIsNotCalledUnauthorized) {
  Start();
  Peer& peer = rig_->Connect("c");
  EXPECT_THAT(Subscribe(peer, hook::Failure{}), ElementsAre(0x80));
  EXPECT_THAT(Subscribe(peer, hook::AccessResult{}), ElementsAre(0x80));
  peer.Publish("a", "x");
  EXPECT_THAT(TakeMessages(peer), IsEmpty());
}

TEST_F(HookAuthorize, AReplacedSubscriptionIsValidatedAndAuthorizedAgain) {
  UseAcl("topic a\ntopic new/#\n");
  Start();
  Peer& peer = rig_->Connect("c");
  const auto replace = [&](const char* filter, QoS qos) {
    hook::AccessResult result = MakeDecision(true);
    result.topics[0].replacement = {filter, qos};
    return Subscribe(peer, result);
  };
  EXPECT_THAT(replace("secret", QoS::k1), ElementsAre(0x87));
  EXPECT_THAT(replace("new/#/x", QoS::k1), ElementsAre(0x80));
  EXPECT_THAT(replace("new/+", static_cast<QoS>(3)), ElementsAre(0x80));
  EXPECT_THAT(replace("new/+", QoS::k2), ElementsAre(1));
  EXPECT_THAT(replace("new/+", QoS::k0), ElementsAre(0));
  peer.Publish("a", "1");
  peer.Publish("new/x", "2");
  EXPECT_THAT(TakeMessages(peer), ElementsAre("new/x=2"));
}

TEST_F(HookAuthorize, EveryHookMustAllowAndNoOpinionNeedsRules) {
  AddHook().authorize.subscribe = true;
  Start();
  Peer& peer = rig_->Connect("c");
  hook::AccessResult next = MakeDecision(false);
  next.no_opinion = true;
  const auto ask = [&](const hook::AccessResult& first, const hook::AccessResult& second) {
    EXPECT_THAT(Subscribe(peer, first), IsEmpty());
    calls(1).Answer(second);
    return peer.TakeSuback();
  };
  EXPECT_THAT(Subscribe(peer, MakeDecision(false)), ElementsAre(0x87));
  EXPECT_THAT(ask(MakeDecision(true), MakeDecision(false)), ElementsAre(0x87));
  EXPECT_THAT(ask(next, MakeDecision(true)), ElementsAre(1));
  EXPECT_THAT(ask(next, next), ElementsAre(0x87));
  UseAcl("topic a\n");
  rig_->UseAccess(options_.access);
  EXPECT_THAT(ask(next, next), ElementsAre(1));
}

TEST_F(HookAuthorize, AConnectionMayEndWhileItsSubscribeWaits) {
  Start();
  Peer& durable = rig_->Connect("d", Version::k5, false, 100);
  Peer& ephemeral = rig_->Connect("e");
  for (Peer* peer : {&durable, &ephemeral}) {
    PacketBytes().Subscribe({{"a", QoS::k1}}).SendTo(*peer);
    peer->Close();
  }
  while (calls().size() > 0) calls().Answer(MakeDecision(true));
  rig_->Connect("p").Publish("a", "queued", QoS::k1);
  EXPECT_THAT(TakeMessages(rig_->Connect("d", Version::k5, false, 100)), ElementsAre("a=queued"));
  EXPECT_EQ(FindClient("e"), nullptr);
}

TEST_F(HookAuthorize, APublishFailsClosedEvenIfInterceptionPasses) {
  settings_[0].intercept = {{"cmd/#"}, config::HookOnFailure::kPass};
  Start();
  Peer& peer = rig_->Connect("c");
  PacketBytes()
      .Publish("cmd/a", "1", 1)
      .Publish("cmd/b", "2", 2)
      .Publish("cmd/c", "3", 3)
      .SendTo(peer);
  calls().Reply({MakeDecision(false), hook::Failure{}, MakeDecision(true)});
  service().publishes.Reply({MakePass()});
  EXPECT_THAT(TakeAcks(peer), ElementsAre("1:135", "2:128", "3"));
}

TEST_F(HookAuthorize, AWillIsAuthorizedAtConnect) {
  Start();
  const auto connect = [&](const hook::OrFailure<hook::AccessResult>& answer) {
    mqtt::Connect packet;
    packet.client_id = "c";
    packet.will.emplace().topic = "cmd/will";
    Peer& peer = rig_->Open();
    peer.Send(packet);
    calls().Answer(answer);
    return TakeConnackReason(peer);
  };
  EXPECT_EQ(connect(MakeDecision(false)), Reason::kNotAuthorized);
  EXPECT_EQ(connect(hook::Failure{}), Reason::kServerUnavailable);
  EXPECT_EQ(connect(MakeDecision(true)), Reason::kSuccess);
}

TEST_F(HookAuthorize, DecisionsAreCachedByClientActionTopicAndQos) {
  Start();
  Peer& peer = rig_->Connect("c");
  const auto is_asked = [&](Peer& client, std::string_view topic, QoS qos) {
    client.Publish(topic, "x", qos);
    if (calls().size() == 0) return false;
    calls().Answer(MakeDecision(topic == "cmd/a", 10));
    return true;
  };
  EXPECT_TRUE(is_asked(peer, "cmd/a", QoS::k1));
  EXPECT_FALSE(is_asked(peer, "cmd/a", QoS::k1));
  EXPECT_TRUE(is_asked(peer, "cmd/b", QoS::k1));
  EXPECT_FALSE(is_asked(peer, "cmd/b", QoS::k1));
  EXPECT_THAT(TakeAcks(peer), ElementsAre("1", "2", "3:135", "4:135"));
  EXPECT_TRUE(is_asked(peer, "cmd/a", QoS::k0));
  EXPECT_TRUE(is_asked(rig_->Connect("d"), "cmd/a", QoS::k1));
  PacketBytes().Subscribe({{"cmd/b", QoS::k1}}).Subscribe({{"cmd/b", QoS::k1}}).SendTo(peer);
  calls().Answer(MakeDecision(true, 10));
  EXPECT_THAT(peer.TakeSuback(), ElementsAre(1));
  EXPECT_THAT(peer.TakeSuback(), ElementsAre(1));
  EXPECT_EQ(status().calls[1].cache_hits, 3U);
  rig_->Pass(seconds(10));
  EXPECT_TRUE(is_asked(peer, "cmd/a", QoS::k1));
  rig_->Settle();
  hooks_->ClearCaches();
  EXPECT_TRUE(is_asked(peer, "cmd/a", QoS::k1));
}

}  // namespace
}  // namespace tern::session
