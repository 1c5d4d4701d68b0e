// What one node says of its own sinks. Any thread but the store's.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>

#include "broker/admin/calls/node_calls.h"
#include "broker/sink/sinks.h"
#include "ternmq/admin/v1/sinks.pb.h"

namespace tern::admin {

// Null if the node's configuration lacks it.
[[nodiscard]] std::shared_ptr<sink::SinkThread> FindSinkThread(const sink::Sinks& sinks,
                                                               const std::string& name);

[[nodiscard]] ternmq::admin::v1::SinkReport MakeSinkReport(
    const sink::Sinks& sinks, const std::set<std::uint32_t>& led_shards);

// Blocks for up to about 10 seconds. The sink need only be in this node's configuration.
Outcome ProbeSink(NodeCalls& node, const sink::Sinks& sinks,
                  const ternmq::admin::v1::TestSinkRequest& request,
                  ternmq::admin::v1::TestSinkResponse& response);

// The service NodeSinks.
void AddNodeSinkCalls(NodeCalls& node, const sink::Sinks& sinks, Cluster& cluster);

}  // namespace tern::admin
