// ternmq --force-new-cluster: makes the data directory of a stopped cluster member a new cluster
// (broker/recovery/README.md).
#pragma once

#include <ostream>

#include "broker/config/settings.h"
#include "storage/disk/files.h"

namespace tern::node {

// Prints what is kept and what may be lost. Changes the directory only if `confirmed`. Throws
// disk::DataDirError.
void ForceNewCluster(const config::Settings& settings, bool confirmed, std::ostream& out);

// For every start, under the directory's lock: finishes a recovery that was interrupted after its
// commit, and discards one that was interrupted before. Throws disk::DataDirError.
void ResolveInterruptedRecovery(const config::Settings& settings, disk::Files& files);

}  // namespace tern::node
