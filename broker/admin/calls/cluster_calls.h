// The guard of a drain, for the node that forwards the call.
#pragma once

#include <string>

#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

// A conflict if this node's directory has no other node that serves clients.
Outcome RefuseLastServingNode(NodeCalls& node, const std::string& name);

}  // namespace tern::admin
