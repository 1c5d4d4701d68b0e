// Finds what the first tenant would take over: clients, sessions and retained messages under
// $tenant, and subscriptions there that no rule allows. From then on, access control keeps the
// prefix free.
#pragma once

#include "broker/admin/tenants/tenant_service.h"

namespace tern::admin {

// Fails with a conflict that names the first one.
Outcome CheckPrefixIsFree(const TenantService& service);

// Adds the calls that it makes to each node.
void AddPrefixCheckSteps(const TenantService& service, Cluster& cluster);

}  // namespace tern::admin
