// The import of auth.dynamic_security_file. ImportDynamicSecurity() does it at the first
// start; what the file says about anonymous clients is loaded by auth::LoadAccess().
#pragma once

#include <functional>
#include <string>

#include "broker/admin/accounts/account_service.h"
#include "broker/config/load.h"
#include "broker/config/settings.h"

namespace tern::admin {

// Adds to `loaded` what would stop the import, and if asked for, the warnings that it would log.
void CheckDynamicSecurity(config::Loaded& loaded, bool with_warnings);

// Returns when the file has been imported, now or earlier; false if `stopped`, which may be null,
// says to give up. Calls `poll` between attempts.
[[nodiscard]] bool ImportDynamicSecurity(const config::Settings& settings, AccountService& service,
                                         const std::function<void(std::string)>& set_phase,
                                         const std::function<bool()>& stopped,
                                         const std::function<void()>& poll);

}  // namespace tern::admin
