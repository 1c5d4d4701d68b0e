// Combines what several nodes report about one bridge.
#pragma once

#include <cstddef>

#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {

// State and definition come from the node that is closest to a connection, the queue from its store
// leader. Counters are added up. `merged` starts empty.
void MergeBridge(const ternmq::admin::v1::Bridge& report, ternmq::admin::v1::Bridge& merged);

// After the last report of `nodes` nodes: rewords a reason that speaks of "this node".
void DescribeClusterBlockage(std::size_t nodes, ternmq::admin::v1::Bridge& merged);

}  // namespace tern::admin
