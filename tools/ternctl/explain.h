// The `explain` command.
#pragma once

#include <functional>

#include "tools/ternctl/account_commands.h"

namespace tern::ctl {

// `select` is called when the command line names this command.
void AddExplainCommand(CLI::App& app, const std::function<void(const PortCommand&)>& select);

}  // namespace tern::ctl
