// Makes the admin API tell the truth while quorum is lost.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/handlers/quorum_watch.h"

namespace tern::admin {

// Wraps every call of the complete `table`. `quorum` must outlive it.
void ReportQuorumInCalls(const QuorumWatch& quorum, CallTable& table);

}  // namespace tern::admin
