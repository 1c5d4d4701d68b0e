// Converts password and ACL files into run-time users and roles.
//
// No conversion grants more than its source. The functions throw std::runtime_error for a source
// that is invalid, or that could only be converted by granting more.
#pragma once

#include <optional>
#include <string>

#include "broker/accounts/import_plan.h"

namespace tern::ctl {

using accounts::ImportPlan;

// The contents of a password file, of an ACL file, or of both.
[[nodiscard]] ImportPlan ConvertAccessFiles(const std::optional<std::string>& passwords,
                                            const std::optional<std::string>& acl);

}  // namespace tern::ctl
