#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <stdexcept>

#include "broker/auth/password_text.h"
#include "broker/auth/shared_groups.h"
#include "tests/accounts/test_accounts.h"
#include "tests/support/seed.h"
#include "tools/ternctl/account_import.h"

namespace tern::accounts {
namespace {

TestAccounts LoadPlan(const ImportPlan& plan) {
  ValidatePlan(plan);
  std::vector<Edit> edits(plan.roles.begin(), plan.roles.end());
  edits.insert(edits.end(), plan.users.begin(), plan.users.end());
  TestAccounts accounts;
  EXPECT_EQ(accounts.Apply(edits), Result::Code::kOk);
  return accounts;
}

TEST(AccessFileImport, KeepsHashesAndRules) {
  const std::string hash(86, 'A');
  const std::string sha512 = "$6$AAAA$" + hash + "==";
  const std::string argon2 = "$argon2id$v=19$m=64,t=2,p=1$AAAAAAAAAAA$" + hash;
  const std::string pbkdf2 = auth::HashPassword("x", 3).value_or("");
  const TestAccounts accounts = LoadPlan(
      ctl::ConvertAccessFiles("a:" + sha512 + "\nb:" + argon2 + "\nc:" + pbkdf2 + "\n",
                              "topic anonymous\nuser a\ntopic read x\npattern write own/%u\n"));
  EXPECT_EQ(accounts.state->users.Find("a")->password_hash, sha512);
  EXPECT_EQ(accounts.state->users.Find("b")->password_hash, argon2);
  EXPECT_EQ(accounts.state->users.Find("c")->password_hash, pbkdf2);
  EXPECT_TRUE(accounts.MayRead("a", "x"));
  EXPECT_FALSE(accounts.MayWrite("a", "x"));
  EXPECT_TRUE(accounts.MayWrite("b", "own/b"));
  EXPECT_FALSE(accounts.MayRead("b", "x"));
  EXPECT_FALSE(accounts.MayRead("b", "anonymous"));
}

TEST(AccessFileImport, RefusesWhatItCannotKeep) {
  EXPECT_THROW((void)ctl::ConvertAccessFiles("a:plain\n", {}), std::runtime_error);
  EXPECT_THROW((void)ctl::ConvertAccessFiles({}, "user a\ntopic x/%u\n"), std::runtime_error);
}

ImportPlan ConvertJson(const std::string& json) {
  return ConvertDynamicSecurity("f", json, false);
}

TEST(DynamicSecurityImport, ErrorsNameLineAndKey) {
  const std::pair<const char*, const char*> cases[] = {
      {"", "f:1: invalid JSON"},
      {"{\n\"clients\": [\n}", "f:3: invalid JSON"},
      {"[]", "f:1: expected an object"},
      {"{}", "f:1: not a dynamic security file"},
      {"{\n\"clients\": 1\n}", "f:2: clients: expected an array"},
      {"{\"clients\": [\n{}]}", "f:2: username: is missing"},
      {"{\"clients\": [{\"username\": \"a\"},\n{\"USERNAME\": \"a\"}]}",
       "f:2: USERNAME: \"a\" is defined twice"}};
  for (const auto& [json, expected] : cases) {
    try {
      (void)ConvertJson(json);
      ADD_FAILURE() << json;
    } catch (const std::runtime_error& error) {
      EXPECT_TRUE(std::string(error.what()).starts_with(expected)) << error.what();
    }
  }
}

TEST(DynamicSecurityImport, TheFirstImportResumesAfterACrashAndIsNeverRepeated) {
  ImportPlan plan;
  for (int i = 0; i < 1500; ++i) plan.users.push_back({.name = std::to_string(i)});
  const std::vector<Change> changes = PlanFirstImport(plan, {});
  ASSERT_EQ(changes.size(), 4U);
  for (std::size_t committed = 0; committed < changes.size(); ++committed) {
    TestAccounts accounts;
    for (std::size_t i = 0; i < committed; ++i) {
      ASSERT_EQ(accounts.Apply(changes[i].edits), Result::Code::kOk);
    }
    ASSERT_TRUE(IsFirstImportDue(*accounts.state));
    for (const Change& change : PlanFirstImport(plan, *accounts.state)) {
      ASSERT_EQ(accounts.Apply(change.edits), Result::Code::kOk);
    }
    EXPECT_EQ(accounts.state->users.size(), 1500U);
    EXPECT_FALSE(IsFirstImportDue(*accounts.state));
    EXPECT_EQ(accounts.Apply(changes[1].edits), Result::Code::kNotFound);
  }
}

TEST(DynamicSecurityImport, ACatchAllDenialBehindGrantsIsExact) {
  const ImportPlan plan = ConvertJson(R"({
    "defaultACLAccess": {"publishClientReceive": true, "unsubscribe": true}, "changeIndex": 1,
    "clients": [{"username": "a", "clientid": "id", "disabled": true}, {"username": "b"}],
    "groups": [{"groupname": "g", "roles": [{"rolename": "r"}], "clients": [{"username": "a"}]}],
    "roles": [{"rolename": "r", "acls": [
      {"acltype": "publishClientSend", "topic": "#", "allow": false, "priority": -1},
      {"acltype": "publishClientSend", "topic": "up/%u", "allow": true},
      {"acltype": "subscribeLiteral", "topic": "#", "allow": false},
      {"acltype": "subscribePattern", "topic": "$SYS/#", "allow": true},
      {"acltype": "subscribePattern", "topic": "down/#", "allow": true}]}]})");
  EXPECT_TRUE(plan.warnings.empty());
  const TestAccounts accounts = LoadPlan(plan);
  const auth::User& user = *accounts.state->users.Find("a");
  EXPECT_EQ(user.roles, std::vector<std::string>{"r"});
  EXPECT_TRUE(user.disabled && user.client_id == "id");
  EXPECT_TRUE(accounts.MayWrite("a", "up/a") && accounts.MayRead("a", "down/x"));
  EXPECT_TRUE(accounts.MayRead("a", "$SYS/x"));
  EXPECT_FALSE(accounts.MayWrite("a", "up/b") || accounts.MayRead("a", "up/a"));
  EXPECT_FALSE(accounts.MayWrite("b", "up/b") || accounts.MayRead("b", "down/x"));
}

// The user "u" has one role for each grant, which is an ACL type and a filter.
ImportPlan ConvertGrants(const std::vector<std::pair<std::string, std::string>>& grants) {
  std::string roles;
  std::string names;
  for (std::size_t i = 0; i < grants.size(); ++i) {
    const std::string name = (i == 0 ? "" : ",") + (R"({"rolename": "r)" + std::to_string(i));
    names.append(name).append(R"("})");
    roles.append(name).append(R"(", "acls": [{"allow": true, "acltype": ")");
    roles.append(grants[i].first).append(R"(", "topic": ")").append(grants[i].second);
    roles.append(R"("}]})");
  }
  return ConvertJson(R"({"defaultACLAccess": {"publishClientReceive": true}, "roles": [)" + roles +
                     R"(], "clients": [{"username": "u", "roles": [)" + names + "]}]}");
}

bool MayJoin(const ImportPlan& plan, const std::string& subscription) {
  const TestAccounts accounts = LoadPlan(plan);
  auth::Identity identity;
  identity.user_name = "u";
  identity.verified = true;
  return auth::MayJoinGroup(accounts.files, accounts.state.get(), identity, subscription);
}

bool HasWarning(const ImportPlan& plan, std::string_view words) {
  return std::ranges::any_of(
      plan.warnings, [&](const std::string& warning) { return warning.find(words) != words.npos; });
}

TEST(DynamicSecurityImport, ALiteralGrantForAGroupAdmitsNoOtherFilter) {
  for (const std::string grant : {"$share/g/#", "$share/g/a/#"}) {
    const ImportPlan plan = ConvertGrants({{"subscribeLiteral", grant}});
    EXPECT_FALSE(HasWarning(plan, "narrower"));
    for (const std::string filter : {"$share/g/#", "$share/g/a/#", "$share/g/a", "$share/g/a/+",
                                     "$share/g/a/b/#", "$share/h/a/#"}) {
      EXPECT_EQ(MayJoin(plan, filter), filter == grant) << grant << " " << filter;
    }
  }
}

TEST(DynamicSecurityImport, ALiteralGrantWithAWildcardGroupGrantsNothing) {
  for (const char* const grant : {"$share/#", "$share/+/a"}) {
    const ImportPlan plan = ConvertGrants({{"subscribeLiteral", grant}, {"subscribePattern", "b"}});
    EXPECT_FALSE(MayJoin(plan, "$share/g/a") || LoadPlan(plan).MayRead("u", "a")) << grant;
  }
}

TEST(DynamicSecurityImport, NamesALiteralGrantForAGroupThatAdmitsOtherFilters) {
  const std::string warning = "also allows joining that group with narrower filters";
  ImportPlan plan = ConvertGrants({{"subscribeLiteral", "$share/g/a/+"}});
  EXPECT_TRUE(MayJoin(plan, "$share/g/a/+") && HasWarning(plan, warning));
  plan = ConvertGrants({{"subscribeLiteral", "$share/g/#"}, {"subscribeLiteral", "$share/g/a"}});
  EXPECT_TRUE(MayJoin(plan, "$share/g/#") && MayJoin(plan, "$share/g/a"));
  EXPECT_TRUE(HasWarning(plan, "user u: the literal grant of \"$share/g/#\" " + warning));
  plan = ConvertGrants({{"subscribeLiteral", "$share/g/#"}, {"subscribePattern", "$share/g/#"}});
  EXPECT_TRUE(MayJoin(plan, "$share/g/a") && !HasWarning(plan, warning));
}

// The plugin's documented order, for roles and ACLs with falling priorities.
class PluginModel {
 public:
  explicit PluginModel(std::mt19937& random) {
    for (bool& allowed : defaults_) allowed = random() % 2 == 0;
    roles_.resize(1 + random() % 2);
    for (auto& role : roles_) {
      for (auto left = random() % 5; left > 0; --left) {
        role.push_back({random() % 4, kFilters[random() % kFilters.size()], random() % 3 != 0});
      }
    }
  }

  [[nodiscard]] std::string ToJson() const {
    const auto flag = [](bool value) { return value ? "true" : "false"; };
    std::string json =
        R"({"clients": [{"username": "u", "roles": [{"rolename": "0"}, {"rolename": "1"}]}], "roles": [)";
    for (std::size_t r = 0; r < roles_.size(); ++r) {
      json.append(r == 0 ? "" : ",")
          .append(R"({"rolename": ")")
          .append(std::to_string(r))
          .append(R"(", "acls": [)");
      int priority = 0;
      for (const Acl& acl : roles_[r]) {
        json.append(priority == 0 ? "" : ",").append(R"({"acltype": ")").append(kTypes[acl.type]);
        json.append(R"(", "topic": ")")
            .append(acl.topic)
            .append(R"(", "allow": )")
            .append(flag(acl.allow));
        json.append(R"(, "priority": )").append(std::to_string(--priority)).append("}");
      }
      json += "]}";
    }
    return json + R"(], "defaultACLAccess": {"publishClientSend": )" + flag(defaults_[kSend]) +
           R"(, "publishClientReceive": )" + flag(defaults_[kReceive]) + R"(, "subscribe": )" +
           flag(defaults_[kPattern]) + "}}";
  }

  [[nodiscard]] bool MayWrite(const std::string& topic) const { return Allows(kSend, topic); }
  [[nodiscard]] bool MayRead(const std::string& topic) const {
    const auto delivers = [&](const std::string& filter) {
      return auth::Covers(filter, topic) && Allows(kPattern, filter);
    };
    return Allows(kReceive, topic) && (delivers(topic) || std::ranges::any_of(kFilters, delivers));
  }

 private:
  static constexpr std::size_t kSend = 0, kReceive = 1, kPattern = 2, kLiteral = 3;
  static constexpr std::array kTypes = {"publishClientSend", "publishClientReceive",
                                        "subscribePattern", "subscribeLiteral"};
  static constexpr std::array kFilters = {"#", "a/#", "a/+", "+/b", "a/b", "b/#", "a"};
  struct Acl {
    std::size_t type;
    std::string topic;
    bool allow;
  };

  [[nodiscard]] bool Allows(std::size_t type, const std::string& topic) const {
    for (const auto& role : roles_) {
      for (const Acl& acl : role) {
        if (type == kPattern && acl.type == kLiteral && acl.topic == topic) return acl.allow;
      }
      for (const Acl& acl : role) {
        if (acl.type == type && auth::Covers(acl.topic, topic)) return acl.allow;
      }
    }
    return defaults_[type];
  }

  std::array<bool, 3> defaults_{};
  std::vector<std::vector<Acl>> roles_;
};

TEST(DynamicSecurityImport, NeverGrantsMoreAndWarnsWhenItGrantsLess) {
  std::mt19937 random(TestSeed());
  int exact = 0;
  for (int round = 0; round < 1000; ++round) {
    const PluginModel model(random);
    const ImportPlan plan = ConvertJson(model.ToJson());
    const bool warned = HasWarning(plan, "less access");
    exact += warned ? 0 : 1;
    const TestAccounts accounts = LoadPlan(plan);
    for (const char* const topic : {"a", "b", "a/a", "a/b", "b/b", "a/b/c", "c/c"}) {
      const bool writes = accounts.MayWrite("u", topic);
      const bool reads = accounts.MayRead("u", topic);
      ASSERT_TRUE(writes == model.MayWrite(topic) || (warned && !writes))
          << topic << model.ToJson();
      ASSERT_TRUE(reads == model.MayRead(topic) || (warned && !reads)) << topic << model.ToJson();
    }
  }
  EXPECT_GT(exact, 500);
}

}  // namespace
}  // namespace tern::accounts
