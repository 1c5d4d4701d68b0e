// The command `tenant`.
#pragma once

#include "tools/ternctl/account_commands.h"

namespace tern::ctl {

// Parsing the command line calls `select` with the command to run.
void AddTenantCommands(CLI::App& app, const std::function<void(PortCommand)>& select);

}  // namespace tern::ctl
