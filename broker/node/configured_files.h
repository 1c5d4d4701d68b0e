// Reads the files that a configuration names: for the start, --check and ternctl config check.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/auth/access_set.h"
#include "broker/config/load.h"

namespace tern::node {

// Adds what is wrong with the TLS and access files to the problems and warnings of `loaded`, which
// must have no problems yet. Returns null if the access files have problems.
[[nodiscard]] std::shared_ptr<const auth::AccessSet> LoadConfiguredFiles(config::Loaded& loaded);

// The paths from which that access set is made. Those of unset settings are empty.
[[nodiscard]] std::vector<std::string> ListAccessFiles(const config::Settings& settings);

// Likewise, the credentials for other nodes, hooks, bridges and sinks.
[[nodiscard]] std::vector<std::string> ListPeerFiles(const config::Settings& settings);

// Adds what the target of each sink finds wrong with its URL, templates or files to the problems.
void CheckSinkTargets(config::Loaded& loaded);

}  // namespace tern::node
