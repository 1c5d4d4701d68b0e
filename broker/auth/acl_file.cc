#include "broker/auth/acl_file.h"

#include <utility>

#include "broker/mqtt/topic.h"
#include "storage/base/text_file.h"

namespace tern::auth {

namespace {

bool ParseAccess(std::string_view word, Access& access) {
  if (EqualsIgnoringCase(word, "read")) {
    access = Access::kRead;
  } else if (EqualsIgnoringCase(word, "write")) {
    access = Access::kWrite;
  } else if (EqualsIgnoringCase(word, "readwrite")) {
    access = Access::kReadWrite;
  } else if (EqualsIgnoringCase(word, "deny")) {
    access = Access::kDeny;
  } else {
    return false;
  }
  return true;
}

// Inside a filter, '#' after a blank is invalid, so it begins a comment. The filter's own first
// character is the wildcard: "read # all" must not become a rule for the topic "read".
std::string_view StripRuleComment(std::string_view text) {
  std::string_view rest = text;
  Access access{};
  const std::size_t filter = ParseAccess(TakeWord(rest), access) ? text.size() - rest.size() : 0;
  const std::size_t comment = FindComment(text, filter + 1);
  // "deny a/ #" is a mistyped filter, and stays an error.
  return comment == text.size() - 1 ? text : Trim(text.substr(0, comment));
}

class Parser {
 public:
  void Line(std::size_t number, std::string_view text) {
    number_ = number;
    const std::string_view word = TakeWord(text);
    if (EqualsIgnoringCase(word, "user")) {
      User(text);
    } else if (EqualsIgnoringCase(word, "topic") || EqualsIgnoringCase(word, "pattern")) {
      Rule(StripRuleComment(text), EqualsIgnoringCase(word, "pattern"));
    } else {
      Wrong("expected \"user\", \"topic\" or \"pattern\"");
    }
  }

  ParsedAcl Take() { return std::move(parsed_); }

 private:
  void User(std::string_view name) {
    if (name.empty()) return Wrong("\"user\" without a name");
    if (FindComment(name) != std::string_view::npos) {
      parsed_.warnings.push_back({number_,
                                  "'#' and the text after it are part of the user name; put a "
                                  "comment on a line of its own"});
    }
    rules_ = &parsed_.file.users[std::string(name)];
  }

  void Rule(std::string_view text, bool pattern) {
    AccessRule rule;
    const std::string problem = ParseRule(text, pattern, rule);
    if (!problem.empty()) return Wrong(problem);
    if (!pattern) return rules_->Add(std::move(rule));
    if (rule.filter.find("%u") == std::string::npos &&
        rule.filter.find("%c") == std::string::npos &&
        rule.filter.find("%t") == std::string::npos) {
      parsed_.warnings.push_back(
          {number_, "the pattern has neither %u nor %c, so it is the same for every client"});
    }
    parsed_.file.patterns.Add(std::move(rule));
  }

  void Wrong(std::string sentence) { parsed_.problems.push_back({number_, std::move(sentence)}); }

  ParsedAcl parsed_;
  RuleList* rules_ = &parsed_.file.anonymous;
  std::size_t number_ = 0;
};

Opinion AskUserSection(const AclFile& file, Action action, std::string_view topic,
                       const Names& names) {
  if (names.user_name.empty()) return file.anonymous.Ask(action, topic, names);
  const auto found = file.users.find(names.user_name);
  return found == file.users.end() ? Opinion::kSilent : found->second.Ask(action, topic, names);
}

RuleList CopyDenyRules(const RuleList& list) {
  RuleList denials;
  for (const AccessRule& rule : list.rules()) {
    if (rule.access == Access::kDeny) denials.Add(rule);
  }
  return denials;
}

}  // namespace

std::string ParseRule(std::string_view text, bool pattern, AccessRule& rule) {
  if (text.empty()) return "the rule has no topic";
  rule.access = Access::kReadWrite;
  rule.pattern = pattern;
  std::string_view rest = text;
  const std::string_view word = TakeWord(rest);
  if (!rest.empty()) {
    if (!ParseAccess(word, rule.access)) {
      return "expected read, write, readwrite or deny before the topic";
    }
    text = rest;
  }
  if (const char* broken = mqtt::TopicFilterRule(text)) {
    return std::string("not a valid topic filter: ") + broken;
  }
  rule.filter = text;
  return {};
}

ParsedAcl ParseAcl(std::string_view text) {
  Parser parser;
  ForEachLine(text, [&](std::size_t number, std::string_view line) { parser.Line(number, line); });
  ParsedAcl parsed = parser.Take();
  parsed.file.blank = text.find_first_not_of(" \t\r\n") == std::string_view::npos;
  return parsed;
}

Opinion AskAcl(const AclFile& file, Action action, std::string_view topic, const Names& names) {
  const Opinion own = AskUserSection(file, action, topic, names);
  if (own != Opinion::kSilent) return own;
  const bool dangerous = names.user_name.find_first_of("+#") != std::string_view::npos ||
                         names.client_id.find_first_of("+#") != std::string_view::npos;
  if (dangerous) return Opinion::kDenied;
  const Opinion opinion = file.patterns.Ask(action, topic, names);
  return opinion == Opinion::kAllowed ? opinion : Opinion::kDenied;
}

bool HasAclDenial(const AclFile& file, Action action, std::string_view topic, const Names& names) {
  const Opinion own = AskUserSection(file, action, topic, names);
  if (own != Opinion::kSilent) return own == Opinion::kDenied;
  return file.patterns.Ask(action, topic, names) == Opinion::kDenied;
}

AclFile CopyDenials(const AclFile& file) {
  AclFile denials;
  denials.anonymous = CopyDenyRules(file.anonymous);
  denials.patterns = CopyDenyRules(file.patterns);
  for (const auto& [name, rules] : file.users) {
    if (RuleList own = CopyDenyRules(rules); !own.empty()) denials.users[name] = std::move(own);
  }
  return denials;
}

}  // namespace tern::auth
