// Asks a running broker what an import must know about it.
#pragma once

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/target.h"

namespace tern::ctl::mosquitto {

// The settings are those of the node behind `port`. Throws as AdminPort::Ask() does.
[[nodiscard]] Target ReadTarget(const AdminPort& port, const Database& database);

}  // namespace tern::ctl::mosquitto
