// Reads all durable sessions with their queues, several shards at a time.
#pragma once

#include <functional>
#include <string>

#include "tools/ternctl/admin_port.h"

namespace tern::ctl {

// Takes a "session", then each of its "queued" messages. Calls never overlap.
using SessionSink = std::function<void(const std::string& kind, const Json& content)>;

// A session starts to expire when it is restored. Those that expire within an hour therefore come
// last, the shortest at the end, and wait in a file in `scratch_folder` meanwhile. If that folder
// is read-only, they come as they are read.
void ExportSessions(const AdminPort& port, const std::string& scratch_folder,
                    const SessionSink& take);

}  // namespace tern::ctl
