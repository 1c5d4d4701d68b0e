// Who is not let in, as an operator lists them in a file:
//
//   # one a line; a name may contain blanks and '#'
//   client meter-17   # a comment: '#' between blanks
//   user mallory
//   network 203.0.113.0/24
//
// Plain values, any thread.
#pragma once

#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include "broker/net/network.h"

namespace tern::admission {

struct BanList {
  std::unordered_set<std::string> clients;  // client identifiers
  std::unordered_set<std::string> users;
  std::vector<net::Network> networks;
};

// One line of the file, for the admin API.
struct BanEntry {
  const char* kind;  // "client", "user" or "network"
  std::string value;
};

struct ParsedBans {
  BanList list;
  std::vector<BanEntry> entries;
  std::vector<std::string> problems;  // "3: expected ..."; empty when all lines are right
  std::vector<std::string> warnings;  // in the same form: names that are probably not meant
};

[[nodiscard]] ParsedBans ParseBans(std::string_view text);

// The same of a file, whose path then stands before each problem; one that cannot be read is a
// problem. An empty path is an empty list.
[[nodiscard]] ParsedBans ReadBans(const std::string& path);

}  // namespace tern::admission
