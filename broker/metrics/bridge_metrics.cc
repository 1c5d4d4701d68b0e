#include "broker/metrics/bridge_metrics.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/admin/calls/bridge_queues.h"
#include "broker/metrics/store_sampler.h"

namespace tern::metrics {
namespace {

void AddBridgeFlowMetrics(admin::Metrics& metrics, const std::string& name, const char* direction,
                          const bridge::FlowCounters& flow) {
  const admin::Labels labels{{"bridge", name}, {"direction", direction}};
  metrics.AddCounter("ternmq_bridge_messages_total",
                     "Messages that a bridge forwarded, including retransmissions. Direction `out` "
                     "is to the remote broker.",
                     labels, MakeConstantReader(flow.messages.Value()));
  metrics.AddCounter("ternmq_bridge_payload_bytes_total",
                     "Payload bytes of the messages that a bridge forwarded.", labels,
                     MakeConstantReader(flow.bytes.Value()));
  for (std::size_t i = 0; i < bridge::kDrops; ++i) {
    admin::Labels with_reason = labels;
    with_reason.emplace_back("reason", ToString(static_cast<bridge::Drop>(i)));
    metrics.AddCounter("ternmq_bridge_dropped_total",
                       "Messages that a bridge dropped instead of forwarding them, by reason.",
                       std::move(with_reason), MakeConstantReader(flow.dropped[i].Value()));
  }
}

void AddBridgeMonitorMetrics(admin::Metrics& metrics, const bridge::Monitor& monitor) {
  const admin::Labels labels{{"bridge", monitor.name()}};
  const bridge::Status status = monitor.status();
  metrics.AddGauge("ternmq_bridge_running", "1 if this node runs the bridge.", labels,
                   MakeConstantReader(status.phase >= bridge::Phase::kDisconnected));
  metrics.AddGauge("ternmq_bridge_connected",
                   "1 if this node runs the bridge and is connected to the remote broker.", labels,
                   MakeConstantReader(status.phase == bridge::Phase::kConnected));
  metrics.AddGauge("ternmq_bridge_definition_differs",
                   "1 if this node's definition of the bridge differs from the running node's.",
                   labels, MakeConstantReader(monitor.definition_differs.Value()));
  metrics.AddCounter("ternmq_bridge_connects_total",
                     "Connections of a bridge that the remote broker accepted.", labels,
                     MakeConstantReader(monitor.connects.Value()));
  metrics.AddCounter("ternmq_bridge_failures_total",
                     "Failed connection attempts and lost connections of a bridge.", labels,
                     MakeConstantReader(status.failures));
  metrics.AddCounter(
      "ternmq_bridge_retained_unchanged_total",
      "Fetched retained values that a bridge did not publish, because this broker had them.",
      labels, MakeConstantReader(monitor.unchanged_values.Value()));
  metrics.AddCounter("ternmq_bridge_retained_overflows_total",
                     "Connections at which a bridge had more retained topics than it can compare.",
                     labels, MakeConstantReader(monitor.fetch_overflows.Value()));
  AddBridgeFlowMetrics(metrics, monitor.name(), "out", monitor.out);
  AddBridgeFlowMetrics(metrics, monitor.name(), "in", monitor.in);
}

void AddBridgeQueueMetrics(admin::Metrics& metrics, const admin::BridgeQueueState& state) {
  const admin::Labels labels{{"bridge", state.name}};
  const ternmq::admin::v1::BridgeQueue& queue = state.queue;
  metrics.AddGauge("ternmq_bridge_queue_messages",
                   "Messages in a bridge's queue, including those in flight. Only the queue's "
                   "store leader reports the queue metrics.",
                   labels, MakeConstantReader(queue.messages()));
  metrics.AddGauge("ternmq_bridge_queue_bytes", "Size of the messages in a bridge's queue.", labels,
                   MakeConstantReader(queue.bytes()));
  metrics.AddGauge("ternmq_bridge_queue_max_messages", "Message limit of a bridge's queue.", labels,
                   MakeConstantReader(queue.max_messages()));
  metrics.AddGauge("ternmq_bridge_queue_max_bytes", "Size limit of a bridge's queue.", labels,
                   MakeConstantReader(queue.max_bytes()));
  metrics.AddGauge("ternmq_bridge_queue_age_seconds",
                   "How long the oldest message in a bridge's queue has waited; 0 if it is empty.",
                   labels, MakeConstantReader(queue.age_s()));
  metrics.AddCounter("ternmq_bridge_queue_dropped_total",
                     "Messages dropped because a bridge's queue was full, since it was created.",
                     labels, MakeConstantReader(queue.dropped()));
}

}  // namespace

void AddBridgeMetrics(admin::Metrics& metrics, const bridge::Bridges& bridges,
                      replica::ShardLoops& store) {
  const auto sampler = std::make_shared<StoreSampler<std::vector<admin::BridgeQueueState>>>(
      store, &admin::ReadBridgeQueues);
  metrics.AddCollector([&bridges, sampler](admin::Metrics& scrape) {
    for (const bridge::Bridges::Entry& entry : bridges.List()) {
      AddBridgeMonitorMetrics(scrape, *entry.monitor);
    }
    for (const auto& part : sampler->Sample()) {
      for (const admin::BridgeQueueState& state : part) AddBridgeQueueMetrics(scrape, state);
    }
  });
}

}  // namespace tern::metrics
