// The commands `user`, `role` and `ban`.
#pragma once

#include <functional>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's name
class App;
}

namespace tern::ctl {

using PortCommand = std::function<Answer(const AdminPort& port, Output output)>;

// Parsing the command line calls `select` with the command to run.
void AddAccountCommands(CLI::App& app, const std::function<void(PortCommand)>& select);

}  // namespace tern::ctl
