// Makes the admin API tell the truth while quorum is lost.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/node/quorum_watch.h"

namespace tern::node {

// Wraps every call of the complete `table`. `quorum` must outlive it.
void ReportQuorumInCalls(const QuorumWatch& quorum, admin::CallTable& table);

}  // namespace tern::node
