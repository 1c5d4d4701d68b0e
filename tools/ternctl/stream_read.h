// The command `stream read`.
#pragma once

#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/answer.h"

namespace tern::ctl {

struct StreamReadArguments {
  std::string name;
  std::string filter;
  std::string from;
  std::string to;
  bool follows = false;
};

// Writes each page to stdout as it arrives, one message per line.
[[nodiscard]] Answer PrintStream(const AdminPort& port, const StreamReadArguments& arguments,
                                 Output output);

}  // namespace tern::ctl
