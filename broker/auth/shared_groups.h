// Rules whose filter begins with "$share/". They decide which shared subscriptions a client may
// make, while its other rules decide which topics it may read through them. Pure.
#pragma once

#include <string_view>

#include "broker/auth/access_set.h"

namespace tern::auth {

// The key in AclFile::users under which such rules for anonymous clients are kept. No ACL file can
// name this user, so its `$share` lines stay without effect, as in Mosquitto.
inline constexpr const char* kAnonymousGroupRules = "";

[[nodiscard]] inline bool IsGroupFilter(std::string_view filter) noexcept {
  return filter.starts_with("$share/");
}

// mqtt::TopicFilterRule(), but wildcards may stand for the group, as in "$share/#".
[[nodiscard]] const char* CheckRuleFilter(std::string_view filter) noexcept;

// `subscription` begins with "$share/GROUP/". It is refused if a `deny` rule covers it, or if the
// client has `read` rules for groups and none covers it. `accounts` may be null.
[[nodiscard]] bool MayJoinGroup(const AccessSet& set, const Accounts* accounts,
                                const Identity& identity, std::string_view subscription);

}  // namespace tern::auth
