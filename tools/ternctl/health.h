// Asks a node's admin port how it is: /livez, /readyz and the list of problems.
#pragma once

#include "tools/ternctl/answer.h"
#include "tools/ternctl/http_client.h"

namespace tern::ctl {

// Succeeds if every endpoint is live and, unless `live_only`, ready for clients. Waits at most five
// seconds for each probe. Problems are shown if the API lists them, and never change the exit code.
[[nodiscard]] Answer Health(const ConnectionOptions& options, bool live_only, Output output);

}  // namespace tern::ctl
