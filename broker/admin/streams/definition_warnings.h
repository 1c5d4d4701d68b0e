// Finds the subscriptions and retained messages that new streams or queues put out of use, the
// shared groups that get a history again, and the streams through which one tenant can stop the
// others.
#pragma once

#include <string>
#include <vector>

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/streams/catalog.h"

namespace tern::admin {

// The tenants' max_stored_bytes. An unlimited one counts as UINT64_MAX.
struct StoredQuotas {
  std::uint64_t sum = 0;
  std::uint64_t smallest = UINT64_MAX;  // also while a tenant is alone
};
[[nodiscard]] StoredQuotas ReadStoredQuotas(NodeCalls& node);

// `calls` has the cluster-wide lists. Blocks; what it cannot rule out in a few seconds is a warning
// too.
[[nodiscard]] std::vector<std::string> FindDefinitionWarnings(const CallTable& calls,
                                                              const streams::Definitions& before,
                                                              const streams::Definitions& after,
                                                              const StoredQuotas& quotas);
// Empty unless its size lets one tenant, within its quota, hurt another (G13).
[[nodiscard]] std::string ExplainUnfitStream(const streams::Stream& stream,
                                             const StoredQuotas& quotas);

}  // namespace tern::admin
