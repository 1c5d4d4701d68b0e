// Runs a node on the main thread, from its start to its stop.
#pragma once

#include <signal.h>

#include <memory>
#include <string_view>

#include "broker/auth/access_set.h"
#include "broker/config/load.h"
#include "broker/node/start_failure.h"

namespace tern::node {

// Returns the exit code. `signals` must be blocked in all threads. Most errors during the start are
// not caught here; see StartFailureHandler.
int Serve(const config::Sources& sources, const config::Loaded& loaded,
          const std::shared_ptr<const auth::AccessSet>& access, const sigset_t& signals,
          StartFailureHandler& start_failure, std::string_view commit, char** argv);

}  // namespace tern::node
