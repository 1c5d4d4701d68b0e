// The routes of tenants.proto, without usage. Each works from any node.
#pragma once

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

void AddTenantCalls(TenantService& service, CallTable& table);

}  // namespace tern::admin
