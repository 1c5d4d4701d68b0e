// Deletes the sessions, wills and bridge queues of a tenant, one batch per call.
#pragma once

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

// Adds PurgeTenantSessions. It leaves a shard only when that has published the presence events and
// other messages of those sessions, which may be retained.
void AddSessionPurgeStep(const TenantService& service, CallTable& table);

}  // namespace tern::admin
