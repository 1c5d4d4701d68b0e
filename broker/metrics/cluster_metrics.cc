#include "broker/metrics/cluster_metrics.h"

#include <algorithm>
#include <numeric>
#include <string>

#include "broker/net/licence.h"
#include "cluster/peer/channel.h"

namespace tern::metrics {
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
    metrics.AddGauge("ternmq_cluster_streams",
                     "Outgoing gRPC streams to other nodes, by traffic class and state.",
                     {{"class", name}, {"state", up ? "up" : "down"}},
                     sum([up](const Lane& lane) { return lane.up == up; }));
  }
  metrics.AddGauge("ternmq_cluster_queued_bytes", "Bytes queued for other nodes, by traffic class.",
                   {{"class", name}}, sum([](const Lane& lane) { return lane.queued_bytes; }));
}

void AddChannel(Metrics& metrics, const peer::Channel& channel) {
  for (std::size_t kind = 1; kind <= peer::kLaneClasses; ++kind) {
    AddStreams(metrics, channel, static_cast<peer::LaneClass>(kind));
  }
  for (const bool here : {true, false}) {
    metrics.AddCounter(
        "ternmq_cluster_refusals_total",
        "Stream handshakes rejected by this node or by a peer; the log has the reason.",
        {{"by", here ? "this" : "other"}}, [&channel, here] {
          const peer::ChannelReport report = channel.Report();
          const peer::RefusalCounts& counts = here ? report.refused : report.refused_us;
          return static_cast<double>(std::reduce(counts.begin(), counts.end()));
        });
  }
  for (const bool out : {true, false}) {
    metrics.AddCounter(
        "ternmq_cluster_handshakes_total",
        "TLS connections dialled for streams or accepted on the cluster port, by direction.",
        {{"direction", out ? "out" : "in"}}, [&channel, out] {
          const peer::HandshakeTotals totals = channel.Report().handshakes;
          return static_cast<double>(out ? totals.dialled : totals.accepted);
        });
  }
  metrics.AddGauge(
      "ternmq_cluster_handshakes_waiting",
      "TLS handshakes with other nodes that wait so that established connections go first.", {},
      [&channel] { return static_cast<double>(channel.Report().handshakes.waiting); });
  metrics.AddCounter("ternmq_cluster_garbage_total",
                     "gRPC calls on the cluster port that carried invalid data.", {}, [&channel] {
                       const peer::ChannelReport report = channel.Report();
                       return static_cast<double>(report.garbage + report.broken);
                     });
}

void AddTransfers(Metrics& metrics, const snapshot::Transfers& transfers) {
  constexpr std::string_view kOpen = "ternmq_snapshots";
  constexpr std::string_view kOpenHelp =
      "Raft snapshots waiting to be sent or in transfer, by direction.";
  metrics.AddGauge(kOpen, kOpenHelp, {{"direction", "out"}}, transfers.sent().wanted);
  metrics.AddGauge(kOpen, kOpenHelp, {{"direction", "in"}}, transfers.received().under_way);
  constexpr std::string_view kBytes = "ternmq_snapshot_bytes_total";
  constexpr std::string_view kBytesHelp = "Bytes of Raft snapshots transferred, by direction.";
  metrics.AddCounter(kBytes, kBytesHelp, {{"direction", "out"}}, transfers.sent().bytes);
  metrics.AddCounter(kBytes, kBytesHelp, {{"direction", "in"}}, transfers.received().bytes);
  metrics.AddCounter("ternmq_snapshots_resumed_total",
                     "Incoming snapshot transfers resumed after a broken connection.", {},
                     transfers.received().resumed);
  metrics.AddCounter("ternmq_snapshots_discarded_total",
                     "Incoming snapshots that could not be stored, usually for lack of disk space.",
                     {}, transfers.received().unstored);
  metrics.AddCounter("ternmq_snapshots_failed_total",
                     "Outgoing snapshot transfers that were aborted or rejected; they are retried.",
                     {}, transfers.sent().failed);
}

void AddControlLoop(Metrics& metrics, const replica::ControlLoop& control) {
  AddTransfers(metrics, control.transfers());
  metrics.AddHistogram("ternmq_control_turn_seconds",
                       "Duration of one event-loop iteration (turn) of the control thread, which "
                       "renews the serving lease.",
                       {}, control.loop().loop_counters().turn_seconds);
  metrics.AddCounter(
      "ternmq_store_stalls_total",
      "Times a shard thread made no progress for a second while the process was running.", {},
      control.controller().metrics().store_stalls);
}

void AddBodies(Metrics& metrics, const replica::BodyCounters& bodies) {
  constexpr std::string_view kBytes = "ternmq_cluster_body_bytes";
  constexpr std::string_view kBytesHelp =
      "Message payloads in transfer between nodes or cached for further deliveries, by direction.";
  metrics.AddGauge(kBytes, kBytesHelp, {{"direction", "out"}}, bodies.outgoing_bytes);
  metrics.AddGauge(kBytes, kBytesHelp, {{"direction", "in"}}, bodies.incoming_bytes);
  constexpr std::string_view kTotal = "ternmq_cluster_bodies_total";
  constexpr std::string_view kTotalHelp =
      "Payloads sent to another node apart from their message, or reused from that node's cache.";
  metrics.AddCounter(kTotal, kTotalHelp, {{"result", "sent"}}, bodies.sent);
  metrics.AddCounter(kTotal, kTotalHelp, {{"result", "reused"}}, bodies.reused);
}

void AddLoopMembership(Metrics& metrics, const replica::ClusterMembership& store) {
  metrics.AddGauge("ternmq_store_leader", "Shards that this node leads.", {}, store.leads());
  const snapshot::ComparisonCounters& compared = store.transfers().compared();
  constexpr std::string_view kDiffer = "ternmq_replica_divergences_total";
  constexpr std::string_view kDifferHelp =
      "Replica divergences detected on this node. wrong=this: it resyncs from the majority. "
      "wrong=unknown: no majority agrees.";
  metrics.AddCounter(kDiffer, kDifferHelp, {{"wrong", "this"}}, compared.wrong);
  metrics.AddCounter(kDiffer, kDifferHelp, {{"wrong", "unknown"}}, compared.undecided);
  metrics.AddGauge("ternmq_replicas_resyncing",
                   "Diverged replicas on this node that are waiting to resync.", {},
                   compared.mending);
  AddTransfers(metrics, store.transfers());
  AddBodies(metrics, store.store().bodies().counters);
}

}  // namespace

void AddClusterMetrics(Metrics& metrics, const replica::ClusterEnvironment& node,
                       const replica::ShardLoops& loops, const admin::QuorumWatch& quorum) {
  const replica::ClusterMembership& store = *loops.first().cluster();
  const life::MemberGauges& member = store.member().gauges();
  constexpr std::string_view kNodes = "ternmq_nodes";
  constexpr std::string_view kNodesHelp = "Cluster nodes as seen by this node, by state.";
  metrics.AddGauge(kNodes, kNodesHelp, {{"state", "up"}}, [&member, &quorum] {
    return static_cast<double>(
        std::max<std::int64_t>(member.up.Value() - quorum.GetStatus().wrongly_up, 0));
  });
  metrics.AddGauge(kNodes, kNodesHelp, {{"state", "down"}}, [&member, &quorum] {
    return static_cast<double>(member.down.Value() + quorum.GetStatus().wrongly_alive);
  });
  metrics.AddCollector([&quorum](Metrics& collected) { quorum.AddMetrics(collected); });
  const life::Controller& controller = store.control().controller();
  const life::PlacementMonitor& placement = controller.placement();
  metrics.AddGauge(
      "ternmq_under_replicated_shards",
      "Shards with a voting replica on a down node, or with fewer voting replicas "
      "than the replication factor although the cluster has more nodes. A node that "
      "cannot store snapshots reports at least the number of those replicas.",
      {}, [&placement, &loops, &quorum] {
        std::int64_t stalled = 0;
        for (const auto& loop : loops.all())
          stalled += loop->cluster()->transfers().received().stalled.Value();
        return static_cast<double>(std::max(
            {placement.under_replicated().Value(), stalled, quorum.GetStatus().under_replicated}));
      });
  metrics.AddGauge("ternmq_replication_factor", "Replicas per shard that the cluster aims for.", {},
                   placement.replication_factor());
  metrics.AddGauge(
      "ternmq_formats",
      "Data format version that the cluster writes: the highest that all nodes support.", {},
      member.formats);
  metrics.AddGauge("ternmq_lease_remaining_seconds",
                   "Time left on this node's serving lease. At 0 it serves no clients.", {},
                   [&licence = node.licence] { return LeaseSeconds(licence); });
  metrics.AddCounter("ternmq_leases_lost_total",
                     "Times this node's serving lease expired, which pauses its clients.", {},
                     controller.metrics().leases_lost);
  metrics.AddCounter(
      "ternmq_declared_down_total",
      "Times this node was declared down while running, which disconnects its clients.", {},
      member.lives_ended);
  metrics.AddGauge(
      "ternmq_cluster_reads_waiting",
      "Lease renewals and retained reads waiting for a quorum to confirm leadership (read index).",
      {}, controller.metrics().pending_reads);
  metrics.AddGauge(
      "ternmq_slow_disk_demoted",
      "1 while this node avoids leadership because its disk is much slower than the others.", {},
      store.member().disks().demoted());
  metrics.AddCounter("ternmq_slow_disk_demotions_total",
                     "Times this node was demoted from leadership because of its slow disk.", {},
                     store.member().disks().demotions());
  metrics.AddGauge("ternmq_store_unanswered",
                   "Requests from this node's clients that are waiting for the session store.", {},
                   [&loops] { return static_cast<double>(loops.CountUnanswered()); });
  for (const auto& each : loops.all()) AddLoopMembership(metrics, *each->cluster());
  AddChannel(metrics, node.channel);
  AddControlLoop(metrics, store.control());
  metrics.AddHistogram("ternmq_barrier_seconds",
                       "Time a SUBACK waited for the subscription to propagate to all nodes.", {},
                       store.store().routes().barrier_seconds());
  const replica::RouteExchange& routes = store.store().routes();
  metrics.AddCounter("ternmq_routes_sent_total",
                     "Routes sent to other nodes, counted once for each receiver.", {},
                     routes.routes_sent());
  metrics.AddCounter(
      "ternmq_routes_scanned_total",
      "Entries of the subscription index that were scanned to send or remove routes.", {},
      [&routes] { return static_cast<double>(routes.CountScanned()); });
}

}  // namespace tern::metrics
