#include "broker/node/cluster_metrics.h"

#include <algorithm>
#include <numeric>
#include <string>

namespace tern::node {
namespace {

using admin::Metrics;

double LeaseSeconds(const net::Licence& licence) {
  const std::uint64_t now_ms = licence.NowMs();
  return static_cast<double>(std::max(licence.until_ms(), now_ms) - now_ms) * 1e-3;
}

void AddStreams(Metrics& metrics, const peer::Channel& channel, peer::LaneClass kind) {
  using Lane = peer::LaneReport;
  const auto sum = [&channel, kind](auto of) {
    return [&channel, kind, of] {
      double all = 0;
      for (const Lane& lane : channel.Report().lanes) {
        if (lane.lane.kind != kind || lane.direction != peer::Direction::kTo) continue;
        all += static_cast<double>(of(lane));
      }
      return all;
    };
  };
  const std::string name(peer::Name(kind));
  for (const bool up : {true, false}) {
    metrics.AddGauge("ternmq_cluster_streams", "Streams from this node to the others.",
                     {{"class", name}, {"state", up ? "up" : "down"}},
                     sum([up](const Lane& lane) { return lane.up == up; }));
  }
  metrics.AddGauge("ternmq_cluster_queued_bytes", "Bytes that wait to be sent to other nodes.",
                   {{"class", name}}, sum([](const Lane& lane) { return lane.queued_bytes; }));
}

void AddChannel(Metrics& metrics, const peer::Channel& channel) {
  for (std::size_t kind = 1; kind <= peer::kLaneClasses; ++kind) {
    AddStreams(metrics, channel, static_cast<peer::LaneClass>(kind));
  }
  for (const bool here : {true, false}) {
    metrics.AddCounter("ternmq_cluster_refusals_total",
                       "Streams that this node or another refused; the log says why.",
                       {{"by", here ? "this" : "other"}}, [&channel, here] {
                         const peer::ChannelReport report = channel.Report();
                         const peer::RefusalCounts& counts =
                             here ? report.refused : report.refused_us;
                         return static_cast<double>(std::reduce(counts.begin(), counts.end()));
                       });
  }
  metrics.AddCounter("ternmq_cluster_garbage_total",
                     "gRPC calls at the cluster's port on which came what no node sends.", {},
                     [&channel] {
                       const peer::ChannelReport report = channel.Report();
                       return static_cast<double>(report.garbage + report.broken);
                     });
}

void AddTransfers(Metrics& metrics, const snapshot::Transfers& transfers) {
  constexpr std::string_view kOpen = "ternmq_snapshots";
  constexpr std::string_view kOpenHelp =
      "Whole states of shards that this node has to send, or is receiving.";
  metrics.AddGauge(kOpen, kOpenHelp, {{"direction", "out"}}, transfers.sent().wanted);
  metrics.AddGauge(kOpen, kOpenHelp, {{"direction", "in"}}, transfers.received().under_way);
  constexpr std::string_view kBytes = "ternmq_snapshot_bytes_total";
  constexpr std::string_view kBytesHelp = "Bytes of whole states of shards, sent and received.";
  metrics.AddCounter(kBytes, kBytesHelp, {{"direction", "out"}}, transfers.sent().bytes);
  metrics.AddCounter(kBytes, kBytesHelp, {{"direction", "in"}}, transfers.received().bytes);
  metrics.AddCounter("ternmq_snapshots_resumed_total",
                     "Times that a state on its way to this node went on after a broken link.", {},
                     transfers.received().resumed);
  metrics.AddCounter(
      "ternmq_snapshots_failed_total",
      "States that this node gave up sending, or that were refused; they begin anew.", {},
      transfers.sent().failed);
}

}  // namespace

void AddClusterMetrics(Metrics& metrics, const ClusterNode& node,
                       const replica::ClusterStore& store) {
  const life::MemberGauges& member = store.member().gauges();
  constexpr std::string_view kNodes = "ternmq_nodes";
  constexpr std::string_view kNodesHelp = "Nodes of the cluster as this one knows them, by state.";
  metrics.AddGauge(kNodes, kNodesHelp, {{"state", "up"}}, member.up);
  metrics.AddGauge(kNodes, kNodesHelp, {{"state", "down"}}, member.down);
  metrics.AddGauge("ternmq_formats",
                   "Version of the data that all nodes write: the newest that each of them knows.",
                   {}, member.formats);
  metrics.AddGauge("ternmq_lease_remaining_seconds",
                   "How long this node may serve without a word of the others.", {},
                   [&licence = node.licence()] { return LeaseSeconds(licence); });
  metrics.AddCounter("ternmq_leases_lost_total",
                     "Times that this node's lease ran out and its clients had to wait.", {},
                     member.leases_lost);
  metrics.AddCounter(
      "ternmq_declared_down_total",
      "Times that this node was declared down while it ran; its clients were let go.", {},
      member.lives_ended);
  metrics.AddGauge(
      "ternmq_cluster_reads_waiting",
      "Leases and retained reads that wait until a majority confirms that this node leads.", {},
      member.reads);
  metrics.AddGauge("ternmq_store_leader",
                   "Sections of the store in which this node serves all others.", {},
                   store.leads());
  metrics.AddGauge("ternmq_store_unanswered",
                   "Requests of this node's clients that the store has not answered.", {},
                   [&store] { return static_cast<double>(store.unanswered()); });
  const snapshot::ComparisonCounters& compared = store.transfers().compared();
  constexpr std::string_view kDiffer = "ternmq_replicas_differ_total";
  constexpr std::string_view kDifferHelp =
      "Times that a shard's replica on this node had another state than others: this one is wrong "
      "and takes the state of the majority, or there is no majority.";
  metrics.AddCounter(kDiffer, kDifferHelp, {{"wrong", "this"}}, compared.wrong);
  metrics.AddCounter(kDiffer, kDifferHelp, {{"wrong", "unknown"}}, compared.undecided);
  metrics.AddGauge("ternmq_replicas_mending",
                   "Shards whose replica on this node waits for the state of the others.", {},
                   compared.mending);
  AddChannel(metrics, node.environment().channel);
  AddTransfers(metrics, store.transfers());
  metrics.AddHistogram("ternmq_barrier_seconds",
                       "How long SUBACKs waited until all nodes knew the subscription.", {},
                       store.neighbours().barrier_seconds());
}

}  // namespace tern::node
