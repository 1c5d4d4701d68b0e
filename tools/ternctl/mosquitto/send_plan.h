// Carries out a Plan through the admin API's import calls.
#pragma once

#include <string>

#include "tools/ternctl/admin_port.h"
#include "tools/ternctl/mosquitto/database.h"
#include "tools/ternctl/mosquitto/plan.h"

namespace tern::ctl::mosquitto {

// Returns what the broker did not take, as lines for stderr. Throws as AdminPort::Ask() does.
[[nodiscard]] std::string SendPlan(const AdminPort& port, const Database& database,
                                   const Plan& plan);

}  // namespace tern::ctl::mosquitto
