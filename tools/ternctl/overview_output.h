// The output of `cluster overview`.
#pragma once

#include <string>

#include "tools/ternctl/admin_port.h"

namespace tern::ctl {

// The totals and a table of the nodes. A figure that the response lacks is shown as "unknown".
[[nodiscard]] std::string FormatOverview(const Json& overview);

}  // namespace tern::ctl
