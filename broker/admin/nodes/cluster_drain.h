// The drain of a node, as users call it.
#pragma once

#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

// `table` has the node's own DrainMember.
void AddClusterWideDrain(Nodes& nodes, CallTable& table);

}  // namespace tern::admin
