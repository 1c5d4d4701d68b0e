// Asks a node's admin port how it is: /livez and /readyz.
#pragma once

#include "tools/ternctl/answer.h"
#include "tools/ternctl/http_client.h"

namespace tern::ctl {

// Succeeds if every endpoint is live and, unless `live_only`, ready for clients. Waits at most five
// seconds for each response.
[[nodiscard]] Answer Health(const ConnectionOptions& options, bool live_only, Output output);

}  // namespace tern::ctl
