// A client's right to read, flattened into one list, so that it can be judged without the client's
// identity, on any node. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/auth/access_set.h"

namespace tern::auth {

struct ReadRule {
  bool allows = false;
  std::string filter;  // without placeholders
};

// For a topic that `filter` matches, the first matching rule says what Allowed() says about
// receiving it, and without one it is denied. Empty: the client may read all of them. The user's
// state (deleted, disabled) is ignored. `accounts` may be null.
[[nodiscard]] std::vector<ReadRule> ListReadRules(const AccessSet& set, const Accounts* accounts,
                                                  const Identity& identity,
                                                  std::string_view filter);

}  // namespace tern::auth
