// The calls that inspect, read, purge and retry. Each reaches the shards' leaders from any node.
#pragma once

#include "broker/admin/calls/node_calls.h"
#include "broker/tenancy/names.h"
#include "ternmq/admin/v1/streams.pb.h"

namespace tern::admin {

// Whether a list for `tenant`, which may be empty, has this stream, queue or sink.
[[nodiscard]] inline bool IsListedFor(std::string_view tenant, std::string_view name) {
  return tenant.empty() || tenancy::SplitStream(name).tenant == tenant;
}

void AddStreamCalls(NodeCalls& node, Cluster& cluster);
void AddStreamBackupCalls(NodeCalls& node, Cluster& cluster);

}  // namespace tern::admin
