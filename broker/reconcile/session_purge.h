// Deletes the sessions, wills and bridge queues of a tenant, one batch per call.
#pragma once

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

// Leaves a shard only when that has published the presence events and
// other messages of those sessions, which may be retained.
Outcome PurgeTenantSessions(const TenantService& service,
                            const ternmq::admin::v1::TenantScan& request,
                            ternmq::admin::v1::TenantScan& scan);

}  // namespace tern::admin
