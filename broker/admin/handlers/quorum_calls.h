// Makes the admin API tell the truth while quorum is lost.
#pragma once

#include "broker/admin/api/call_table.h"
#include "broker/admin/handlers/quorum_watch.h"

namespace tern::admin {

// See Api::QuorumStage.
Outcome RunAndReportQuorum(const QuorumWatch& quorum, const Call& call,
                           google::protobuf::Message& response,
                           const std::function<Outcome()>& run);

}  // namespace tern::admin
