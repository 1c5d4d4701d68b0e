// A node that has left its cluster and is started again sets its data aside and joins as a new
// node.
//
// Both its CLUSTER file and the directory must say that it has left. A node that was down when it
// was removed never confirmed that its replicas exist elsewhere, and a disk may have been restored
// from a snapshot.
#pragma once

#include <functional>
#include <string>

#include "cluster/bootstrap/options.h"
#include "cluster/life/record.h"
#include "storage/disk/files.h"

namespace tern::bootstrap {

// Records that no replica depends on this node any more. Durable when it returns. Throws
// disk::DataDirError.
void RecordDeparture(disk::Files& files, const std::string& instance);

// Waits until the cluster confirms the departure in `card`, then empties the data directory. The
// instance that left only waits. Throws Stopped, or disk::DataDirError if the disk was replaced.
void PrepareRejoin(const Options& options, disk::Files& files, const life::Card& card,
                   const std::function<bool()>& stopped);

}  // namespace tern::bootstrap
