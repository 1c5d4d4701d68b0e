#include "broker/auth/access_decision.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "broker/net/worker_loop.h"

namespace tern::auth {
namespace {

class AccessDecisionTest : public ::testing::Test {
 protected:
  AccessDecisionTest() {
    auto files = std::make_shared<AccessSet>();
    files->acl = ParseAcl("pattern deny a/#\npattern write d/%c\nuser u\ntopic write a/own\n").file;
    files->listener_acls[MakeFileId("other")] = ParseAcl("user u\ntopic write l\n").file;
    gate_ = std::make_unique<Gate>(Gate::Environment{loop_, {}, std::move(files), 64});
  }

  [[nodiscard]] std::string ExplainPublish(const Identity& identity, std::string_view topic) const {
    return ExplainAccess(*gate_, identity, Action::kPublish, topic).detail;
  }
  [[nodiscard]] Gate& gate() { return *gate_; }

 private:
  net::WorkerLoop loop_{0, "gate"};
  std::unique_ptr<Gate> gate_;
};

TEST_F(AccessDecisionTest, AUsersSectionHidesAPattern) {
  const auto user = MakeIdentityFromNames("u", "c");
  EXPECT_EQ(ExplainPublish(*user, "a/own"),
            "allowed by the rule 'write a/own' of auth.acl_file (user u)");
  EXPECT_EQ(ExplainPublish(*user, "a/x"),
            "denied by the rule 'deny a/#' of auth.acl_file (patterns)");
}

TEST_F(AccessDecisionTest, ADenialWinsOverTheRulesOfALogin) {
  Identity identity = *MakeIdentityFromNames("token", "c");
  auto rules = std::make_shared<RuleList>();
  rules->Add({Access::kWrite, "+/x"});
  identity.rules = std::move(rules);
  identity.provider = "jwt";
  EXPECT_EQ(ExplainPublish(identity, "b/x"), "allowed by the rule 'write +/x' of the login (jwt)");
  EXPECT_EQ(ExplainPublish(identity, "a/x"),
            "denied by the rule 'deny a/#' of auth.acl_file (patterns)");
  EXPECT_EQ(ExplainPublish(identity, "b/y"),
            "denied: no rule allows it in the login (jwt), auth.acl_file");
}

TEST_F(AccessDecisionTest, AListenersFileReplacesTheCommonOne) {
  Identity identity = *MakeIdentityFromNames("u", "c");
  identity.files.acl = MakeFileId("other");
  EXPECT_EQ(ExplainPublish(identity, "l"),
            "allowed by the rule 'write l' of the listener's acl_file (user u)");
  EXPECT_EQ(ExplainPublish(identity, "a/own"),
            "denied: no rule allows it in the listener's acl_file");
}

TEST_F(AccessDecisionTest, NamesCausesThatAreNoRule) {
  gate().UseBridgeStateTopics(BridgeStateTopics({"d/c"}));
  const auto user = MakeIdentityFromNames("u", "c");
  EXPECT_EQ(ExplainPublish(*user, "$SYS/x"), "denied: the topic is reserved for the broker");
  EXPECT_NE(ExplainPublish(*user, "d/c").find("state topic"), std::string::npos);
  EXPECT_NE(ExplainPublish(*MakeIdentityFromNames("u", "x/y"), "d/x/y").find("%c grant nothing"),
            std::string::npos);
}

}  // namespace
}  // namespace tern::auth
