#include "broker/metrics/stream_metrics.h"

#include <memory>
#include <string>

#include "broker/admin/sinks/sink_info.h"
#include "broker/admin/sinks/sink_report.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/metrics/store_sampler.h"
#include "broker/tenancy/names.h"

namespace tern::metrics {
namespace {

// Of a Stream or Queue. /metrics needs no token, so it shows no name of a tenant's.
std::string MakeStreamLabel(const auto& row) {
  if (tenancy::SplitStream(row.name).tenant.empty()) return row.name;
  return std::string("#").append(std::to_string(row.id));
}

void AddStreamSeries(admin::Metrics& metrics, const admin::StreamStatus& status,
                     const streams::Stream& stream) {
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const streams::PartitionStatus* const part = status.Find(stream, partition);
    if (part == nullptr) continue;
    const admin::Labels labels{{"stream", MakeStreamLabel(stream)},
                               {"partition", std::to_string(partition)}};
    metrics.AddGauge("ternmq_stream_bytes",
                     "Size of a stream's partition, as counted against max_bytes.", labels,
                     MakeConstantReader(part->CountBytes()));
    metrics.AddGauge("ternmq_stream_full",
                     "1 if a stream's partition is full and refuses publishes.", labels,
                     MakeConstantReader(part->is_full));
  }
}

void AddConsumerSeries(admin::Metrics& metrics, const admin::StreamStatus& status,
                       const streams::Queue& queue) {
  const streams::Stream& stream = *status.catalog->FindStream(queue.stream);
  for (std::uint32_t partition = 0; partition < stream.partitions; ++partition) {
    const streams::QueueStatus* const part = status.Find(queue, partition);
    if (part == nullptr) continue;
    const admin::Labels labels{{"consumer", MakeStreamLabel(queue)},
                               {"stream", MakeStreamLabel(stream)},
                               {"partition", std::to_string(partition)}};
    metrics.AddGauge("ternmq_consumer_lag_messages",
                     "Messages that a consumer, such as a work queue, has not finished.", labels,
                     MakeConstantReader(part->lag));
    metrics.AddGauge("ternmq_consumer_lag_seconds",
                     "Age of a consumer's oldest unfinished message; 0 if there is none.", labels,
                     MakeConstantReader(status.GetLagSeconds(*part)));
    metrics.AddGauge("ternmq_consumer_blocked",
                     "1 if a consumer has 65,536 messages of a partition in flight, retrying or "
                     "waiting for their topic.",
                     labels, MakeConstantReader(part->is_blocked));
    metrics.AddCounter("ternmq_consumer_lost_total",
                       "Messages that a consumer can no longer finish, since it was created.",
                       labels, MakeConstantReader(part->lost));
    metrics.AddCounter("ternmq_dead_letters_total",
                       "Messages that became dead letters, since the consumer was created.", labels,
                       MakeConstantReader(part->dead_letters));
    if (!queue.is_sink) continue;
    metrics.AddCounter(
        "ternmq_consumer_skipped_total",
        "Messages that a sink left out by exclude or if_missing, since it was created.", labels,
        MakeConstantReader(part->sink.history.skipped));
  }
}

void AddSinkCounters(admin::Metrics& metrics, const streams::Catalog& catalog,
                     const sink::SinkThread& thread) {
  const streams::QueueSpec& source = thread.settings().source;
  const streams::Queue* const defined = catalog.FindQueue(Qualify(source).name);
  if (defined == nullptr && !source.tenant.empty()) return;
  const admin::Labels labels{
      {"sink", defined == nullptr ? source.name : MakeStreamLabel(*defined)}};
  metrics.AddCounter("ternmq_sink_written_total",
                     "Messages that this node has written to a sink's target.", labels,
                     MakeConstantReader(thread.counters().written.Value()));
  metrics.AddHistogram(
      "ternmq_sink_batch_seconds",
      "Time to encode and write a batch that a sink's target accepted.", labels,
      [snapshot = thread.counters().batch_seconds.Snapshot()] { return snapshot; });
}

void AddSinkStates(admin::Metrics& metrics, const admin::StreamStatus& status,
                   const sink::Sinks& sinks) {
  const admin::SinkReports reports{{"", admin::MakeSinkReport(sinks, status.shards)}};
  for (const auto& [id, queue] : status.catalog->definitions().queues) {
    if (!queue.is_sink) continue;
    const std::string state = admin::ShowSink(status, reports, queue).state();
    metrics.AddGauge(
        "ternmq_sink_up",
        "0 if a sink is retrying, stopped or blocked in a partition that this node leads, "
        "otherwise 1.",
        {{"sink", MakeStreamLabel(queue)}},
        MakeConstantReader(state != "retrying" && state != "stopped" && state != "blocked"));
  }
}

}  // namespace

void AddStreamMetrics(admin::Metrics& metrics, replica::ShardLoops& store,
                      const sink::Sinks& sinks) {
  const auto sampler =
      std::make_shared<StoreSampler<admin::StreamStatus>>(store, &admin::ReadLedStreams);
  metrics.AddCollector([&store, &sinks, sampler](admin::Metrics& scrape) {
    const auto catalog = store.shared().catalog_source.Get();
    for (const auto& thread : sinks.List()) AddSinkCounters(scrape, *catalog, *thread);
    if (catalog->empty()) return;
    admin::StreamStatus status;
    for (const admin::StreamStatus& part : sampler->Sample()) status.Merge(part);
    if (status.shards.empty()) return;
    const streams::Definitions& definitions = status.catalog->definitions();
    for (const auto& [id, stream] : definitions.streams) AddStreamSeries(scrape, status, stream);
    for (const auto& [id, queue] : definitions.queues) AddConsumerSeries(scrape, status, queue);
    AddSinkStates(scrape, status, sinks);
  });
}

}  // namespace tern::metrics
