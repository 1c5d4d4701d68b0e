// One trace on all nodes: each writes its own, and a read merges them by time.
//
// The caller holds all state: `trace_id` names the trace on each node, and `cursor` says how far
// each was read. So any node can continue. A standalone node passes on its own numbers.
#pragma once

#include <cstdint>
#include <string>

#include "broker/admin/nodes/cluster.h"

namespace tern::admin {

// The most events in one response.
inline constexpr std::uint32_t kEventsAtOnce = 1000;

inline Outcome NoTrace(const std::string& trace_id) {
  return {Outcome::Kind::kNotFound, "unknown trace " + trace_id};
}

Outcome StartClusterTrace(const Cluster& cluster, const rpc::v1::StartTraceRequest& request,
                          rpc::v1::Trace& response);
Outcome ReadClusterTrace(const Cluster& cluster, const rpc::v1::ReadTraceRequest& request,
                         rpc::v1::ReadTraceResponse& response);
Outcome StopClusterTrace(const Cluster& cluster, const rpc::v1::StopTraceRequest& request,
                         rpc::v1::StopTraceResponse& response);

}  // namespace tern::admin
