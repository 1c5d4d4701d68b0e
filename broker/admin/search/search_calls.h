// The API calls that search clients and sessions.
#pragma once

#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

void AddSearchCalls(NodeCalls& node, Cluster& cluster);

}  // namespace tern::admin
