// The calls with which a backup reads the records of streams, and a restore writes them.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"

namespace tern::admin {

void AddStreamBackupCalls(NodeCalls& node, CallTable& table);

}  // namespace tern::admin
