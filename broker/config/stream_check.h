// Checks `streams`, `queues` and `sinks` by the rules that the cluster applies, except for its
// disks.
#pragma once

#include "broker/config/load.h"

namespace tern::config {

void CheckStreams(Loaded& loaded);

}  // namespace tern::config
