// The drain of a node, as users call it.
#pragma once

#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

// `table` has the node's own DrainMember.
void AddClusterWideDrain(Nodes& nodes, CallTable& table);

// Whether the clients of this node, named `self`, have another node to go to.
[[nodiscard]] bool IsAnotherNodeReady(Nodes& nodes, const std::string& self);

}  // namespace tern::admin
