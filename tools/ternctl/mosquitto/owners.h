// Decides which user owns each imported session.
//
// Only its owner can resume a session, and a client whose user name nobody verifies is anonymous.
// Mosquitto has neither rule, and stores whatever name the client sent.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/target.h"

namespace tern::ctl::mosquitto {

// An empty user is the anonymous one.
struct OwnerOptions {
  std::optional<bool> keep_user_names;  // not set: keep those that the target verifies
  std::map<std::string, std::string, std::less<>> by_client_id;
  std::optional<std::string> fallback;  // instead of every guess
};

struct Owner {
  std::string_view user_name;
  bool guessed = false;
};

// Whether the target verifies this user name on `port`. If it has no such listener, all its
// listeners are considered. Returns nullopt if they differ.
[[nodiscard]] std::optional<bool> VerifiesUserName(const Target& target,
                                                   const OwnerOptions& options,
                                                   std::string_view user_name, std::uint16_t port);

// One owner for each of `database.sessions`. The names point into the file or into `options`.
[[nodiscard]] std::vector<Owner> FindOwners(const Database& database, const Target& target,
                                            const OwnerOptions& options);

}  // namespace tern::ctl::mosquitto
