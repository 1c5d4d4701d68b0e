#include "broker/admin/handlers/node_reporter.h"

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/calls/bridge_queues.h"
#include "broker/admin/calls/quota_state.h"
#include "broker/admin/handlers/session_problems.h"
#include "broker/admin/sinks/sink_info.h"
#include "broker/admin/sinks/sink_report.h"
#include "broker/admin/streams/stream_status.h"
#include "broker/admission/process_limits.h"
#include "broker/session/observe/full_queues.h"
#include "broker/store/membership/cluster_membership.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

std::uint64_t ReadUnsigned(const Gauge& gauge) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(gauge.Value(), 0));
}

// On the store's loop, so that the figures belong to exactly the shards that are listed. A shard
// that is being restored or abandoned has only some of its sessions counted, and is left out.
v1::NodeReport ReadLedShards(const replica::StoreView& leaders) {
  v1::NodeReport report;
  for (const std::uint32_t shard : leaders.ListOwn()) {
    if (leaders.OfShard(shard).leads()) report.add_led_shards(shard);
  }
  const auto sum = [&leaders](Gauge replica::StoreCounters::*gauge) {
    std::uint64_t total = 0;
    for (const replica::ShardView& shard : leaders.own()) {
      if (shard.leads()) total += ReadUnsigned(shard.counters().*gauge);
    }
    return total;
  };
  v1::Totals& share = *report.mutable_share();
  share.set_durable_sessions(sum(&replica::StoreCounters::sessions));
  share.set_subscriptions(sum(&replica::StoreCounters::subscriptions));
  share.set_queued(sum(&replica::StoreCounters::queued));
  share.set_retained(sum(&replica::StoreCounters::retained));
  share.set_retained_bytes(sum(&replica::StoreCounters::retained_bytes));
  return report;
}

void AddLedShards(const v1::NodeReport& part, v1::NodeReport& report) {
  report.mutable_led_shards()->MergeFrom(part.led_shards());
  v1::Totals& share = *report.mutable_share();
  share.set_durable_sessions(share.durable_sessions() + part.share().durable_sessions());
  share.set_subscriptions(share.subscriptions() + part.share().subscriptions());
  share.set_queued(share.queued() + part.share().queued());
  share.set_retained(share.retained() + part.share().retained());
  share.set_retained_bytes(share.retained_bytes() + part.share().retained_bytes());
}

void AddClientShare(const session::Counters& counters, v1::Totals& share) {
  share.set_connections(share.connections() + ReadUnsigned(counters.connected));
  share.set_ephemeral_sessions(share.ephemeral_sessions() + ReadUnsigned(counters.ephemeral));
  share.set_subscriptions(share.subscriptions() + ReadUnsigned(counters.subscriptions));
  share.set_queued(share.queued() + ReadUnsigned(counters.queued));
}

void AddAckBuckets(const Histogram& histogram, v1::NodeReport& report) {
  const std::vector<std::uint64_t> counts = histogram.Snapshot().counts;
  report.mutable_ack_buckets()->Resize(static_cast<int>(counts.size()), 0);
  for (int i = 0; const std::uint64_t count : counts) {
    report.set_ack_buckets(i, report.ack_buckets(i) + count);
    ++i;
  }
}

void ReadSessionCounters(const NodeCalls& calls, v1::NodeReport& report) {
  for (const session::Counters* const counters : calls.ListCounters()) {
    AddClientShare(*counters, *report.mutable_share());
    AddAckBuckets(counters->publish_ack_direct, report);
    AddAckBuckets(counters->publish_ack_durable, report);
  }
  AddMessageCounts(calls, report);
}

void ReadReachedQuotas(NodeCalls& calls, NodeFacts& facts) {
  constexpr std::array<const char*, tenancy::kResourceNames.size()> kShares = {
      "its share of memory, so its slowest clients are disconnected, or long filters and wills "
      "rejected",
      "its share of the retained store, so new retained messages are rejected",
      "its share of a global stream, queue or sink, so matching publishes are rejected"};
  const auto now_ms = static_cast<std::uint64_t>(
      std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
  for (const auto& [tenant, resource] : calls.store().shared().ledger.ListExceededShares(now_ms)) {
    std::string& text = facts.tenants_over_share[tenant];
    text.append(text.empty() ? "" : "; and ").append(kShares[static_cast<std::size_t>(resource)]);
  }
  calls.GetAccounts()->tenants.VisitAfter({}, [&](const tenancy::Tenant& tenant) {
    if (tenant.quotas == tenancy::Quotas()) return true;
    const QuotaState state(calls.store().shared().ledger, tenant);
    if (state.is_reached[tenancy::kStoredBytes])
      facts.full_tenants[tenant.name] = state.DescribeStorage();
    std::copy_n(state.usage.totals.begin() + tenancy::figure::kRejected, tenancy::kQuotaKeys.size(),
                facts.quota_rejections[tenant.name].begin());
    std::string others = state.DescribeOtherQuotas();
    if (!others.empty() && tenant.state == tenancy::State::kEnabled)
      facts.tenants_at_quota[tenant.name] = std::move(others);
    return true;
  });
}

std::vector<v1::OverviewNode> ListDirectoryNodes(const life::Member& member) {
  std::vector<v1::OverviewNode> rows;
  for (const auto& [id, node] : member.directory().nodes().all()) {
    if (node.Gone()) continue;
    v1::OverviewNode& row = rows.emplace_back();
    row.set_node(node.name);
    row.set_state(std::string(directory::Name(node.life)));
    row.set_role(node.profile.arbiter ? "arbiter" : "server");
    row.set_zone(node.profile.zone);
    row.set_duty(std::string(directory::Name(node.duty)));
    row.set_replicas(static_cast<std::uint32_t>(member.directory().placement().SeatsOn(id)));
  }
  std::ranges::sort(rows, [](const auto& a, const auto& b) { return a.node() < b.node(); });
  return rows;
}

}  // namespace

NodeReporter::NodeReporter(StatusSources sources, const config::Node& settings,
                           const admission::MemoryWatch& memory, const sink::Sinks& sinks,
                           std::function<void(NodeFacts&)> read_services)
    : sources_(std::move(sources)),
      settings_(settings),
      memory_(memory),
      sinks_(sinks),
      read_services_(std::move(read_services)),
      cpus_(static_cast<std::uint32_t>(admission::ReadProcessLimits().cpus)) {}

bool NodeReporter::HasLease() const {
  return sources_.licence == nullptr || sources_.licence->Good();
}

bool NodeReporter::ReadReport(v1::NodeReport& report) const {
  const auto led = AskPerLoop(sources_.calls.store(), [](replica::ShardLoop& loop) {
    return std::tuple(ReadLedShards(loop.view()), ReadBridgeQueues(loop), ReadLedStreams(loop),
                      FindSessionProblems(loop.view()));
  });
  if (!led) return false;
  report.Clear();
  std::vector<NodeFacts::BridgeQueue> bridge_queues;
  StreamStatus stream_status;
  v1::NodeFindings session_problems;
  for (const auto& [shards, bridges, led_streams, of_sessions] : *led) {
    session_problems.MergeFrom(of_sessions);
    AddLedShards(shards, report);
    for (const BridgeQueueState& each : bridges) bridge_queues.push_back({each.name, each.queue});
    stream_status.Merge(led_streams);
  }
  *report.mutable_findings() = FindProblems(std::move(bridge_queues));
  report.mutable_findings()->MergeFrom(session_problems);
  {
    const std::scoped_lock lock(counters_->mutex);
    counters_->stream_problems.Check(stream_status, *report.mutable_findings());
  }
  FindSinkProblems(stream_status, name(), MakeSinkReport(sinks_, stream_status.shards),
                   *report.mutable_findings());
  ReadSessionCounters(sources_.calls, report);
  ReadResources(report);
  if (const Health health = sources_.ready(); !health.ok) {
    report.set_not_ready(health.reason);
  }
  report.set_serving(HasLease());
  if (!report.serving()) {
    // Other nodes may have taken over its shards and clients.
    report.clear_led_shards();
    report.clear_share();
  }
  return true;
}

v1::NodeFindings NodeReporter::FindProblems(
    std::vector<NodeFacts::BridgeQueue> bridge_queues) const {
  const auto steady_now = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
  session::FullQueues::List full =
      session::FullQueues::OfProcess().Read(static_cast<std::uint64_t>(steady_now.count()));
  NodeFacts facts;
  facts.node = name();
  facts.now_s = std::time(nullptr);
  facts.is_disk_full = sources_.calls.disk().full();
  facts.has_disk_alarm = sources_.calls.disk().limits_cluster();
  facts.is_memory_high = memory_.level() != admission::Pressure::kNone;
  facts.is_memory_full = memory_.level() == admission::Pressure::kFull;
  facts.bridge_queues = std::move(bridge_queues);
  facts.full_queues = std::move(full.client_ids);
  facts.has_more_full_queues = full.has_more;
  ReadReachedQuotas(sources_.calls, facts);
  // From before the counters are read, so that they never seem to shrink and grow again.
  const std::scoped_lock lock(counters_->mutex);
  read_services_(facts);
  v1::NodeReport counted;
  AddMessageCounts(sources_.calls, counted);
  for (const v1::NodeStatus::Drop& drop : counted.drops())
    facts.drops[drop.reason()] = drop.count();
  v1::NodeFindings findings = FindNodeProblems(facts);
  counters_->problems.Check(facts, findings);
  return findings;
}

std::uint64_t NodeReporter::CountUnderReplicatedShards() const {
  const replica::ClusterMembership* const cluster = sources_.calls.store().first().cluster();
  if (cluster == nullptr) return 0;
  return ReadUnsigned(cluster->control().controller().placement().under_replicated());
}

void NodeReporter::ReadResources(v1::NodeReport& report) const {
  report.set_uptime_s(
      std::chrono::duration<double>(std::chrono::steady_clock::now() - started_).count());
  report.set_cpus(cpus_);
  report.set_memory_bytes(ReadUnsigned(memory_.used_bytes()));
  report.set_memory_budget_bytes(memory_.budget_bytes());
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(settings_.data_dir, error);
  if (error) return;
  report.set_disk_free_bytes(space.available);
  report.set_disk_total_bytes(space.capacity);
}

bool NodeReporter::ReadMembers(v1::GetOverviewResponse& overview) const {
  replica::ShardLoop& store = sources_.calls.store().first();
  overview.set_shards(store.view().shards());
  overview.set_target_shards(sources_.calls.store().target_shards());
  const replica::ClusterMembership* const cluster = store.cluster();
  if (cluster == nullptr) {
    v1::OverviewNode& row = *overview.add_nodes();
    row.set_node(name());
    row.set_state("up");
    row.set_role("server");
    row.set_zone(settings_.zone);
    row.set_duty("full");
    row.set_replicas(overview.shards());
    return true;
  }
  auto rows = Ask(store.loop(), [cluster] { return ListDirectoryNodes(cluster->member()); });
  if (!rows) return false;
  for (v1::OverviewNode& row : *rows) *overview.add_nodes() = std::move(row);
  return true;
}

}  // namespace tern::admin
