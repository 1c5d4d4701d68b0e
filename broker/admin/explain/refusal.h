// The limits and quotas that would stop a message, whatever its publisher's rights.
#pragma once

#include <string>
#include <string_view>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/explain/stream_match.h"
#include "ternmq/admin/v1/explain.pb.h"

namespace tern::admin {

// Empty if none would. `mount_bytes` of the topic are not in the packet.
[[nodiscard]] std::string FindLimitRefusal(NodeCalls& node,
                                           const ternmq::admin::v1::ExplainMessageRequest& query,
                                           std::size_t mount_bytes, const Cluster& cluster);

[[nodiscard]] LackOfRoom FindLackOfRoom(NodeCalls& node,
                                        const ternmq::admin::v1::ExplainMessageRequest& query);

// That the topic's tenant has reached max_stored_bytes, and with what.
[[nodiscard]] std::string DescribeFullTenant(NodeCalls& node, std::string_view topic);

// A sentence with a leading blank, or empty if the tenant is at no quota.
[[nodiscard]] std::string DescribeReachedQuotas(NodeCalls& node, std::string_view tenant,
                                                bool with_storage);

}  // namespace tern::admin
