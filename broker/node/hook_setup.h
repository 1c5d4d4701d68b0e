// Creates the backends of the configured hooks.
#pragma once

#include <string>
#include <vector>

#include "broker/config/settings.h"
#include "broker/hook/hooks.h"

namespace tern::node {

// Starts one thread per hook. Throws std::runtime_error if a backend cannot start.
[[nodiscard]] std::vector<hook::Definition> MakeHookDefinitions(const config::Settings& settings,
                                                                const std::string& node_name);

}  // namespace tern::node
