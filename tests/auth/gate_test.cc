// The chain of providers and the gate's decisions, on a loop that the test turns.

#include "broker/auth/gate.h"

#include <gtest/gtest.h>

#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "broker/auth/authority.h"
#include "broker/net/worker_loop.h"

namespace tern::auth {
namespace {

using mqtt::Reason;

// Does what it is told to.
class FakeProvider final : public Provider {
 public:
  [[nodiscard]] std::string_view name() const noexcept override { return "fake"; }
  [[nodiscard]] bool Takes(const Credentials& credentials) const override {
    return credentials.user_name == user;
  }
  void Ask(const std::shared_ptr<const Credentials>& credentials, Reply reply) override {
    asked.push_back(credentials->client_id);
    if (later) {
      waiting.push_back(std::move(reply));
    } else {
      reply(verdict);
    }
  }

  std::string user = "u";
  Verdict verdict{Reason::kServerUnavailable, "down", "fake", nullptr};
  bool later = false;
  std::vector<std::string> asked;
  std::vector<Reply> waiting;
};

class GateTest : public testing::Test {
 protected:
  void Make(AccessSet access = {}, std::size_t providers = 2) {
    for (std::size_t i = 0; i < providers; ++i) {
      auto fake = std::make_unique<FakeProvider>();
      fakes_.push_back(fake.get());
      chain_.push_back(std::move(fake));
    }
    gate_.emplace(
        Gate::Environment{loop_, chain_, std::make_shared<const AccessSet>(std::move(access)), 64});
  }

  std::optional<Verdict> Ask(const char* user) {
    Credentials credentials;
    credentials.client_id = "c";
    if (user != nullptr) credentials.user_name = user;
    answer_.reset();
    gate_->Authenticate(std::move(credentials), [this](Verdict verdict) { answer_ = verdict; });
    for (int i = 0; i < 3 && !answer_; ++i) loop_.RunTurn(0);
    return answer_;
  }

  static AccessSet WithAcl(std::string_view text) {
    AccessSet set;
    set.acl = ParseAcl(text).file;
    return set;
  }
  static std::shared_ptr<const Identity> Somebody(std::string user, bool verified = true) {
    auto identity = std::make_shared<Identity>();
    identity->user_name = std::move(user);
    identity->client_id = "c";
    identity->verified = verified;
    return identity;
  }

  net::WorkerLoop loop_{0, "gate"};
  std::vector<std::unique_ptr<Provider>> chain_;
  std::vector<FakeProvider*> fakes_;
  std::optional<Gate> gate_;
  std::optional<Verdict> answer_;
};

TEST_F(GateTest, TheFirstThatTakesTheCredentialsDecides) {
  Make();
  fakes_[1]->verdict = {Reason::kSuccess, {}, "", Somebody("u")};
  // The first is down: that is the answer, nobody after it is asked.
  EXPECT_EQ(Ask("u")->reason, Reason::kServerUnavailable);
  EXPECT_TRUE(fakes_[1]->asked.empty());
  fakes_[0]->user = "other";
  EXPECT_EQ(Ask("u")->reason, Reason::kSuccess);
  EXPECT_EQ(gate_->counters().answers[0][static_cast<int>(Result::kUnavailable)].Value(), 1u);
  EXPECT_EQ(gate_->counters().answers[1][static_cast<int>(Result::kAccepted)].Value(), 1u);
}

TEST_F(GateTest, WhomNobodyTakesIsRefused) {
  Make();
  EXPECT_EQ(Ask("stranger")->reason, Reason::kBadUserNameOrPassword);
  EXPECT_EQ(Ask(nullptr)->reason, Reason::kNotAuthorized);
}

TEST_F(GateTest, AnAnswerFromElsewhereComesOnTheLoop) {
  Make();
  fakes_[0]->later = true;
  EXPECT_FALSE(Ask("u"));
  std::thread([this] {
    fakes_[0]->waiting.front()({Reason::kSuccess, {}, "", Somebody("u")});
  }).join();
  EXPECT_FALSE(answer_) << "not on the provider's thread";
  loop_.RunTurn(0);
  EXPECT_EQ(answer_->reason, Reason::kSuccess);
}

TEST_F(GateTest, NobodyPublishesToTopicsOfTheBroker) {
  Make();
  const auto subject = gate_->Enter(Somebody("u"));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "$SYS/x"));
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kPublish, "a"));
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kSubscribe, "$SYS/#"));
  gate_->Use(std::make_shared<const AccessSet>(WithAcl("user u\ntopic $SYS/#\n")));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "$SYS/x"));
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kReceive, "$SYS/x"));
}

TEST_F(GateTest, DecisionsAreRememberedForTheClientAndForgottenOnReload) {
  Make(WithAcl("user u\ntopic a\n"));
  const auto u = gate_->Enter(Somebody("u"));
  const auto v = gate_->Enter(Somebody("v"));
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(gate_->Authorize(*u, Action::kPublish, "a"));
    EXPECT_FALSE(gate_->Authorize(*v, Action::kPublish, "a"));
  }
  EXPECT_GT(gate_->counters().cache_hits.Value(), 0u);
  EXPECT_EQ(gate_->counters().denied_publishes.Value(), 3u);
  gate_->Use(std::make_shared<const AccessSet>(WithAcl("user v\ntopic a\n")));
  EXPECT_FALSE(gate_->Authorize(*u, Action::kPublish, "a"));
  EXPECT_TRUE(gate_->Authorize(*v, Action::kPublish, "a"));
}

TEST_F(GateTest, TheCacheIsBoundedAndNeverMixesTopicsUp) {
  Make(WithAcl("user u\ntopic read even/+\n"));
  const auto u = gate_->Enter(Somebody("u"));
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 1000; ++i) {
      const std::string topic = (i % 2 == 0 ? "even/" : "odd/") + std::to_string(i);
      EXPECT_EQ(gate_->Authorize(*u, Action::kReceive, topic), i % 2 == 0);
      EXPECT_FALSE(gate_->Authorize(*u, Action::kPublish, topic));
    }
  }
  const std::string longest(DecisionCache::kTopicBytesMax + 1, 'x');
  EXPECT_FALSE(gate_->Authorize(*u, Action::kReceive, longest));
}

TEST_F(GateTest, ANameThatNobodyCheckedMeansNothingToTheRules) {
  Make(WithAcl("topic public\nuser admin\ntopic #\npattern home/%u\n"));
  const auto subject = gate_->Enter(Somebody("admin", false));
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kPublish, "public"));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "secret"));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "home/admin"));
}

TEST_F(GateTest, ADenyOfTheAclFileWinsOverRulesThatCameWithTheCredentials) {
  AccessSet access = WithAcl("topic deny anonymous\nuser u\ntopic deny own\npattern deny all/%u\n");
  access.listener_acls[MakeFileId("a")] = ParseAcl("user u\ntopic deny listener\n").file;
  Make(std::move(access));
  Identity identity = *Somebody("u");
  identity.client_id = "c+";  // gets no grant from patterns, and does not escape their denials
  auto rules = std::make_shared<RuleList>();
  rules->Add({Access::kReadWrite, "#", false});
  identity.rules = rules;
  const auto list_denied = [&] {
    std::string denied;
    for (const char* const topic : {"anonymous", "own", "all/u", "listener"}) {
      if (!gate_->Authorize(identity, Action::kReceive, topic)) denied.append(topic).append(" ");
    }
    return denied;
  };
  EXPECT_EQ(list_denied(), "own all/u ");
  identity.files.acl = MakeFileId("a");
  EXPECT_EQ(list_denied(), "listener ");
  identity.files.acl = MakeFileId("of another node");
  EXPECT_EQ(list_denied(), "own all/u listener ");
  identity.files = {};
  identity.verified = false;
  EXPECT_EQ(list_denied(), "anonymous ");
  identity.provider = kBridgeProvider;
  EXPECT_EQ(list_denied(), "") << "no ACL applies to a bridge without local_user";
}

TEST_F(GateTest, NobodyPublishesToTheStateTopicOfALocalBridge) {
  Make();
  const auto subject = gate_->Enter(Somebody("u"));
  for (const AccessSet& access : {AccessSet(), WithAcl("user u\ntopic #\ntopic $SYS/#\n")}) {
    gate_->Use(std::make_shared<const AccessSet>(access));
    for (const char* const topic : {"$SYS/broker/connection/c/state", "state"}) {
      EXPECT_TRUE(gate_->Authorize(*subject, Action::kPublish, topic));
      gate_->UseBridgeStateTopics(BridgeStateTopics({"z", topic, "a"}));
      EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, topic));
      EXPECT_FALSE(gate_->Authorize(subject->identity(), Action::kPublish, topic));
      EXPECT_TRUE(gate_->Authorize(*subject, Action::kReceive, topic));
      gate_->UseBridgeStateTopics({});
    }
  }
}

TEST_F(GateTest, RulesThatCameWithTheCredentialsGrantAndDeny) {
  Make(WithAcl("user u\ntopic file\ntopic both\n"));
  auto identity = std::make_shared<Identity>(*Somebody("u"));
  auto rules = std::make_shared<RuleList>();
  rules->Add({Access::kReadWrite, "token", false});
  rules->Add({Access::kDeny, "both", false});
  identity->rules = rules;
  const auto subject = gate_->Enter(identity);
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kPublish, "token"));
  EXPECT_TRUE(gate_->Authorize(*subject, Action::kPublish, "file"));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "both"));
  gate_->Use(std::make_shared<const AccessSet>());
  EXPECT_TRUE(gate_->Watches(subject.get()));
  EXPECT_FALSE(gate_->Authorize(*subject, Action::kPublish, "file")) << "only what they allow";
}

TEST_F(GateTest, ThePublisherOfARetainedMessageIsAskedAboutAgain) {
  Make(WithAcl("user u\ntopic a\npattern dev/%c/%u\n"));
  const std::string publisher(gate_->PublisherOf(*gate_->Enter(Somebody("u"))));
  EXPECT_TRUE(gate_->MayHavePublished(publisher, "a"));
  EXPECT_TRUE(gate_->MayHavePublished(publisher, "dev/c/u"));
  EXPECT_FALSE(gate_->MayHavePublished(publisher, "dev/c/v"));
  EXPECT_TRUE(gate_->MayHavePublished("", "b")) << "nobody's";
  EXPECT_EQ(gate_->counters().denied_retained.Value(), 1u);
  gate_->Use(std::make_shared<const AccessSet>(WithAcl("user v\ntopic a\n")));
  EXPECT_FALSE(gate_->MayHavePublished(publisher, "a"));
  gate_->Use(std::make_shared<const AccessSet>());
  EXPECT_TRUE(gate_->MayHavePublished(publisher, "a")) << "nothing is restricted";
  EXPECT_EQ(gate_->PublisherOf(*gate_->Enter(Somebody("u"))), "");
}

// Retained messages keep these bytes.
TEST_F(GateTest, APublisherNamesTheAclFileOfItsListener) {
  AccessSet access = WithAcl("user u\ntopic common\n");
  access.listener_acls[MakeFileId("a")] = ParseAcl("pattern own/%u/%c\n").file;
  Make(std::move(access));
  auto identity = std::make_shared<Identity>(*Somebody("u"));
  identity->files.acl = MakeFileId("a");
  const std::string publisher(gate_->PublisherOf(*gate_->Enter(identity)));
  EXPECT_EQ(publisher, std::string("u\0c\0", 4) + "af63dc4c8601ec8d");
  EXPECT_TRUE(gate_->MayHavePublished(publisher, "own/u/c"));
  EXPECT_FALSE(gate_->MayHavePublished(publisher, "common"));
  for (const char* topic : {"own/u/c", "common"}) {
    EXPECT_FALSE(gate_->MayHavePublished(publisher + "?", topic)) << "all files must agree";
  }
}

TEST_F(GateTest, WhoIsNotAskedAboutLeavesNoName) {
  Make(WithAcl("topic a\n"));
  const std::string nobody(gate_->PublisherOf(*gate_->Enter(Somebody("admin", false))));
  EXPECT_EQ(nobody, std::string("\0c", 2)) << "a name that nobody has checked is none";
  auto identity = std::make_shared<Identity>(*Somebody("u"));
  identity->rules = std::make_shared<RuleList>();
  EXPECT_EQ(gate_->PublisherOf(*gate_->Enter(identity)), "") << "its rules go with its token";
  Gate::Environment unasked{loop_, chain_, gate_->access(), 64};
  unasked.check_retain_source = false;
  Gate other(unasked);
  EXPECT_EQ(other.PublisherOf(*other.Enter(Somebody("u"))), "");
  EXPECT_TRUE(other.MayHavePublished(nobody, "b"));
}

// The real chain.
class ChainTest : public testing::Test {
 protected:
  Verdict Ask(Credentials credentials, bool allow_anonymous, bool passwords) {
    config::Auth settings;
    AccessSet access;
    if (passwords) {
      settings.password_file = "passwd";
      access.passwords.emplace();
      access.passwords->users["u"] = NobodysHash();
    }
    const Authority authority(settings, std::make_shared<const AccessSet>(access), &at_once_);
    net::WorkerLoop loop(0, "chain");
    Gate gate(authority.GateOn(loop));
    credentials.client_id = "c";
    credentials.listener.allow_anonymous = allow_anonymous;
    std::optional<Verdict> answer;
    gate.Authenticate(std::move(credentials), [&](Verdict verdict) { answer = verdict; });
    for (int i = 0; i < 3 && !answer; ++i) loop.RunTurn(0);
    return answer.value_or(Verdict{Reason::kUnspecifiedError, "no answer", "", nullptr});
  }

  static Credentials Shown(std::optional<std::string> user, std::optional<std::string> password) {
    Credentials credentials;
    credentials.user_name = std::move(user);
    credentials.password = std::move(password);
    return credentials;
  }

  AtOnce at_once_;
};

TEST_F(ChainTest, AnonymousClientsComeInWhereTheListenerLetsThem) {
  EXPECT_EQ(Ask(Shown({}, {}), true, false).reason, Reason::kSuccess);
  EXPECT_EQ(Ask(Shown({}, {}), true, true).reason, Reason::kSuccess);
  EXPECT_EQ(Ask(Shown({}, {}), false, false).reason, Reason::kNotAuthorized);
  EXPECT_EQ(Ask(Shown({}, {}), false, true).reason, Reason::kNotAuthorized);
}

TEST_F(ChainTest, ANameIsNeverAnonymousWhereNamesAreKnown) {
  // CVE-2016-9877: a user name without a password, or with an empty or a wrong one.
  for (const auto& password : {std::optional<std::string>(), std::optional<std::string>(""),
                               std::optional<std::string>("wrong")}) {
    for (const char* user : {"u", "stranger"}) {
      EXPECT_EQ(Ask(Shown(user, password), true, true).reason, Reason::kBadUserNameOrPassword)
          << user;
    }
  }
}

TEST_F(ChainTest, APasswordWithoutANameIsAnonymousOrRefused) {
  for (const auto& user : {std::optional<std::string>(), std::optional<std::string>("")}) {
    const Verdict verdict = Ask(Shown(user, "password"), true, true);
    ASSERT_EQ(verdict.reason, Reason::kSuccess);
    EXPECT_FALSE(verdict.identity->verified);
    EXPECT_EQ(Ask(Shown(user, "password"), false, true).reason, Reason::kBadUserNameOrPassword);
  }
}

TEST_F(ChainTest, ANameMeansNothingWhereNobodyKnowsNames) {
  const Verdict verdict = Ask(Shown("admin", "x"), true, false);
  EXPECT_EQ(verdict.reason, Reason::kSuccess);
  EXPECT_FALSE(verdict.identity->verified);
  EXPECT_EQ(verdict.identity->names().user_name, "");
}

TEST_F(ChainTest, ACertificateThatTheListenerTakesTheUserFromIsEnough) {
  Credentials credentials = Shown("somebody else", {});
  credentials.transport_user = "device-7";
  const Verdict verdict = Ask(credentials, false, true);
  ASSERT_EQ(verdict.reason, Reason::kSuccess);
  EXPECT_EQ(verdict.identity->names().user_name, "device-7");
}

}  // namespace
}  // namespace tern::auth
