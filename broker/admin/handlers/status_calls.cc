#include "broker/admin/handlers/status_calls.h"

#include <algorithm>
#include <string>

#include "broker/admin/calls/ask_shards.h"
#include "broker/admin/nodes/routes.h"
#include "broker/config/version.h"
#include "broker/store/membership/cluster_membership.h"
#include "ternmq/admin/v1/admin.pb.h"

namespace tern::admin {
namespace {

namespace v1 = ternmq::admin::v1;

// A sum of gauges that different threads write may be read half-way through a change.
std::uint32_t ShownGauge(std::int64_t gauge) {
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(gauge, 0, UINT32_MAX));
}

void AddStore(const StatusSources& sources, v1::NodeStatus& status) {
  replica::ShardLoops& loops = sources.calls.store();
  const replica::SharedState& store = loops.shared();
  status.set_sessions(ShownGauge(store.Sum(&replica::StoreCounters::sessions)));
  status.set_queued(ShownGauge(store.Sum(&replica::StoreCounters::queued)));
  status.set_retained(ShownGauge(store.Sum(&replica::StoreCounters::retained)));
  std::int64_t unapplied = 0;
  for (std::uint32_t shard = 0; shard < loops.shards(); ++shard) {
    unapplied += GetShardGroups(loops.OfShard(shard)).gauges(shard).unapplied.Value();
  }
  status.set_unapplied(ShownGauge(unapplied));
}

void Show(const StatusSources& sources, v1::NodeStatus& status) {
  status.set_node(sources.calls.name());
  status.set_state("up");
  status.set_version(std::string(config::Version()));
  const Health health = sources.ready();
  if (!health.ok) status.set_not_ready(health.reason);
  status.set_leads(true);
  if (sources.licence != nullptr) {
    status.set_leads(LeadsAnyShard(sources.calls.store()));
    const net::Licence& licence = *sources.licence;
    const std::uint64_t now_ms = licence.NowMs();
    const std::uint64_t until_ms = licence.until_ms();
    status.set_lease_ms(static_cast<std::uint32_t>(std::max(until_ms, now_ms) - now_ms));
  }
  std::int64_t connected = 0;
  for (const auto& sessions : sources.calls.reactors()) {
    connected += sessions->counters().connected.Value();
  }
  status.set_connections(ShownGauge(connected));
  AddStore(sources, status);
  AddMessageCounts(sources.calls, status);
}

// The nodes that are down have a row too.
void MergeStatuses(
    const Replies<v1::GetClusterStatusRequest, v1::GetClusterStatusResponse>& replies,
    v1::GetClusterStatusResponse& response) {
  for (const auto& reply : replies) response.MergeFrom(reply.response);
  for (const Cluster::Member& member : replies.down) {
    v1::NodeStatus& down = *response.add_nodes();
    down.set_node(member.name);
    down.set_state(member.state);
  }
  std::stable_sort(response.mutable_nodes()->pointer_begin(),
                   response.mutable_nodes()->pointer_end(),
                   [](auto* left, auto* right) { return left->node() < right->node(); });
}

}  // namespace

void AddStatusCalls(const StatusSources& sources, Cluster& cluster) {
  const auto show_own = [sources](const auto&, auto& response) {
    Show(sources, *response.add_nodes());
    return Outcome();
  };
  cluster.Add(rpc::GetClusterStatus, show_own, OnAllNodes(MergeStatuses));
}

}  // namespace tern::admin
