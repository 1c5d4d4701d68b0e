// Finds the subscriptions and retained messages that new streams or queues put out of use, the
// shared groups that get a history again, and the streams through which one tenant can stop the
// others.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/nodes/cluster.h"
#include "broker/streams/catalog.h"

namespace tern::admin {

// Blocks; what it cannot rule out in a few seconds is a warning too.
[[nodiscard]] std::vector<std::string> FindDefinitionWarnings(const Cluster& cluster,
                                                              const streams::Definitions& before,
                                                              const streams::Definitions& after,
                                                              std::uint64_t stored_quota_sum);
// Empty unless one tenant can displace the others' messages from it within its quota.
[[nodiscard]] std::string ExplainUndersizedStream(const streams::Stream& stream,
                                                  std::uint64_t stored_quota_sum);

}  // namespace tern::admin
