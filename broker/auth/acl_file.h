// The ACL file, in the format of mosquitto's acl_file.
//
//   topic [read|write|readwrite|deny] FILTER     for the user above; before the first: anonymous
//   user NAME
//   pattern [read|write|readwrite|deny] FILTER   for everybody; %u is the user, %c the client id
//
// Lines that start with '#' and empty lines say nothing. Pure text in, rules or problems out.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/access_rule.h"

namespace tern::auth {

// Something wrong in a file, at a line counted from 1.
struct LineProblem {
  std::size_t line;
  std::string sentence;
};

struct AclFile {
  RuleList anonymous;
  std::map<std::string, RuleList, std::less<>> users;
  RuleList patterns;
  bool blank = false;  // the text had nothing but white space
};

struct ParsedAcl {
  AclFile file;
  std::vector<LineProblem> problems;  // not empty: `file` must not be used
  std::vector<LineProblem> warnings;
};

[[nodiscard]] ParsedAcl ParseAcl(std::string_view text);

// What the file says about a client. Denied unless some rule allows it: first the rules of the
// user, then the patterns, each with its denials in front. `user_name` empty: anonymous. A client
// whose user name or identifier holds a wildcard gets nothing from patterns.
[[nodiscard]] Opinion AskAcl(const AclFile& file, Action action, std::string_view topic,
                             const Names& names);

// Whether a `deny` rule decides that, rather than the lack of a rule.
[[nodiscard]] bool HasAclDenial(const AclFile& file, Action action, std::string_view topic,
                                const Names& names);

// Returns a file with only the `deny` rules of `file`.
[[nodiscard]] AclFile CopyDenials(const AclFile& file);

// One rule, without the leading word: "read a/b", "a/b". Returns the sentence of what is wrong.
[[nodiscard]] std::string ParseRule(std::string_view text, bool pattern, AccessRule& rule);

}  // namespace tern::auth
