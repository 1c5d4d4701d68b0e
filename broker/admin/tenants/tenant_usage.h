// What tenants use, in the admin API. Every node answers for the whole cluster from its own Ledger.
#pragma once

#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

void WriteTenantUsage(NodeCalls& node, ternmq::admin::v1::Tenant& tenant);
// Appends Prometheus text. `only` is empty, or the tenant to show.
void WriteTenantMetrics(NodeCalls& node, const std::string& only, std::string& text);

}  // namespace tern::admin
