// The list of problems in `ternctl health`.
#pragma once

#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/http_client.h"

namespace tern::ctl {

// Returns an object with `problems`, `resolved_problems` and `unchecked_nodes`, or with only
// `problems_error`. Waits at most two seconds, because probes run `ternctl health`.
[[nodiscard]] Json FetchProblems(const ConnectionOptions& options, HttpClient& client,
                                 const Endpoint& endpoint);

// Tables, each after an empty line. Empty if there is nothing to list.
[[nodiscard]] std::string FormatProblems(const Json& fetched);

}  // namespace tern::ctl
