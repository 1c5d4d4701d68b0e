// One node's part in a rebalance: counts its clients, and disconnects some of them.
#pragma once

#include "broker/admin/handlers/status_calls.h"

namespace tern::admin {

void AddClientShedding(const StatusSources& sources, bool is_arbiter, Cluster& cluster);

}  // namespace tern::admin
