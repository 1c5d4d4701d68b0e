// The import of auth.dynamic_security_file. Node::ImportDynamicSecurity() does it at the first
// start; what the file says about anonymous clients is loaded by auth::LoadAccess().
#pragma once

#include "broker/config/load.h"

namespace tern::node {

// Adds to `loaded` what would stop the import, and if asked for, the warnings that it would log.
void CheckDynamicSecurity(config::Loaded& loaded, bool with_warnings);

}  // namespace tern::node
