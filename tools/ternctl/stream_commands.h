// The commands `stream`, `queue` and `sink`.
#pragma once

#include <functional>

#include "tools/ternctl/account_commands.h"

namespace tern::ctl {

// Parsing the command line calls `select` with the command to run.
void AddStreamCommands(CLI::App& app, const std::function<void(const PortCommand&)>& select);

}  // namespace tern::ctl
