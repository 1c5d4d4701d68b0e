// Finds this node's cluster at startup: reads it from the data directory, bootstraps a new one with
// the seeds, or joins a running one. cluster/life/README.md describes the protocols.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/bootstrap/options.h"
#include "storage/disk/files.h"

namespace tern::bootstrap {

// Receives what the start is waiting for.
using ReportPhase = std::function<void(const std::string& phase)>;

// Blocks until the node is a member; returns nothing for a standalone node. Throws Stopped once
// `stopped` returns true, disk::DataDirError for an unusable data directory, and
// std::runtime_error if the cluster port cannot be opened.
[[nodiscard]] std::optional<Membership> FindCluster(const Options& options, disk::Files& files,
                                                    const std::function<bool()>& stopped,
                                                    const ReportPhase& report);

}  // namespace tern::bootstrap
