// Names the rule behind an access decision, for the log and the admin API.
//
// The decision itself is Gate::Authorize()'s. Not for hot paths.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "broker/auth/gate.h"

namespace tern::auth {

struct AccessDecision {
  bool allowed = false;
  std::string source;  // such as "role sensors"; empty if no rule decided
  std::string rule;    // such as "write sensors/%u/#"; likewise
  std::string detail;  // the whole decision in words, beginning with "allowed" or "denied"
};

[[nodiscard]] AccessDecision ExplainAccess(const Gate& gate, const Identity& identity,
                                           Action action, std::string_view topic);

// A client that is known only by its names. An empty `user_name` is anonymous.
[[nodiscard]] std::shared_ptr<const Identity> MakeIdentityFromNames(std::string_view user_name,
                                                                    std::string_view client_id);

}  // namespace tern::auth
