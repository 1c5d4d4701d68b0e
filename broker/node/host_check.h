// The part of --check that depends on this machine and user: the data directory, the addresses and
// the limit on open files. It creates, locks and accepts nothing, so a broker may run meanwhile.
#pragma once

#include "broker/config/load.h"
#include "storage/base/fatal.h"

namespace tern::node {

// Adds to the problems of `loaded` what would stop the start, and returns the start's exit code for
// the first of them. What another process holds is a warning: usually that is the broker which is
// about to be restarted or replaced. The contents of the journal and the tables are not read.
[[nodiscard]] ExitCode CheckHost(config::Loaded& loaded);

}  // namespace tern::node
