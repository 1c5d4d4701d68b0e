// What a cluster node does when its data is stale or corrupt (deploy/docs/recovery.md).
//
// Damage may be found on any thread, and a running node cannot be torn down from there. With
// cluster.auto_rejoin the process therefore executes itself anew, which is as safe as kill -9, and
// replaces the data before it opens it.
#pragma once

#include <functional>

#include "broker/config/settings.h"
#include "cluster/bootstrap/bootstrap.h"

namespace tern::node {

// Call before the data directory is locked. Exits with code 3 if the data is known to be damaged
// and may not be replaced. Throws Stopped and disk::DataDirError.
void ResolveKnownDamage(const config::Settings& settings, const std::function<bool()>& stopped,
                        const bootstrap::ReportPhase& report);

// Sets the handler of ExitOnDamage(). `argv` is main's. Null: the process is never executed anew.
void HandleDamage(const config::Settings& settings, char** argv);

}  // namespace tern::node
