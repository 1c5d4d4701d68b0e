// The admin API's call about hooks. Each node has its own connections to the services.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/config/hook_settings.h"
#include "broker/hook/hooks.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// `hooks` was created from `settings`. Leaves `node` empty.
[[nodiscard]] std::vector<ternmq::admin::v1::Hook> DescribeHooks(
    const std::vector<config::Hook>& settings, const hook::Hooks& hooks);

// `hooks` was created from `settings`; both outlive the cluster's calls.
void AddHookCalls(const std::vector<config::Hook>& settings, const hook::Hooks& hooks,
                  Cluster& cluster);

}  // namespace tern::admin
