// The flat list of read rules must say what Allowed() says, whatever the sources of rights.

#include "broker/auth/read_rules.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <random>
#include <string>

#include "broker/auth/accounts.h"
#include "broker/mqtt/topic.h"
#include "tests/support/seed.h"

namespace tern::auth {
namespace {

class RandomRights {
 public:
  explicit RandomRights(std::uint32_t seed) : random_(seed) {
    identity_.verified = Flip();
    identity_.user_name = Choose({"a", "b", "$s", "a/b", "+"});
    identity_.client_id = Choose({"a", "b", "b/a", "#"});
    if (Flip()) set_.acl = MakeFile();
    if (Flip()) identity_.rules = std::make_shared<RuleList>(MakeRules(true));
    if (Flip() && Flip()) {
      identity_.files.acl = MakeFileId("own");
      set_.listener_acls.emplace(identity_.files.acl, MakeFile());
    }
    if (Flip()) return;
    accounts_.roles.Put({"role", MakeRules(true), 1});
    User user;
    user.name = identity_.user_name;
    user.roles = {"role"};
    user.rules = MakeRules(true);
    user.restricted = true;
    accounts_.users.Put(user);
    accounts_.restricted_users = 1;
  }

  // Returns how many topics were compared.
  int Compare() {
    const std::string filter = MakeFilter(false);
    const std::vector<ReadRule> rules = ListReadRules(set_, &accounts_, identity_, filter);
    int compared = 0;
    for (int i = 0; i < 40; ++i) {
      std::string topic = Choose({"a", "b", "c", "$s"});
      while (Flip()) topic.append("/").append(Choose({"a", "b", "c"}));
      if (!mqtt::Matches(filter, topic)) continue;
      const auto first = std::ranges::find_if(
          rules, [&topic](const ReadRule& rule) { return mqtt::Matches(rule.filter, topic); });
      EXPECT_EQ(rules.empty() || (first != rules.end() && first->allows),
                Allowed(set_, identity_, Action::kReceive, topic, &accounts_))
          << topic << " of " << filter;
      ++compared;
    }
    return compared;
  }

 private:
  bool Flip() { return random_() % 2 == 0; }
  const char* Choose(std::initializer_list<const char*> words) {
    return *(words.begin() + random_() % words.size());
  }
  std::string MakeFilter(bool pattern) {
    std::string filter = Choose({"a", "$s", "+", "#", pattern ? "%u" : "b", pattern ? "%c" : "+"});
    while (!filter.ends_with('#') && Flip()) {
      filter.append("/").append(Choose({"a", "b", "+", "#", pattern ? "%c" : "#"}));
    }
    return filter;
  }
  RuleList MakeRules(bool pattern) {
    RuleList rules;
    for (auto left = random_() % 4; left > 0; --left) {
      rules.Add({static_cast<Access>(random_() % 4), MakeFilter(pattern), pattern});
    }
    return rules;
  }
  AclFile MakeFile() {
    AclFile file{MakeRules(false), {}, MakeRules(true)};
    if (Flip()) file.users.emplace(identity_.user_name, MakeRules(false));
    return file;
  }

  std::mt19937 random_;
  AccessSet set_;
  Accounts accounts_;
  Identity identity_;
};

TEST(ReadRules, AgreeWithAllowedForRandomSources) {
  const std::uint32_t seed = TestSeed();
  int compared = 0;
  for (std::uint32_t round = 0; round < 5000 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    compared += RandomRights(seed * 5000 + round).Compare();
  }
  EXPECT_GT(compared, 20'000);
}

TEST(ReadRules, AreEmptyIfEveryTopicOfTheFilterMayBeRead) {
  AccessSet set;
  set.acl = ParseAcl("topic deny other/secret\ntopic read jobs/eu\ntopic read jobs/#\n").file;
  EXPECT_TRUE(ListReadRules(set, nullptr, {}, "jobs/+").empty());
  EXPECT_EQ(ListReadRules(set, nullptr, {}, "+/eu").size(), 2U);
}

}  // namespace
}  // namespace tern::auth
