// Checks how the keys of each sink relate. CheckStreams() checks its source, and the target its own
// URL, templates and files (broker/sink/target.h).
#pragma once

#include "broker/config/load.h"

namespace tern::config {

void CheckSinks(Loaded& loaded);

}  // namespace tern::config
