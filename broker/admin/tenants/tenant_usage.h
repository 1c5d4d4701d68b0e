// What tenants use, in the admin API. Every node answers for the whole cluster from its own Ledger.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

// Adds GetTenantMetrics, and the usage to GetTenant and ListTenants, which `table` must have.
void AddTenantUsageCalls(NodeCalls& node, CallTable& table);

}  // namespace tern::admin
