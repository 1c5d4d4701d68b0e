// Connects TopicMetrics to the node's loops and to the call of topic_metrics.proto.
#pragma once

#include <span>
#include <string>

#include "broker/admin/calls/node_calls.h"
#include "broker/admin/handlers/topic_metrics.h"

namespace tern::admin {

// Makes every loop that publishes count these filters, from its next turn on. The main thread.
void CountTopics(std::span<const std::string> filters, NodeCalls& node, TopicMetrics& metrics);

// `metrics` outlives the cluster's calls.
void AddTopicMetricsCall(const TopicMetrics& metrics, Cluster& cluster);

}  // namespace tern::admin
