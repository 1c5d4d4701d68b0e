// Adds up the nodes' shares into the cluster's totals. Pure.
#pragma once

#include "ternmq/admin/v1/overview.pb.h"

namespace tern::admin {

// Sets `totals`, `partial` and `shards_without_leader` from the other fields.
//
// Client figures are known if no node is missing, and store figures if every shard is served by
// exactly one node. Nothing is known if the queried node has no lease: its member list may be old.
void AddUpTotals(ternmq::admin::v1::GetOverviewResponse& overview);

}  // namespace tern::admin
