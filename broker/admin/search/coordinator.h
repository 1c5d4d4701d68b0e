// Runs a search on all nodes and merges their rows. broker/admin/README.md describes the steps.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/admin/api/outcome.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/nodes/cluster.h"
#include "ternmq/admin/v1/search.pb.h"

namespace tern::admin {

using ScanCall = NodeCall<ternmq::admin::v1::ScanRequest, ternmq::admin::v1::ScanResponse>;
// Sends each request to its node, and returns when all have an outcome.
using RunScanCalls = std::function<void(std::vector<ScanCall>& calls)>;

// A node that fails a step is reported in `missing` and is not called again.
Outcome SearchClients(const std::vector<Cluster::Member>& nodes, const RunScanCalls& run,
                      const ternmq::admin::v1::SearchClientsRequest& request,
                      ternmq::admin::v1::SearchClientsResponse& response);

void AddSearchCalls(NodeCalls& node, Cluster& cluster);

}  // namespace tern::admin
