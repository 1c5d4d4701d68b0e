// The command line of ternbench.
#pragma once

#include <string>
#include <string_view>
#include <variant>

#include "tools/ternbench/settings.h"

namespace tern::bench {

// What to print and the exit code to end with: help and version (0), or a usage error (2).
struct EndNow {
  std::string text;
  int exit_code = 2;
};

// Reads the command line into settings that Problem() finds nothing wrong with (the seed drawn, if
// none was given), or says why not. No side effects. `commit` is what --version names.
std::variant<Settings, EndNow> ParseArguments(int argc, const char* const* argv,
                                              std::string_view commit = "unknown");

}  // namespace tern::bench
