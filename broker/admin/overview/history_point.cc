#include "broker/admin/overview/history_point.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>
#include <string>
#include <vector>

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// What the nodes counted during one step.
struct StepTraffic {
  double received = 0;
  double sent = 0;
  std::map<std::string, double> drops;
  std::vector<double> ack_buckets;
  bool is_complete = true;
};

double GetIncrease(std::uint64_t before, std::uint64_t now) {
  return static_cast<double>(now - std::min(before, now));
}

const v1::NodeReport* FindReport(const v1::GetOverviewResponse& overview, const std::string& name) {
  for (const v1::OverviewNode& node : overview.nodes()) {
    if (node.node() == name && node.has_report()) return &node.report();
  }
  return nullptr;
}

std::uint64_t FindDropCount(const v1::NodeReport& report, const std::string& reason) {
  for (const v1::NodeStatus::Drop& drop : report.drops()) {
    if (drop.reason() == reason) return drop.count();
  }
  return 0;
}

void AddIncrease(const v1::NodeReport& before, const v1::NodeReport& now, StepTraffic& traffic) {
  traffic.received += GetIncrease(before.received(), now.received());
  traffic.sent += GetIncrease(before.sent(), now.sent());
  for (const v1::NodeStatus::Drop& drop : now.drops()) {
    const double increase = GetIncrease(FindDropCount(before, drop.reason()), drop.count());
    if (increase > 0) traffic.drops[drop.reason()] += increase;
  }
  // Another version may have other buckets.
  if (now.ack_buckets_size() != std::ssize(traffic.ack_buckets)) return;
  for (int i = 0; i < now.ack_buckets_size(); ++i) {
    const std::uint64_t earlier = i < before.ack_buckets_size() ? before.ack_buckets(i) : 0;
    traffic.ack_buckets[static_cast<std::size_t>(i)] += GetIncrease(earlier, now.ack_buckets(i));
  }
}

StepTraffic SumTraffic(const v1::GetOverviewResponse& before, const v1::GetOverviewResponse& now,
                       double elapsed_s, std::size_t buckets) {
  StepTraffic traffic;
  traffic.ack_buckets.resize(buckets);
  for (const v1::OverviewNode& node : now.nodes()) {
    if (!node.has_report()) continue;
    const v1::NodeReport* const earlier = FindReport(before, node.node());
    if (node.report().uptime_s() < elapsed_s) {
      AddIncrease(v1::NodeReport::default_instance(), node.report(), traffic);
    } else if (earlier != nullptr) {
      AddIncrease(*earlier, node.report(), traffic);
    } else {
      traffic.is_complete = false;
    }
  }
  // What a node counted between the previous sample and its end is lost.
  for (const v1::OverviewNode& node : before.nodes()) {
    const v1::NodeReport* const later = FindReport(now, node.node());
    if (node.has_report() && (later == nullptr || later->uptime_s() < elapsed_s)) {
      traffic.is_complete = false;
    }
  }
  return traffic;
}

// Interpolates within the bucket, as Prometheus does. `rank` is above 0.
double EstimateQuantile(double rank, std::span<const double> counts,
                        std::span<const double> bounds) {
  double lower = 0;
  for (std::size_t i = 0; i < bounds.size(); ++i) {
    if (rank <= counts[i]) return lower + (bounds[i] - lower) * rank / counts[i];
    rank -= counts[i];
    lower = bounds[i];
  }
  return lower;
}

void SetGauges(const v1::Totals& totals, v1::HistoryPoint& point) {
  if (totals.has_connections()) point.set_connections(static_cast<double>(totals.connections()));
  if (totals.has_durable_sessions()) {
    point.set_durable_sessions(static_cast<double>(totals.durable_sessions()));
  }
  if (totals.has_queued()) point.set_queued(static_cast<double>(totals.queued()));
  if (totals.has_retained()) point.set_retained(static_cast<double>(totals.retained()));
}

}  // namespace

v1::HistoryPoint MakeHistoryPoint(const v1::GetOverviewResponse& before,
                                  const v1::GetOverviewResponse& now, double elapsed_s,
                                  std::span<const double> ack_bounds) {
  v1::HistoryPoint point;
  SetGauges(now.totals(), point);
  point.set_partial(true);
  if (before.nodes().empty() || elapsed_s <= 0) return point;

  const StepTraffic traffic = SumTraffic(before, now, elapsed_s, ack_bounds.size() + 1);
  point.set_partial(now.partial() || !traffic.is_complete);
  point.set_received_per_s(traffic.received / elapsed_s);
  point.set_sent_per_s(traffic.sent / elapsed_s);
  for (const auto& [reason, count] : traffic.drops) {
    v1::HistoryPoint::DropRate& rate = *point.add_drops();
    rate.set_reason(reason);
    rate.set_per_s(count / elapsed_s);
  }
  const double acks = std::accumulate(traffic.ack_buckets.begin(), traffic.ack_buckets.end(), 0.0);
  if (acks > 0) {
    point.set_ack_p50_s(EstimateQuantile(0.50 * acks, traffic.ack_buckets, ack_bounds));
    point.set_ack_p95_s(EstimateQuantile(0.95 * acks, traffic.ack_buckets, ack_bounds));
    point.set_ack_p99_s(EstimateQuantile(0.99 * acks, traffic.ack_buckets, ack_bounds));
  }
  return point;
}

}  // namespace tern::admin
