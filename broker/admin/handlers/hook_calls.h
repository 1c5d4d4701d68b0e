// The admin API's call about hooks, as one node executes it.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/config/hook_settings.h"
#include "broker/hook/hooks.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// `hooks` was created from `settings`. Leaves `node` empty.
[[nodiscard]] std::vector<ternmq::admin::v1::Hook> DescribeHooks(
    const std::vector<config::Hook>& settings, const hook::Hooks& hooks);

// `hooks` was created from `settings`; both must outlive the table.
void AddHookCalls(std::string node, const std::vector<config::Hook>& settings,
                  const hook::Hooks& hooks, CallTable& table);

}  // namespace tern::admin
