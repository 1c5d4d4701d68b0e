// What a node of several tells of its cluster (CONTRACT, "Metrics").
#pragma once

#include "broker/admin/metrics.h"
#include "broker/node/cluster_node.h"
#include "broker/node/quorum_watch.h"
#include "broker/replica/office/cluster_store.h"

namespace tern::node {

void AddClusterMetrics(admin::Metrics& metrics, const ClusterNode& node,
                       const replica::ClusterStore& store, const QuorumWatch& quorum);

}  // namespace tern::node
