// Finds the bridges whose reloaded definition is not in force, because another node runs them.
#pragma once

#include <span>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/bridge/bridges.h"
#include "broker/config/unapplied.h"

namespace tern::admin {

// `before` is what `bridges` listed before `configured` was applied. May wait a few seconds.
[[nodiscard]] std::vector<config::UnappliedEntry> ListWaitingBridges(
    const Cluster& cluster, const bridge::Bridges& bridges,
    std::vector<bridge::Bridges::Entry> before, std::span<const config::Bridge> configured);

}  // namespace tern::admin
