// Run-time users and roles that were converted from the files of another broker.
//
// The functions throw std::runtime_error for a source that is invalid or exceeds a limit.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/accounts/change.h"

namespace tern::accounts {

struct ImportPlan {
  std::vector<RoleEdit> roles;
  std::vector<UserEdit> users;
  std::vector<std::string> warnings;  // what is left out, or differs from the source
};

// Converts the dynamic-security.json of Mosquitto's plugin; `path` is for messages. Anonymous
// clients are not part of the plan. For `has_acl_file`, see auth::dynsec::TranslateRoles().
[[nodiscard]] ImportPlan ConvertDynamicSecurity(const std::string& path, std::string_view json,
                                                bool has_acl_file);

// Throws if the broker would reject a role or user, so that nothing is imported by halves.
void ValidatePlan(const ImportPlan& plan);

// Whether the import at the first start is still to be done or finished (FORMAT.md).
[[nodiscard]] bool IsFirstImportDue(const auth::Accounts& accounts);

// The changes that do or finish it, in order.
[[nodiscard]] std::vector<Change> PlanFirstImport(const ImportPlan& plan,
                                                  const auth::Accounts& accounts);

}  // namespace tern::accounts
