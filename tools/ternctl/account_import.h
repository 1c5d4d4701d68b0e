// Converts the files of other brokers into run-time users and roles.
//
// No conversion grants more than its source. The functions throw std::runtime_error for a source
// that is invalid, or that could only be converted by granting more.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/accounts/change.h"

namespace tern::ctl {

struct ImportPlan {
  std::vector<accounts::RoleEdit> roles;
  std::vector<accounts::UserEdit> users;
  std::vector<std::string> warnings;  // what is left out, or grants less than the source
};

// The contents of a password file, of an ACL file, or of both.
[[nodiscard]] ImportPlan ConvertAccessFiles(const std::optional<std::string>& passwords,
                                            const std::optional<std::string>& acl);

// The contents of the dynamic-security.json of Mosquitto's plugin.
[[nodiscard]] ImportPlan ConvertDynamicSecurity(std::string_view json);

// Throws if the broker would reject a role or user, so that nothing is imported by halves.
void ValidatePlan(const ImportPlan& plan);

}  // namespace tern::ctl
