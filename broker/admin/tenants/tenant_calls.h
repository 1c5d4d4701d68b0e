// The routes of tenants.proto. Each works from any node.
#pragma once

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

void AddTenantCalls(TenantService& service, Cluster& cluster);

}  // namespace tern::admin
