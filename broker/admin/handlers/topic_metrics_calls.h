// Connects TopicMetrics to the node's loops and to the call of topic_metrics.proto.
#pragma once

#include <span>
#include <string>

#include "broker/admin/api/call_table.h"
#include "broker/admin/calls/node_calls.h"
#include "broker/admin/handlers/topic_metrics.h"
#include "broker/admin/nodes/nodes.h"

namespace tern::admin {

// Makes every loop that publishes count these filters, from its next turn on. The main thread.
void CountTopics(std::span<const std::string> filters, NodeCalls& node, TopicMetrics& metrics);

// The call as one node answers it. `metrics` outlives the table.
void AddTopicMetricsCall(const TopicMetrics& metrics, CallTable& table);
// Replaces that call by the sum over all nodes.
void AddClusterWideTopicMetrics(Nodes& nodes, CallTable& table);

}  // namespace tern::admin
