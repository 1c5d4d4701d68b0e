// The calls with which a backup reads the records of streams, and a restore writes them.
#pragma once

#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

void AddStreamBackupCalls(NodeCalls& node, Cluster& cluster);

}  // namespace tern::admin
