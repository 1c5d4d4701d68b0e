// Random access rules from every source, the clients that they apply to, and a plain model of
// which topics an explicit `deny` forbids.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "broker/accounts/change.h"
#include "broker/mqtt/topic.h"

namespace tern::accounts {

using Rules = std::vector<auth::AccessRule>;

inline constexpr std::array<const char*, 3> kUserNames{"u0", "u1", "u2"};
inline constexpr std::array<const char*, 6> kTopics{"a/x", "a/y", "b/x", "u0/x", "u1/x", "u2/y"};

class Dice {
 public:
  explicit Dice(std::uint64_t seed) : generator_(seed) {}

  std::size_t Below(std::size_t bound) { return generator_() % bound; }
  bool OneIn(std::size_t odds) { return Below(odds) == 0; }
  template <typename Items>
  auto& Pick(Items& items) {
    return items[Below(items.size())];
  }

  Rules MakeRules() {
    static constexpr std::array kWide{"#", "a/#", "+/x", "+/y", "b/x"};
    static constexpr std::array kNarrow{"a/x", "a/#", "b/x", "+/y"};
    Rules rules;
    for (std::size_t left = Below(3); left > 0; --left) {
      const auto access = static_cast<auth::Access>(1 + Below(3));
      rules.push_back(MakeRule(access, Pick(kWide)));
    }
    if (OneIn(2)) rules.push_back(MakeRule(auth::Access::kDeny, Pick(kNarrow)));
    return rules;
  }

 private:
  std::mt19937_64 generator_;
};

inline bool IsDeny(const auth::AccessRule& rule) {
  return rule.access == auth::Access::kDeny;
}

inline std::string FormatRule(const auth::AccessRule& rule) {
  static constexpr std::array kWords{"deny ", "read ", "write ", "readwrite "};
  return kWords.at(static_cast<std::size_t>(rule.access)) + rule.filter;
}

struct Actor {
  enum class Login : std::uint8_t { kPassword, kToken, kHook, kAnonymous };

  Login login = Login::kAnonymous;
  std::string user;
  std::optional<Rules> rules;  // of its token, or of the hook's answer
  int token_lifetime_s = 0;
};

struct Policy {
  explicit Policy(Dice& dice) : has_acl(dice.OneIn(2)), passwords_only(dice.OneIn(4)) {
    for (const char* const role : {"r0", "r1"}) {
      roles[role] = dice.MakeRules();
    }
    for (const char* const name : kUserNames) {
      if (has_acl) sections[name] = dice.MakeRules();
      if (dice.OneIn(2)) listed_users.emplace_back(name);
      if (!dice.OneIn(4)) AddUser(dice, name);
    }
    if (has_acl) sections[""] = dice.MakeRules();
    if (has_acl && dice.OneIn(2)) patterns.push_back(MakeRule(auth::Access::kReadWrite, "%u/#"));
    if (has_acl && dice.OneIn(2)) patterns.push_back(MakeRule(auth::Access::kDeny, "%u/x"));
    for (const char* const name : {"u0", "u1", "u2", "u0", "u1"}) {
      Actor& actor = actors.emplace_back();
      actor.user = name;
      actor.login = static_cast<Actor::Login>(passwords_only ? 0 : dice.Below(3));
      if (actor.login != Actor::Login::kPassword && dice.OneIn(2)) actor.rules = dice.MakeRules();
      actor.token_lifetime_s = 15 + 10 * static_cast<int>(dice.Below(20));
    }
    actors.emplace_back();
  }

  void AddUser(Dice& dice, const std::string& name) {
    UserEdit& user = users[name];
    user.name = name;
    if (!dice.OneIn(4)) user.rules.add = dice.MakeRules();
    if (dice.OneIn(2)) user.add_roles.emplace_back(dice.OneIn(2) ? "r0" : "r1");
    user.disabled = dice.OneIn(8);
    if (dice.OneIn(10)) user.client_id = "another";
  }

  // Blank if there is no rule.
  [[nodiscard]] std::string FormatAcl() const {
    std::string text;
    for (const auto& [user, rules] : sections) {
      if (!user.empty() && !rules.empty()) text += "user " + user + "\n";
      for (const auth::AccessRule& rule : rules) text += "topic " + FormatRule(rule) + "\n";
    }
    for (const auth::AccessRule& rule : patterns) text += "pattern " + FormatRule(rule) + "\n";
    return text;
  }

  [[nodiscard]] bool Denies(const Actor& actor, auth::Action action, std::string_view topic) const {
    const auto denies = [topic](const Rules& rules) {
      return std::ranges::any_of(rules, [topic](const auth::AccessRule& rule) {
        return IsDeny(rule) && mqtt::Matches(rule.filter, topic);
      });
    };
    if (actor.rules && denies(*actor.rules)) return true;
    if (const auto user = users.find(actor.user); user != users.end()) {
      if (denies(user->second.rules.add)) return true;
      for (const std::string& role : user->second.add_roles) {
        if (denies(roles.at(role))) return true;
      }
    }
    if (!has_acl) return false;
    const Rules& section = sections.at(actor.user);
    // As in Mosquitto, a user's own rule goes before the patterns of the same file.
    const bool granted = std::ranges::any_of(section, [&](const auth::AccessRule& rule) {
      return auth::Grants(rule.access, action) && mqtt::Matches(rule.filter, topic);
    });
    return denies(section) ||
           (!granted && topic == actor.user + "/x" && std::ranges::any_of(patterns, IsDeny));
  }

  bool has_acl;
  bool passwords_only;                    // no actor has a token or is known to the hook
  std::map<std::string, Rules> sections;  // of the ACL file; "" is for anonymous clients
  Rules patterns;
  std::vector<std::string> listed_users;  // in the password file
  std::map<std::string, Rules> roles;
  std::map<std::string, UserEdit> users;
  std::vector<Actor> actors;
};

}  // namespace tern::accounts
