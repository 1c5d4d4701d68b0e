// What a node of several tells of its cluster (CONTRACT, "Metrics").
#pragma once

#include "broker/admin/handlers/quorum_watch.h"
#include "broker/admin/metrics.h"
#include "broker/store/membership/cluster_membership.h"

namespace tern::metrics {

void AddClusterMetrics(admin::Metrics& metrics, const replica::ClusterEnvironment& node,
                       const replica::ClusterMembership& store, const admin::QuorumWatch& quorum);

}  // namespace tern::metrics
