// Gives the entries of `tenants` their default quotas, and checks them and each listener's tenant
// and mount point.
#pragma once

#include "broker/config/load.h"

namespace tern::config {

void FinishAndCheckTenants(Loaded& loaded);

}  // namespace tern::config
