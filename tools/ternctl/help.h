// The layout of --help, and the help command.
#pragma once

#include <string>
#include <vector>

#include "tools/ternctl/answer.h"

namespace CLI {
class App;
}

namespace tern::ctl {

// Call before adding commands, which inherit the layout.
void UseHelpLayout(CLI::App& app);

// The help of the command that `words` name, such as {"clients", "list"}.
[[nodiscard]] Answer ShowHelp(const CLI::App& app, const std::vector<std::string>& words);

}  // namespace tern::ctl
