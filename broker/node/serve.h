// Runs a node on the main thread, from its start to its stop.
#pragma once

#include <signal.h>

#include <memory>
#include <string_view>

#include "broker/auth/access_set.h"
#include "broker/config/load.h"
#include "broker/net/tls/file_watch.h"
#include "broker/node/start_failure.h"

namespace tern::node {

// Each was created before its files were read, because they may change during a long start.
struct StartupWatches {
  tls::FileWatch configuration;
  tls::FileWatch access;
};

// Returns the exit code. `signals` must be blocked in all threads. Most errors during the start are
// not caught here; see StartFailureHandler.
int Serve(const config::Sources& sources, const config::Loaded& loaded,
          const std::shared_ptr<const auth::AccessSet>& access, const StartupWatches& watches,
          const sigset_t& signals, StartFailureHandler& start_failure, std::string_view commit,
          char** argv);

}  // namespace tern::node
