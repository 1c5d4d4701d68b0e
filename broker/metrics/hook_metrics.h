// The metrics of hooks.
#pragma once

#include "broker/admin/metrics.h"
#include "broker/hook/hooks.h"

namespace tern::metrics {

// `hooks` must outlive the admin server.
void AddHookMetrics(admin::Metrics& metrics, const hook::Hooks& hooks);

}  // namespace tern::metrics
