// One rule about topics, and lists of them: what an ACL file, a token or a service says that a
// client may do.
//
// Pure: no files, no clock, no threads. A list keeps its denials in front, because they are asked
// first. Rules with placeholders (%u the user name, %c the client identifier) compare them with the
// text of the client character by character: a name is never parsed as a filter, so it cannot bring
// wildcards of its own (CVE-2017-7650).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tern::auth {

// What a client wants to do with a topic name (publish, receive) or a topic filter (subscribe).
enum class Action : std::uint8_t { kPublish, kSubscribe, kReceive };

// Bits; none of them is a denial of everything.
enum class Access : std::uint8_t { kDeny = 0, kRead = 1, kWrite = 2, kReadWrite = 3 };

[[nodiscard]] constexpr bool Grants(Access access, Action action) noexcept {
  const auto bit =
      static_cast<std::uint8_t>(action == Action::kPublish ? Access::kWrite : Access::kRead);
  return (static_cast<std::uint8_t>(access) & bit) != 0;
}

struct AccessRule {
  Access access = Access::kDeny;
  std::string filter;    // a valid topic filter, with placeholders when `pattern`
  bool pattern = false;  // %u, %c and %t stand for the client's names
};

// The names of a client that placeholders stand for.
struct Names {
  std::string_view user_name;  // empty: there is none
  std::string_view client_id;
  std::string_view tenant = {};  // set by ResolveTenant(), which makes `client_id` local
};

enum class Opinion : std::uint8_t { kSilent, kAllowed, kDenied };

class RuleList {
 public:
  // Denials go to the front, everything else to the end.
  void Add(AccessRule rule);

  // What the list says about a topic name (publish, receive) or a filter (subscribe).
  //
  // A subscription is allowed when some topic that the filter matches may be read, since every
  // delivery is checked by itself; it is denied when a denial covers the whole filter.
  [[nodiscard]] Opinion Ask(Action action, std::string_view topic, const Names& names) const;

  // The rule that decides Ask(); null if the list is silent.
  [[nodiscard]] const AccessRule* Find(Action action, std::string_view topic,
                                       const Names& names) const;

  [[nodiscard]] bool empty() const noexcept { return rules_.empty(); }
  [[nodiscard]] bool has_grants() const noexcept { return rules_.size() > denials_; }
  [[nodiscard]] std::span<const AccessRule> rules() const noexcept { return rules_; }

 private:
  std::vector<AccessRule> rules_;
  std::size_t denials_ = 0;
};

// Does the rule's filter match the topic name, with placeholders taken literally? As everywhere, a
// filter that does not itself begin with '$' matches no topic that does [MQTT-4.7.2-1].
[[nodiscard]] bool MatchesTopic(const AccessRule& rule, std::string_view topic,
                                const Names& names) noexcept;

[[nodiscard]] bool HasWildcardName(const Names& names) noexcept;

// Returns a plain filter that matches what MatchesTopic() does; nothing if that is no topic.
[[nodiscard]] std::optional<std::string> FillPlaceholders(const AccessRule& rule,
                                                          const Names& names);

// Is there a topic that both filters match? Does the first match every topic that the second does?
[[nodiscard]] bool Overlap(std::string_view a, std::string_view b) noexcept;
[[nodiscard]] bool Covers(std::string_view a, std::string_view b) noexcept;

}  // namespace tern::auth
