// One node's part in a search: it scans its connections and the shards that it leads.
//
// The loops do the work incrementally, a fixed number of rows per turn, while the caller waits.
#pragma once

#include <cstdint>

#include "broker/admin/api/outcome.h"
#include "broker/admin/calls/node_calls.h"
#include "ternmq/admin/v1/search.pb.h"

namespace tern::admin {

// Any thread that may wait.
Outcome RunScanStep(NodeCalls& node, const ternmq::admin::v1::ScanRequest& request,
                    ternmq::admin::v1::ScanResponse& response);

// Whether the connection with this handle is on one of these reactors. Handle 0 is on none.
[[nodiscard]] bool HasReactorOf(const ternmq::admin::v1::ReactorRange& reactors,
                                std::uint64_t connection);

}  // namespace tern::admin
